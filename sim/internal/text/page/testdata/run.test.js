/** @import { Open, Page } from '../../../../../internal/testkit/webtest/harness.js' */

/** @param {Open} open */
export default async function (open) {
  for (const width of [1280, 360]) {
    const page = await open('/chrony-slew', width);
    checkChart(page);
    checkLabels(page);
    checkLinks(page);
    page.check((page.box('#trace').left > page.box('#chart').right) === (width > 900), 'the trace is beside the chart');
    const light = getComputedStyle(page.one('body')).backgroundColor;
    page.click('#theme');
    page.check(getComputedStyle(page.one('body')).backgroundColor !== light, 'the theme changes');
  }

  for (const width of [1280, 400]) {
    const page = await open('/lost-update', width);
    page.check(page.box('#key').width === 0, 'one key gets no menu');
    page.check(page.box('#close-up').height === 0, 'an instant gets no close-up');
    checkTraceHeight(page);
  }

  const tie = await open('/g3-tie');
  tie.check(tie.all('#runs-out').length === 0, 'clocks at the limit stay within the allowance');
  const beyond = await open('/g3-plus-1ppm#from=9900000000&to=10000000000');
  beyond.check(beyond.all('#runs-out').length === 1, 'clocks 1 ppm beyond the limit do not');
  beyond.check(beyond.text('#chart').includes('9.96 s'), 'the address restores the view');

  checkCloseUp(await open('/g3-plus-1ppm'));
  const exact = await open('/doc-pause-30s');
  exact.check(!exact.text('#chart').includes('Clock error'), 'clocks without an error get no panel');
  exact.check(exact.text('#close-up').includes('1 s after the next grant'), 'the close-up says how late a write is');
  const slow = await open('/slow-clock');
  slow.check(slow.text('#chart').includes('databaseresource'), 'a role that does not fit beside its name is not cut');
  const lowest = Math.max(...slow.all('#chart tspan').map((name) => name.getBoundingClientRect().bottom));
  slow.check(lowest <= slow.box('#chart').bottom, 'nor does it leave the chart');

  for (const path of (await (await fetch('/others')).text()).split(' ')) {
    const page = await open(path, 400);
    checkLabels(page);
    for (const key of 'v0') {
      page.press('#chart', key);
      page.checkDrawing();
      checkLabels(page);
    }
  }
}

/** @param {Page} page */
function checkChart({ all, box, check, text }) {
  check(all('#chart .valid').length === 2, 'both leases are drawn');
  check(all('#chart .key').length === 6, 'each has its key on three servers');
  check(all('#chart .fault').length === 4, 'the slew and both ends of the partition are drawn');
  check(all('#chart .message.lost').length > 0, 'lost messages are drawn');
  for (const label of ['two holders: 658 ms', 'drift allowance 102 ms', 'allowance runs out on C', 'C +825 ms']) {
    check(text('#chart').includes(label), `the chart says "${label}"`);
  }
  const [lease, point] = [box('#chart .valid'), box('#runs-out')];
  const at = (point.x + point.width / 2 - lease.x) / lease.width * 9.898;
  check(Math.abs(at - 12 * 0.102) < 0.02, `a clock that is 1/12 fast gains 102 ms in ${at} s`);
}

/** @param {Page} page */
function checkLabels({ all, check }) {
  const bars = all('rect.violation').map((bar) => bar.getBoundingClientRect());
  for (const label of all('text.alarm:not(.halo)')) {
    const { left, right, top, bottom } = label.getBoundingClientRect();
    const covers = bars.some((b) => b.left < right && left < b.right && b.top < bottom && top < b.bottom);
    check(!covers, `"${label.textContent}" covers no violation`);
  }
}

/** @param {Page} page */
function checkTraceHeight(page) {
  const { box, check } = page;
  /** @type {HTMLElement} */ (page.one('#details')).click();
  const list = page.one('#trace');
  check(list.scrollHeight > list.clientHeight, 'a long trace scrolls');
  check(box('.trace').bottom > page.window.innerHeight - 20, 'but only at the end of the window');
  page.fill('#search', 'violation');
  check(box('#trace').bottom - box('#trace li:last-child').bottom < 2, 'a short trace has no empty space');
}

/** @param {Page} page */
function checkLinks(page) {
  const { all, box, check, press, text } = page;
  const chosen = () => text('#trace [aria-selected]');
  check(chosen().includes('two-holders'), 'the trace opens at the violation');
  const first = box('#chart rect.violation').width;
  press('#chart', 'v');
  check(box('#chart rect.violation').width > 3 * first, 'V zooms to the violation');
  press('#chart', 'r');
  check(box('#chart rect.violation').width === first, 'R goes back');
  page.click('#chart .granted');
  check(chosen().includes('c1 gets the lock'), 'a mark chooses its line');
  press('#trace', 'ArrowDown');
  check(chosen().includes('gone from C'), 'the arrow keys step');
  check(Math.abs(box('line.cursor').x - box('#chart .exclusive').right) < 1, 'a line moves the cursor');
  page.fill('#search', 'violation');
  check(all('#trace li').length === 2, 'the search finds both violations');
  page.click('#chart .message.lost');
  check(chosen().includes('gets lost'), 'a message chooses its line, although that was hidden');
}

/** @param {Page} page */
function checkCloseUp({ box, check, text }) {
  check(box('#chart rect.violation').width < 5, 'a short violation is a sliver of the first view');
  check(box('#close-up rect.violation').width > 100, 'the close-up magnifies it');
  check(text('#close-up').includes('trusted too long: 19.9 µs'), 'and says how long it is');
  const top = Math.min(box('#chart .limit[points]').top, box('#chart .clock').top);
  check(box('#chart .allowed').bottom < top, 'no line reaches the label of the allowance');
}
