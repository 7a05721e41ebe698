// The trace beside the chart. Both show the same chosen line.
import { byId, html, onKeys, typed } from '../../web/files/dom.js';
import { clamp } from '../../web/files/plot.js';
import { signed } from './drift.js';
import { changes, gain, seconds, select, view } from './view.js';

const traceList = byId('trace');
const details = typed('details', HTMLInputElement);
const search = typed('search', HTMLInputElement);
const linesAround = 300; // are listed on each side of the chosen one: thousands take seconds to lay out

/** Returns the indices of the lines that the reader has asked for. */
function matching() {
  const words = search.value.toLowerCase().split(' ');
  return [...view.run.lines.keys()].filter((i) => {
    const { detail, text } = view.run.lines[i];
    return (details.checked || !detail) && words.every((word) => text.toLowerCase().includes(word));
  });
}

function listTrace() {
  const { lines, at } = view.run;
  const indices = matching();
  const middle = indices.findLastIndex((i) => (view.line < 0 ? lines[i].at <= at : i <= view.line));
  const [first, end] = [Math.max(middle - linesAround, 0), middle + linesAround];
  /** @type {(index: number, text: string) => void} */
  const more = (index, text) => {
    html(traceList, 'li', { class: 'more', role: 'option' }, text).onclick = () => select(index);
  };
  traceList.replaceChildren();
  traceList.style.setProperty('--digits', `${seconds(lines.at(-1)?.at ?? 0).length + 0.2}ch`);
  if (indices.length === 0) html(traceList, 'li', { class: 'detail' }, 'No line matches.');
  if (first > 0) more(indices[first - 1], `${first} earlier lines`);
  for (const i of indices.slice(first, end)) {
    const item = html(traceList, 'li', { id: `line-${i}`, role: 'option' });
    item.classList.toggle('detail', Boolean(lines[i].detail));
    item.classList.toggle('violated', lines[i].broken || lines[i].kind === 'failed');
    html(item, 'time', {}, seconds(lines[i].at));
    html(item, 'span', {}, lines[i].text);
    item.onclick = () => select(i);
  }
  if (end < indices.length) more(indices[end], `${indices.length - end} later lines`);
  markChosen();
}

function markChosen() {
  traceList.querySelector('[aria-selected]')?.removeAttribute('aria-selected');
  byId('instant').textContent = describeInstant();
  const item = document.getElementById(`line-${view.line}`);
  traceList.setAttribute('aria-activedescendant', item?.id ?? '');
  if (!item) return;
  item.setAttribute('aria-selected', 'true');
  const top = item.offsetTop - traceList.scrollTop;
  if (top < 0 || top + item.offsetHeight > traceList.clientHeight) { // scrollIntoView would move the page too
    traceList.scrollTop = item.offsetTop - traceList.clientHeight / 3;
  }
}

function describeInstant() {
  const line = view.run.lines[view.line];
  if (!line) return 'Choose a line to see it in the chart.';
  const wrong = view.run.lanes.filter((lane) => Math.abs(gain(lane, line.at)) >= 1);
  const errors = wrong.map((lane) => `${lane.name} ${signed(gain(lane, line.at))}`).join(', ');
  const step = line.step ? `Step ${line.step}, at` : 'At';
  return `${step} ${(line.at / 1e9).toFixed(9)} s. Clock error since the start: ${errors || 'none'}.`;
}

/** @param {number} by lines; negative: back */
export function stepTrace(by) {
  const indices = matching();
  const from = by > 0 ? indices.findLastIndex((i) => i <= view.line) : indices.filter((i) => i < view.line).length;
  select(indices[clamp(from + by, 0, indices.length - 1)]);
}

details.onchange = search.oninput = listTrace;
/** @param {KeyboardEvent} event */
search.onkeydown = (event) => {
  if (event.key === 'Enter') stepTrace(event.shiftKey ? -1 : 1);
};
onKeys(traceList, {
  ArrowUp: () => stepTrace(-1),
  ArrowDown: () => stepTrace(1),
  PageUp: () => stepTrace(-10),
  PageDown: () => stepTrace(10),
  Home: () => stepTrace(-Infinity),
  End: () => stepTrace(Infinity),
});
changes.addEventListener('load', listTrace);
changes.addEventListener('select', () => {
  if (document.getElementById(`line-${view.line}`)) {
    markChosen();
    return;
  }
  details.checked ||= Boolean(view.run.lines[view.line].detail);
  if (!matching().includes(view.line)) search.value = '';
  listTrace();
});
