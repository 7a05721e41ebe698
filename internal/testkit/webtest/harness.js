// Runs a test script, and posts the checks that failed. A page is shown in a frame, which may have any width.

/** @typedef {(path: string, width?: number) => Promise<Page>} Open */

/** @type {string[]} */
const failures = [];

export class Page {
  /** @param {HTMLIFrameElement} frame */
  constructor(frame) {
    this.name = `${frame.getAttribute('src')} at ${frame.width} px`;
    this.window = /** @type {Window} */ (frame.contentWindow);
    this.window.addEventListener('error', (event) => this.check(false, event.message));
  }

  /** @type {(ok: boolean, claim: string) => void} */
  check = (ok, claim) => {
    if (!ok) failures.push(`${this.name}: not true: ${claim}`);
  };

  /** @param {string} selector */
  all = (selector) => [...this.window.document.querySelectorAll(selector)];

  /** @param {string} selector */
  one(selector) {
    const [element] = this.all(selector);
    if (!element) throw new Error(`${this.name} has no ${selector}`);
    return element;
  }

  /** @param {string} selector */
  text = (selector) => this.one(selector).textContent;

  /** @param {string} selector */
  box = (selector) => this.one(selector).getBoundingClientRect();

  /** @param {string} selector */
  click(selector) {
    const element = this.one(selector);
    for (const type of ['pointerdown', 'pointerup', 'click']) {
      const { x, y } = element.getBoundingClientRect();
      element.dispatchEvent(new PointerEvent(type, { bubbles: true, clientX: x, clientY: y }));
    }
  }

  /** @type {(selector: string, key: string) => boolean} */
  press = (selector, key) => this.one(selector).dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));

  /** @type {(selector: string, value: string | number) => void} */
  fill = (selector, value) => {
    const field = Object.assign(this.one(selector), { value });
    for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, { bubbles: true }));
  };

  /** @param {() => boolean} condition */
  async until(condition) {
    for (let waited = 0; !condition(); waited += 20) {
      if (waited > 120_000) throw new Error(`${this.name}: waited in vain for ${condition}`);
      await new Promise((resume) => setTimeout(resume, 20));
    }
  }

  /** Checks what must hold for every page at any time. */
  checkDrawing() {
    const root = this.one('html');
    this.check(root.scrollWidth <= root.clientWidth, 'the page fits its window');
    for (const plot of this.all('svg')) {
      this.check(plot.hasAttribute('viewBox'), `#${plot.id} is drawn to its end`);
      this.check(!/NaN|Infinity|undefined/.test(plot.outerHTML), `#${plot.id} has only real numbers`);
    }
  }
}

/** @type {Open} */
async function open(path, width = 1280) {
  const frame = Object.assign(document.createElement('iframe'), { src: path, width, height: 800 });
  document.body.replaceChildren(frame);
  await new Promise((loaded) => frame.addEventListener('load', loaded));
  const page = new Page(frame);
  page.checkDrawing();
  return page;
}

try {
  await (await import(new URL('test.js', location.href).href)).default(open);
} catch (error) {
  failures.push(String(error));
}
await fetch(document.body.dataset.result ?? '', { method: 'POST', mode: 'no-cors', body: failures.join('\n') || 'ok' });
