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
    page.check(page.box('#close-up').top > page.box('.legend').bottom, 'the close-up stands apart from the chart');
    page.click('#trace li');
    const [line, panel] = [page.box('#trace [aria-selected]'), page.box('#state')];
    page.check(line.top >= 0 && line.bottom <= panel.top + 1, 'a selected line is in sight');
    page.check(panel.height > 200 && panel.bottom <= fold + 1, 'and so is its state');
    await moveControls(page);
    /** @type {HTMLElement} */ (page.one('summary')).focus();
    page.check(page.box('summary').bottom <= fold, 'the controls do not hide the focus');
  }
  await checkPresets(await open('/'));
  await checkNoGrant(await open('/'));
  await checkStrip(await open('/'));
  await checkLinkedScenarios(open);
  await checkWithoutServer(await open('/'));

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

/**
 * Moving a control back restores the run, and each preset is saved under its own name.
 * @param {Page} page
 */
async function checkPresets(page) {
  await settled(page);
  const names = new Set();
  for (const [i] of page.all('#presets button').entries()) {
    const before = page.one('#headline .badge');
    page.click(`#presets :nth-child(${i + 1})`);
    await page.until(() => !before.isConnected);
    await settled(page);
    const original = page.text('#scenario');
    names.add(JSON.parse(original).name);
    for (const slider of /** @type {HTMLInputElement[]} */ (page.all('[type=range]'))) {
      const start = slider.valueAsNumber;
      page.fill(`#${slider.id}`, start + 1);
      await settled(page);
      page.check(page.text('#scenario') !== original, `#${slider.id} changes preset ${i + 1}`);
      page.fill(`#${slider.id}`, start);
      await settled(page);
      page.check(page.text('#scenario') === original, `#${slider.id} restores preset ${i + 1}`);
    }
  }
  page.check(names.size === 5, 'each preset has its own name');
  page.check(page.box('#no-fence').height > 0, 'the last preset says why it has no fencing');
  page.check(page.one('#save-scenario').checkVisibility(), 'the scenario can be saved without unfolding it');

  page.press('#chart', 'v');
  const zoomed = page.box('#chart .viewport').width;
  page.fill('#ttl', 11);
  await settled(page);
  page.check(page.text('#scenario').includes('"510ms"'), 'the TTL does not move a client that comes early');
  page.check(page.box('#chart .viewport').width <= zoomed, 'a slider keeps the zoom');
}

/** @param {Page} page */
async function checkStrip(page) {
  for (const [factor, status] of Object.entries({ 29: 'violated', 30: 'held' })) {
    await settled(page);
    page.fill('#factor', factor);
    await settled(page);
    await page.until(() => page.all('#outcomes i').length > 0);
    const [slider, thumbWidth] = [page.box('#factor'), 16];
    const thumb = slider.left + thumbWidth / 2 + (slider.width - thumbWidth) * Number(factor) / 400;
    const { left, right } = page.box(`#outcomes .${status}`);
    page.check(page.one('#headline .badge').matches(`.${status}`), `factor ${factor} is ${status}`);
    page.check(left <= thumb && thumb <= right, `and so is the strip below its thumb`);
  }
  page.fill('#slow', 100);
  await settled(page);
  page.check(page.all('#outcomes i').length === 0, 'the strip of another scenario is gone at once');
}

/** @param {Open} open */
async function checkLinkedScenarios(open) {
  /** @param {string} name */
  const openLink = async (name) => {
    const { text } = await (await fetch('/call/scenario', { method: 'POST', body: name })).json();
    const page = await open(`/#${encodeURIComponent(text)}`);
    await settled(page);
    return page;
  };
  const crash = await openLink('fault-crash-client');
  crash.check(crash.text('#forget-value') === '0', 'a client that crashes is no server that loses keys');
  crash.fill('#forget', 1);
  await settled(crash);
  crash.check(JSON.parse(crash.text('#scenario')).faults.length === 2, 'and the slider keeps that crash');
  const pause = await openLink('fault-pause-node');
  pause.check(pause.text('#pause-value') === '0 s', 'the pause of a server is not that of c1');
  const short = await openLink('g6-truncation');
  for (const slider of ['#pause', '#forget']) {
    short.fill(slider, 1);
    await settled(short);
    short.check(short.box('#problem').height === 0, `${slider} works in a short run`);
  }
}

/** @param {Page} page */
async function checkWithoutServer(page) {
  await settled(page);
  page.window.fetch = () => Promise.reject(new Error('the server is down'));
  page.click('#presets :nth-child(2)');
  await page.until(() => page.box('#problem').height > 0);
  page.check(page.text('#presets [aria-pressed=true]') === 'A slow clock', 'the preset that is shown stays marked');
}

/** @param {Page} page */
async function checkNoGrant(page) {
  await settled(page);
  page.fill('#late', 300);
  await page.until(() => page.all('#outcomes .inconclusive').length > 0);
  page.check(page.all('.held').length === 0, 'nothing is green if no lock is granted');
  page.check(page.box('#no-grant').height > 0, 'and the page says why');
}

/** @param {Page} page */
async function moveControls(page) {
  await page.until(() => page.all('#outcomes i').length > 0);
  const failing = getComputedStyle(page.one('#outcomes .violated')).flexGrow;
  page.check(failing === '30', 'factors below 0.03 fail with a clock that is 3 % slow');
  page.fill('#search', '9.7s');
  await page.until(() => page.one('#state').ariaBusy === 'false');
  page.check(page.text('#state-text').startsWith('At true time 9.7s'), 'the simulator gives the state at any time');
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
