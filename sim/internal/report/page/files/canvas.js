import { svg } from '../../web/files/dom.js';
import { clamp, clipped, fit, fitName, stripes, textWidth } from '../../web/files/plot.js';
import { view } from './view.js';

/** @import { Attributes } from '../../web/files/dom.js' */
/** @import { Span } from './view.js' */

/** @param {number} lane */
export const colourOf = (lane) => `var(--${view.run.lanes[lane]?.role === 'client' ? `client-${lane % 6}` : 'faint'})`;

/** One drawing of the chart. Its sections share the time axis, and are drawn from the top down. */
export class Canvas {
  /** @param {SVGSVGElement} plot */
  constructor(plot) {
    plot.replaceChildren();
    this.width = Math.max(plot.clientWidth, 200);
    this.narrow = this.width < 560;
    this.left = this.narrow ? 68 : 124;
    this.right = this.width - (this.narrow ? 2 : 60);
    /** Where the next section begins. */
    this.y = 0;
    this.violated = stripes(plot, `${plot.id}-violated`, 'var(--violated)');
    this.missing = stripes(plot, `${plot.id}-missing`, 'var(--page)');
    this.back = svg(plot, 'g');
    const timeline = { x: this.left, y: 0, width: this.right - this.left, height: 1e5 };
    this.marks = clipped(plot, `${plot.id}-timeline`, timeline);
    this.front = svg(plot, 'g');
    /** @type {{x: number, y: number, width: number}[]} */
    this.labels = [];
  }

  /** @param {number} at */
  x(at) {
    return this.left + (at - view.from) / (view.to - view.from) * (this.right - this.left);
  }

  /**
   * Returns the true time at a position.
   * @param {number} x
   * @param {Span} span what the width stands for
   */
  time(x, span = view) {
    return span.from + (x - this.left) / (this.right - this.left) * (span.to - span.from);
  }

  /**
   * Begins a section.
   * @param {string} title
   * @param {string} note
   */
  heading(title, note) {
    svg(this.front, 'rect', { class: 'band', y: this.y, width: this.width, height: 20, rx: 4 });
    svg(this.front, 'text', { class: 'strong', x: 6, y: this.y + 14 }, title);
    const x = Math.max(this.left, textWidth(title) + 14);
    svg(this.front, 'text', { class: 'tick', x, y: this.y + 14 }, fit(note, (this.width - x) * 1.1));
    this.y += 22;
  }

  /**
   * Names a row.
   * @param {number} lane
   * @param {number} y
   */
  name(lane, y, note = '') {
    const { name, role } = view.run.lanes[lane];
    const style = role === 'client' ? `fill: ${colourOf(lane)}` : '';
    const label = svg(this.front, 'text', { class: 'name', x: this.narrow ? 0 : 6, y });
    const shown = fitName(name, this.left - (this.narrow ? 2 : 10));
    if (shown !== name) svg(label, 'title', {}, name);
    svg(label, 'tspan', { class: 'strong', style }, shown);
    if (this.narrow) return;
    const beside = textWidth(name) + textWidth(note) * 0.9 + 12 <= this.left;
    if (!beside) label.setAttribute('y', String(y - 7));
    svg(label, 'tspan', { class: 'tick', ...(beside ? { dx: 6 } : { x: 6, dy: 12 }) }, fit(note, this.left));
  }

  /**
   * Draws a span, at least two pixels wide.
   * @param {Span} span
   * @param {Attributes} attributes
   */
  bar(span, attributes, tip = '') {
    const [x, end] = [span.from, span.to].map((at) => clamp(this.x(at), 0, this.width));
    const rect = svg(this.marks, 'rect', { x, width: Math.max(end - x, 2), ...attributes });
    if (tip) svg(rect, 'title', {}, tip);
    return rect;
  }

  /**
   * Is label, on a plate that hides the lines behind it.
   * @param {string} text
   * @param {string} classes
   * @param {number[][]} places
   */
  plate(text, classes, places) {
    const box = this.label(text, classes, places);
    if (!box) return;
    const plate = { class: 'plate', x: box.x - 3, y: box.y - 10.5, width: box.width + 5, height: 14, rx: 3 };
    this.front.prepend(svg(this.front, 'rect', plate));
  }

  /**
   * Writes a label at the first of some places that no other label has taken, and returns that place.
   * @param {string} text
   * @param {string} classes
   * @param {number[][]} places the left end of its baseline; it moves sideways to stay in the chart
   */
  label(text, classes, places, style = '') {
    const shown = fit(text, this.width - this.left);
    const width = textWidth(shown);
    const boxes = places.map(([x, y]) => ({ x: clamp(x, this.left + 3, this.width - width), y, width }));
    const box = boxes.find(({ x, y }) => {
      return !this.labels.some((l) => Math.abs(l.y - y) < 13 && l.x < x + width && x < l.x + l.width);
    });
    if (!box) return undefined;
    this.labels.push(box);
    return { ...box, element: svg(this.front, 'text', { class: classes, x: box.x, y: box.y, style }, shown) };
  }
}
