// The page of a run. Its address keeps the view, so that a link shows others the same.
import { byId } from '../../web/files/dom.js';
import { markChosen } from './trace.js';
import { changes, load, look, select, selectTime, view } from './view.js';

function restoreView() {
  const saved = new URLSearchParams(location.hash.slice(1));
  const [from, to, line, time] = ['from', 'to', 'line', 'time'].map((name) => parseInt(saved.get(name) ?? ''));
  if (time >= 0) selectTime(time);
  else select(line);
  view.key = saved.get('key') ?? view.key;
  if (from < to) look({ from, to });
}

let saving = 0;

function saveView() {
  clearTimeout(saving); // browsers limit how often the address may change
  saving = setTimeout(() => {
    const saved = new URLSearchParams({ from: view.from.toFixed(), to: view.to.toFixed(), key: view.key });
    if (view.time === undefined) saved.set('line', String(view.line));
    else saved.set('time', String(view.time));
    history.replaceState(null, '', `#${saved}`);
  }, 300);
}

/** Ends the trace above the panel of states, which would cover its last lines. */
function fitTrace() {
  const card = byId('trace-card');
  const room = byId('state').getBoundingClientRect().top - card.getBoundingClientRect().top - 10;
  card.style.setProperty('--room', `${room}px`);
}

function fitTraceToSelection() {
  fitTrace();
  markChosen();
}

load();
fitTraceToSelection();
addEventListener('scroll', fitTrace);
addEventListener('resize', fitTraceToSelection);
byId('state-toggle').addEventListener('click', fitTraceToSelection);
changes.addEventListener('select', fitTraceToSelection);
restoreView();
addEventListener('hashchange', restoreView);
for (const change of ['look', 'select']) changes.addEventListener(change, saveView);
