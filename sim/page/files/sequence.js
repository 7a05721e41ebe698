// The page of a run without a lock. The diagram itself needs no script.
import { byId, download, onKeys } from '../../../internal/web/files/dom.js';

const sequence = byId('sequence');
const folds = [...sequence.querySelectorAll('details')];

/**
 * Returns the rows of some classes that are not folded away.
 * @param {string} classes
 */
function marked(classes) {
  const rows = [...sequence.querySelectorAll(`.row:is(${classes})`)].filter((row) => row instanceof HTMLElement);
  return rows.filter((row) => !row.closest('details:not([open])'));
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

byId('save-scenario').onclick = () => download('scenario.json', byId('scenario').textContent);
reveal(marked('.fault, .failure')[0]);
