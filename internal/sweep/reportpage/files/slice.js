// A sweep has any number of axes. A plot shows a slice through it, along two of them.
import { svg } from '../../web/files/dom.js';
import { fit, textWidth } from '../../web/files/plot.js';

/**
 * @typedef {{name: string, values: {text: string, number: number}[]}} Axis
 * @typedef {{axes?: Axis[], columns: string[], cells: Cell[]}} Sweep
 */

/**
 * @typedef {object} Cell see grid.Cell
 * @property {'held' | 'violated' | 'shows-nothing'} status
 * @property {string} [reason]
 * @property {string} [caveat]
 * @property {number} runs
 * @property {number} violations
 * @property {number} grants
 * @property {string | null} worst_margin
 * @property {number} usable
 * @property {string} acquire_p50
 * @property {string} acquire_p99
 * @property {number} failed_acquires
 * @property {number} lost_leases
 * @property {{needed: number, safe: boolean}} [formula]
 * @property {string[]} figures
 * @property {string} [example]
 * @property {string} [replay]
 */

/**
 * @typedef {object} Slice
 * @property {string} name the values of the other axes
 * @property {Axis} x
 * @property {Axis} y
 * @property {Cell[][]} rows
 * @property {Cell} chosen may be in another slice
 * @property {(cell: Cell) => void} choose
 */

/**
 * Returns where a number lies on an axis whose values are at 0, 1, 2 and so on. Between evenly spaced values
 * the scale is linear, and between others logarithmic.
 * @param {Axis} axis of at least two values
 * @param {number} number
 */
export function position(axis, number) {
  const values = axis.values.map((v) => v.number);
  const above = values.findIndex((v) => v > number);
  const i = above < 0 ? values.length - 2 : Math.max(above - 1, 0);
  const [low, high] = [values[i], values[i + 1]];
  const even = values.every((v, k) => k === 0 || Math.abs((v - values[k - 1]) / (high - low) - 1) < 0.01);
  if (even || low <= 0) return i + (number - low) / (high - low);
  return Math.max(i + Math.log(number / low) / Math.log(high / low), -values.length);
}

/**
 * Labels a horizontal axis, with as many of its values as fit.
 * @param {SVGElement} plot
 * @param {Axis} axis
 * @param {(column: number) => number} x
 * @param {number} top
 */
export function labelColumns(plot, axis, x, top) {
  const labels = axis.values.map((v) => fit(v.text, 120));
  const every = Math.ceil((Math.max(...labels.map(textWidth)) + 2) / (x(1) - x(0)));
  labels.forEach((label, i) => {
    if (i % every === 0) svg(plot, 'text', { class: 'tick middle', x: x(i), y: top + 16 }, label);
  });
  svg(plot, 'text', { class: 'middle', x: x((labels.length - 1) / 2), y: top + 33 }, axis.name);
}
