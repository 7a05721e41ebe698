import { download, svg } from './dom.js';

/** @type {(value: number, low: number, high: number) => number} */
export const clamp = (value, low, high) => Math.max(low, Math.min(value, high));

/**
 * Returns about count round numbers from low to high, and their distance.
 * @param {number} low
 * @param {number} high
 * @param {number} count
 */
export function ticks(low, high, count) {
  const least = (high - low) / Math.max(count, 1);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = power * ([1, 2, 5].find((m) => m * power >= least) ?? 10);
  const values = [];
  for (let i = Math.ceil(low / step); i * step <= high; i++) values.push(i * step);
  return { values, step };
}

/** @param {number} n */
export const threeDigits = (n) => String(Number(n.toPrecision(3))).replace('-', '−');

/** @param {number} ns */
export function duration(ns) {
  if (Math.abs(ns) < 0.5) return '0';
  const unit = clamp(Math.floor(Math.log10(Math.abs(ns)) / 3), 0, 3);
  return `${threeDigits(ns / 1000 ** unit)} ${['ns', 'µs', 'ms', 's'][unit]}`;
}

/** Returns the nanoseconds of a duration as Go writes it, such as "-1m0.5s". */
export function parseDuration(text = '0s') {
  /** @type {Record<string, number>} */
  const units = { h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, µs: 1e3, ns: 1 };
  let sum = 0;
  for (const [, n, unit] of text.matchAll(/([\d.]+)(h|ms|µs|ns|m|s)/g)) sum += Number(n) * units[unit];
  return text.startsWith('-') ? -sum : sum;
}

const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement('canvas').getContext('2d'));
ruler.font = `600 12px ${getComputedStyle(document.body).fontFamily}`;

/**
 * Returns how wide a label is at most, in pixels.
 * @param {string} text
 */
export const textWidth = (text) => ruler.measureText(text).width;

/**
 * Shortens a label to a width.
 * @param {string} text
 * @param {number} width
 */
export function fit(text, width) {
  const share = width / textWidth(text);
  if (share >= 1) return text;
  const kept = Math.floor(text.length * share) - 1;
  return kept > 1 ? text.slice(0, kept) + '…' : '';
}

/**
 * Shortens a name to a width. It keeps both ends, because names such as "api-server-1" tend to differ at the end.
 * @param {string} name
 * @param {number} width
 */
export function fitName(name, width) {
  const letters = [...name];
  let shown = name;
  for (let kept = letters.length - 1; kept > 1 && textWidth(shown) > width; kept--) {
    shown = `${letters.slice(0, Math.floor(kept / 2)).join('')}…${letters.slice(-Math.ceil(kept / 2)).join('')}`;
  }
  return shown;
}

/**
 * Breaks a label into lines of at most a width. A longer word is shortened.
 * @param {string} text
 * @param {number} width
 */
export function wrap(text, width) {
  /** @type {string[]} */
  const lines = [];
  for (const word of text.split(' ')) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length > 0 && textWidth(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(fit(word, width));
  }
  return lines;
}

/**
 * Defines diagonal stripes, and returns the fill that uses them.
 * @param {SVGElement} plot
 * @param {string} id unique in the page
 * @param {string} colour
 */
export function stripes(plot, id, colour) {
  const tile = { width: 6, height: 6 };
  const pattern = svg(plot, 'pattern', { id, ...tile, patternUnits: 'userSpaceOnUse', patternTransform: 'rotate(45)' });
  svg(pattern, 'rect', { ...tile, fill: 'var(--card)' });
  svg(pattern, 'rect', { width: 3, height: 6, fill: colour });
  return `url(#${id})`;
}

/**
 * Returns a group whose content is cut to a rectangle.
 * @param {SVGElement} plot
 * @param {string} id unique in the page
 * @param {{x: number, y: number, width: number, height: number}} box
 */
export function clipped(plot, id, box) {
  svg(svg(plot, 'clipPath', { id }), 'rect', box);
  return svg(plot, 'g', { 'clip-path': `url(#${id})` });
}

/**
 * @param {SVGSVGElement} plot
 * @param {number} width
 * @param {number} height
 */
export function setSize(plot, width, height) {
  plot.setAttribute('viewBox', `0 0 ${width} ${height}`);
  plot.setAttribute('height', String(height));
}

/**
 * Downloads a plot as a file that needs no style sheet.
 * @param {SVGSVGElement} plot
 * @param {string} name
 */
export function savePlot(plot, name) {
  const properties = ['fill', 'fill-opacity', 'stroke', 'stroke-width', 'stroke-dasharray', 'stroke-linejoin',
    'opacity', 'paint-order', 'text-anchor', 'font-family', 'font-size', 'font-weight'];
  const copy = /** @type {SVGSVGElement} */ (plot.cloneNode(true));
  const originals = plot.querySelectorAll('*');
  copy.querySelectorAll('*').forEach((element, i) => {
    const style = getComputedStyle(originals[i]);
    element.removeAttribute('style');
    for (const p of properties) element.setAttribute(p, style.getPropertyValue(p));
  });
  copy.querySelectorAll('.cursor').forEach((element) => element.remove());
  copy.setAttribute('width', String(plot.clientWidth));
  copy.style.background = getComputedStyle(plot.closest('.card') ?? plot).backgroundColor;
  download(name + '.svg', new XMLSerializer().serializeToString(copy));
}
