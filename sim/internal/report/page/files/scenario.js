// The button that saves the scenario of a page.
import { byId, download } from '../../web/files/dom.js';

byId('save-scenario').onclick = () => {
  const text = byId('scenario').textContent;
  download(`${JSON.parse(text).name || 'scenario'}.json`, text);
};
