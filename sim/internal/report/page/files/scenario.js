// The button that saves the scenario of a page, and then shows the command that replays the file.
import { byId, download, writeCommand } from '../../web/files/dom.js';
import { uncover } from './state.js';

byId('save-scenario').onclick = () => {
  const text = byId('scenario').textContent;
  // A browser would replace the slash of a subtest, and a shell would need quotes for other characters.
  const file = `${JSON.parse(text).name || 'scenario'}.json`.replace(/^[.-]|[^\w.+-]+/g, '_');
  download(file, text);
  const command = byId('saved').dataset.command ?? '';
  writeCommand(byId('saved-command'), command.replace('scenario.json', file)); // SavedFile in Go
  byId('saved').hidden = !command;
  uncover(byId('saved'));
};
