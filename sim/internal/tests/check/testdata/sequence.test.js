/** @import { Open } from '../../../../../internal/testkit/webtest/harness.js' */

/** @param {Open} open */
export default async function (open) {
  for (const width of [1280, 400]) {
    const page = await open('/', width);
    const middles = page.all('.heads .lanes div').map((head) => {
      const { left, right } = head.getBoundingClientRect();
      return (left + right) / 2;
    });
    const arrow = page.box('.round-trip.failure .arrow');
    page.check(Math.abs(arrow.left - middles[1]) < 2 && Math.abs(arrow.right - middles[2]) < 2, 'c2 points at A');
    page.check((page.box('.failure p').left >= arrow.right) === (width > 700), 'the text is beside its arrow');
    page.check(page.all('img').length === 0, 'no request is markup');

    page.click('#unfold');
    page.check(page.all('#sequence details[open]').length === 2, 'both folds open');
    page.checkDrawing();
    for (let i = 0; i < 5; i++) page.press('body', 'n');
    const [chosen, frame] = [page.box('.chosen.failure'), page.box('#sequence')];
    page.check(frame.top < chosen.top && chosen.bottom <= frame.bottom, 'the fifth mark is the failure, and in sight');
    await page.until(() => page.one('#state').ariaBusy === 'false');
    const step = page.one('.chosen').getAttribute('data-step');
    page.check(page.text('#state-text').includes(`after step ${step}:`), 'the panel has the state at the chosen row');

    page.click('#unfold');
    /** @param {string} words */
    const filtered = (words) => {
      const input = /** @type {HTMLInputElement} */ (page.all('#filter')[0]);
      input.value = words;
      input.dispatchEvent(new Event('input'));
      const rows = page.all('.row:not(.heads, .failure.note)');
      return rows.filter((row) => row.checkVisibility()).map((row) => row.textContent);
    };
    const unfiltered = filtered('');
    const [ofKey, ofMachine, ofBoth] = [filtered('TITLE'), filtered('c1'), filtered('c2 title')];
    page.check(ofKey.length > 2 && ofKey.every((text) => text.includes('title')), 'a key shows its rows');
    page.check(ofMachine.length > 0 && ofMachine.every((text) => !text.includes('c2 to')), 'a machine shows its rows');
    page.check(ofBoth.length > 0 && ofBoth.length < ofKey.length, 'a row has all words');
    page.check(filtered('c2').length > unfiltered.length, 'a filter looks into the folds');
    const write = page.text('.round-trip.write .step').trim();
    page.check(filtered(write).some((text) => text.includes('SET title')), 'a step finds its row');
    await page.until(() => page.one('#state').ariaBusy === 'false');
    page.check(page.text('#state-text').includes(`after step ${write.slice(1)}:`), 'and the state at that very step');
    page.check(filtered('nowhere').length === 0, 'an unknown word has no rows');
    page.check(page.all('#matches')[0].textContent.startsWith('0 of'), 'no match is told');
    filtered('9999');
    page.check(/only \d+ steps/.test(page.text('#matches')), 'a step beyond the end is refused');
    page.check(!page.text('#at-command').includes('9999'), 'and gets no command');
    page.check(filtered('').length === unfiltered.length, 'an empty filter folds the rows again');
  }
}
