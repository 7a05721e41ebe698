// The page of a run without a lock. The diagram itself needs no script.
import { byId, onKeys } from '../../web/files/dom.js';
import { pageStates, parsePosition, revealState, showState, uncover } from './state.js';

const sequence = byId('sequence');
const folds = [...sequence.querySelectorAll('details')];
const allRows = [...sequence.querySelectorAll('.row:not(.heads)')].filter((row) => row instanceof HTMLElement);

/** @param {HTMLElement} row */
const positionOf = (row) => ({ step: Number(row.dataset.step), at: Number(row.dataset.at) });

/**
 * Returns the rows of some classes that are not folded away.
 * @param {string} classes
 */
function marked(classes) {
  const rows = [...sequence.querySelectorAll(`.row:is(${classes})`)].filter((row) => row instanceof HTMLElement);
  return rows.filter((row) => !row.hidden && !row.closest('details:not([open])'));
}

/**
 * Scrolls the diagram to a row, unless that is in its upper half. scrollIntoView would move the page too.
 * @param {HTMLElement | undefined} row
 */
function reveal(row) {
  if (!row) return;
  const top = row.offsetTop - sequence.scrollTop;
  if (top < 60 || top > sequence.clientHeight / 2) sequence.scrollTop = row.offsetTop - sequence.clientHeight / 3;
}

function chooseNextMark() {
  const rows = marked('.fault, .write, .failure');
  const next = rows[(rows.findIndex((row) => row.matches('.chosen')) + 1) % rows.length];
  chooseRow(next);
  reveal(next);
  uncover(next);
}

/** @param {HTMLElement | undefined} row */
function chooseRow(row) {
  if (!row) return;
  sequence.querySelector('.chosen')?.classList.remove('chosen');
  row.classList.add('chosen');
  revealState();
  showState(positionOf(row), [...row.querySelectorAll('.route, .text')].map((part) => part.textContent).join(': '));
}

/** @param {number} by rows; negative: back */
function stepRows(by) {
  const rows = marked(':not(.heads)');
  const next = rows[Math.max(rows.findIndex((row) => row.matches('.chosen')) + by, 0)];
  chooseRow(next);
  uncover(next);
}

for (const row of allRows) {
  row.onclick = () => {
    chooseRow(row);
    uncover(row);
  };
}
byId('previous').onclick = () => stepRows(-1);
byId('next').onclick = () => stepRows(1);
onKeys(sequence, { ArrowUp: () => stepRows(-1), ArrowDown: () => stepRows(1) });

byId('next-mark').onclick = chooseNextMark;
byId('next-mark').hidden = marked('.fault, .write, .failure').length === 0;
onKeys(document.body, { n: chooseNextMark });

byId('unfold').hidden = folds.length === 0;
byId('unfold').onclick = () => {
  const open = byId('unfold').ariaPressed !== 'true';
  for (const fold of folds) fold.open = open;
  byId('unfold').ariaPressed = String(open);
};

const filter = /** @type {HTMLInputElement} */ (byId('filter'));
const machines = [...sequence.querySelectorAll('.heads b')].map((name) => name.textContent.toLowerCase());

/**
 * Returns whether a row has a word. The name of a machine matches only its own rows, because "a" is in most texts.
 * @param {HTMLElement} row
 * @param {string} word in lower case
 */
function has(row, word) {
  if (!machines.includes(word)) return row.querySelector('p')?.textContent.toLowerCase().includes(word);
  const [from, , to] = row.querySelector('.route')?.textContent.split(' ') ?? [row.dataset.machine];
  return [from, to].some((name) => name?.toLowerCase() === word);
}

/**
 * Chooses the row of a step, or else the last row up to a step or time, and returns it. The panel shows that
 * very position, which may have no row.
 * @param {import('./state.js').Position} position
 */
function goTo(position) {
  const { step, at } = position;
  const numbered = allRows.find((row) => row.querySelector('.step')?.textContent.trim() === `#${step}`);
  const row = numbered ?? allRows.findLast((row) => {
    const own = positionOf(row);
    return step ? own.step > 0 && own.step <= step : own.at <= at;
  });
  chooseRow(row);
  const own = row && positionOf(row);
  revealState();
  if (step ? own?.step !== step : own?.at !== at) showState(position, '');
  return row;
}

// A filter shows the rows that have all its words, also those in folds, and the row of a step or time. The failure
// always stays.
filter.oninput = () => {
  const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = new Set(allRows.filter((row) => words.every((word) => has(row, word))));
  const position = parsePosition(filter.value);
  const isBeyondEnd = position && position.step > pageStates.steps;
  const found = position && !isBeyondEnd ? goTo(position) : undefined;
  if (found) matches.add(found);
  let before;
  for (const row of allRows) {
    row.hidden = !matches.has(row) && !row.matches('.failure.note');
    const time = row.querySelector('.time');
    if (row.hidden || !time) continue;
    const repeats = row.dataset.time === before && row.previousElementSibling?.matches('.row');
    before = row.dataset.time;
    time.textContent = repeats ? '' : before ?? '';
  }
  for (const fold of folds) fold.open = words.length > 0 || byId('unfold').ariaPressed === 'true';
  sequence.classList.toggle('filtered', words.length > 0);
  byId('matches').hidden = words.length === 0;
  const refusal = isBeyondEnd ? ` The run has only ${pageStates.steps} steps.` : '';
  byId('matches').textContent = `${matches.size} of ${allRows.length} rows match.${refusal}`;
  uncover(found);
};

reveal(marked('.fault, .failure')[0]);
