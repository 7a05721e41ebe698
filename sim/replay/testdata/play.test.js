/** @import { Open, Page } from '../../../internal/testkit/webtest/harness.js' */

/** @param {Page} page */
const settled = (page) => page.until(() => page.one('#result').ariaBusy === 'false');

/** @param {Open} open */
export default async function (open) {
  for (const width of [1280, 360]) {
    const page = await open('/', width);
    await settled(page);
    const fold = width < 900 ? page.box('#controls').top : 800;
    page.check(page.box('#chart .allowance').bottom < fold, 'verdict, leases and clocks are in sight');
    const columns = new Set(page.all('[type=range]').map((slider) => slider.getBoundingClientRect().left));
    page.check(columns.size <= 2, 'the sliders are aligned');
    await moveControls(page);
  }

  const broken = await open('/#{"ttl%');
  await settled(broken);
  broken.check(broken.box('#problem').height > 0, 'the page says that a link is not valid');
  for (const [i, invariant] of ['two-holders', 'stale-write', 'two-holders', 'two-holders', 'two-holders'].entries()) {
    const before = broken.one('#headline .badge');
    broken.click(`#presets :nth-child(${i + 1})`);
    await broken.until(() => !before.isConnected);
    broken.check(broken.text('#headline .badge') === invariant, `known failure ${i + 1} is ${invariant}`);
  }

  const site = await open('/site/');
  await settled(site);
  await moveControls(site);
  /** @type {(call: string, argument: string) => {text: string}} */
  const simulate = Reflect.get(site.window, 'driftlock');
  for (const [name, hash] of Object.entries(await (await fetch('/hashes')).json())) {
    const { text } = simulate('hash', simulate('scenario', name).text);
    site.check(text === hash, `${name} has the same hash in WebAssembly`);
  }
}

/** @param {Page} page */
async function moveControls(page) {
  await page.until(() => page.all('#outcomes i').length > 0);
  page.check(page.all('#outcomes .violated').length === 3, 'factors below 0.03 fail with a clock that is 3 % slow');
  for (const factor of [5, 15, 100]) page.fill('#factor', factor);
  await settled(page);
  page.check(page.text('#headline .badge') === 'held', 'the last of several quick moves counts');
  for (const [id, value] of Object.entries({ slow: 0, fast: 50, ttl: 20, pause: 5, forget: 2, late: 20, fence: 1 })) {
    const before = page.text('#hash');
    if (id === 'fence') page.click('#fence');
    else page.fill(`#${id}`, value);
    await settled(page);
    page.check(page.text('#hash') !== before, `#${id} changes the run`);
    page.checkDrawing();
  }
}
