// The page of a run. Its address keeps the view, so that a link shows others the same.
import { changes, load, look, select, view } from './view.js';

function restoreView() {
  const saved = new URLSearchParams(location.hash.slice(1));
  const [from, to, line] = ['from', 'to', 'line'].map((name) => parseInt(saved.get(name) ?? ''));
  select(line);
  view.key = saved.get('key') ?? view.key;
  if (from < to) look({ from, to });
}

let saving = 0;

function saveView() {
  clearTimeout(saving); // browsers limit how often the address may change
  saving = setTimeout(() => {
    const saved = { from: view.from.toFixed(), to: view.to.toFixed(), line: String(view.line), key: view.key };
    history.replaceState(null, '', `#${new URLSearchParams(saved)}`);
  }, 300);
}

load();
restoreView();
addEventListener('hashchange', restoreView);
for (const change of ['look', 'select']) changes.addEventListener(change, saveView);
