/** @import { Open, Page } from '../../../internal/testkit/webtest/harness.js' */

/** @param {Open} open */
export default async function (open) {
  for (const name of (await (await fetch('/names')).text()).split(' ')) {
    const page = await open(`/${name}.html`);
    const main = page.all('#trace li[id]').map((line) => line.id);
    /** @type {HTMLElement} */ (page.one('#details')).click();
    const details = page.all('#trace li[id].detail').map((line) => line.id);
    const sample = details.filter((_, i) => i % Math.ceil(details.length / 3) === 0);
    page.check(sample.length > 0, 'the trace has details');
    for (const id of sample) await compare(page, `#${id}`);
    /** @type {HTMLElement} */ (page.one('#details')).click();
    page.check(main.length > 0, 'the trace has main lines');
    for (const id of main) await compare(page, `#${id}`);
    await compare(page, '#chart path.mark[data-line]');
  }

  const page = await open('/doc-pause-30s.html', 390);
  const flags = page.all('#reasons dd:nth-last-of-type(3) code span');
  page.check(flags.length === 2 && flags.every((flag) => flag.getClientRects().length === 1), 'no flag of Set wraps');
  page.check(page.all('#reasons .copy').length === 2, 'Set and Replay can be copied');
}

/**
 * Clicks on a step, and compares the panel with the output of its command.
 * @param {Page} page
 * @param {string} selector
 */
async function compare(page, selector) {
  page.click(selector);
  await page.until(() => page.one('#state').ariaBusy === 'false');
  const [command, step] = [page.text('#at-command'), page.text('#trace [aria-selected] .step').slice(1)];
  page.check(step === '' || command.endsWith(` --at ${step}`), `"${command}" is the command for step ${step}`);
  const output = await (await fetch(`/output?${new URLSearchParams({ of: command })}`)).text();
  const printed = output.slice(output.indexOf('At true time '));
  page.check(page.text('#state-text') === printed, `the panel is the output of "${command}"`);
}
