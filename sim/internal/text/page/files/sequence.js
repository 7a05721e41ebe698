// The page of a run without a lock. The diagram itself needs no script.
import { byId, download, onKeys } from '../../web/files/dom.js';

const sequence = byId('sequence');
const folds = [...sequence.querySelectorAll('details')];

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
  sequence.querySelector('.chosen')?.classList.remove('chosen');
  next?.classList.add('chosen');
  reveal(next);
  next?.scrollIntoView({ block: 'nearest' });
}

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
const allRows = [...sequence.querySelectorAll('.row:not(.heads)')].filter((row) => row instanceof HTMLElement);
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

// A filter shows the rows that have all its words, also those in folds. The failure always stays.
filter.oninput = () => {
  const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
  const matches = new Set(allRows.filter((row) => words.every((word) => has(row, word))));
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
  byId('matches').textContent = `${matches.size} of ${allRows.length} rows match`;
};

byId('save-scenario').onclick = () => download('scenario.json', byId('scenario').textContent);
reveal(marked('.fault, .failure')[0]);
