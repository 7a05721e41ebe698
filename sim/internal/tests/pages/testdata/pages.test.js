/** @import { Open, Page } from '../../../../../internal/testkit/webtest/harness.js' */

/** @param {Open} open */
export default async function (open) {
  for (const width of [1280, 390]) {
    await checkCalls(await open('calls.html', width));
    await checkPeers(await open('peers.html', width));
    checkMargins(await open('margins/index.html', width));
  }
}

/** @param {Page} page */
async function checkState(page) {
  await page.until(() => page.one('#state').ariaBusy === 'false');
  page.check(page.window.location.protocol === 'file:', 'the page comes from a file');
  page.check(page.text('#state-text').includes('Clocks:'), 'the panel has a state');
  page.check(page.text('#state-note').startsWith('To print this'), 'which is the exact one');
  page.check(/[ .-]at[ =]\d/.test(page.text('#at-command')), 'and has its command');
}

/** @param {Page} page */
async function checkCalls(page) {
  const { all, box, check, text } = page;
  check(text('#headline').includes('the counter went from 1 to 1'), 'the headline has the failure');
  const calls = all('.row.round-trip').map((row) => row.textContent);
  for (const command of ['GET visits', 'GETSET visits 1']) {
    check(calls.filter((call) => call.includes(command)).length === 2, `both clients call ${command}`);
  }
  check(calls.every((call) => call.includes('pages_test.go:')), 'each call has its line of code');
  check(/Line:\s*pages_test\.go:\d+/.test(text('#reasons')), 'the header has the line of the check');
  check(/Redis:\s*A: "visits" = "1"/.test(text('#reasons')), 'and what is in Redis');
  page.click('.row.failure.note');
  await checkState(page);
  check(/Redis: +A +"visits" += "1" +no TTL/.test(text('#state-text')), 'the state has a key that is no lock');
  page.click('.row.round-trip.write');
  await checkState(page);
  check(/Redis: +A +"visits" += "1"/.test(text('#state-text')), 'the row of a write shows its effect');
  check(box('.chosen').bottom <= box('#state').top + 1, 'the panel does not cover the chosen row');
  const [, step] = text('.chosen .step').split('#');
  page.fill('#filter', `#${step}`);
  await checkState(page);
  const inFlight = new RegExp(`getset.*sent at step ${step?.trim()},`);
  check(inFlight.test(text('#state-text')), 'a call has the step at which it was sent');
  check(text('#state-text').includes('no server has a key'), 'and has not taken effect then');
  const command = page.one('#saved').getAttribute('data-command') ?? '';
  check(/scenario\.json .*TestPagesOfTestsInBrowser/.test(command), 'the command for a saved scenario names the test');
}

/** @param {Page} page */
async function checkPeers(page) {
  const { all, check, text } = page;
  check(text('#headline .badge') === 'trusted-too-long', 'the badge names the invariant');
  check(all('#chart .valid').length === 1, 'the term of the leader is drawn');
  check(all('#chart .key').length === 2, 'and the promise of each voter');
  check(all('#chart line.message').length === 4, 'and both requests and grants');
  page.click('#violation');
  await checkState(page);
  page.checkDrawing();
}

/** @param {Page} page */
function checkMargins({ all, box, check, text }) {
  check(text('#answer').includes('The margin crosses zero'), 'the answer says which allowance is enough');
  check(all('tr:has(.badge)').length === 4, 'the table has each cell');
  check(all('figure:first-child .point.violated').length === 1, 'the plot marks the one negative margin');
  check(text('#replays').includes('allowance=10ms,drift=1%'), 'and that cell has a command');
  check(all('svg').every((plot) => plot.getBoundingClientRect().right <= box('body').right), 'the plots fit');
  const words = all('.command code span');
  check(words.length > 2 && words.every((word) => word.getClientRects().length === 1), 'no word of the command wraps');
}
