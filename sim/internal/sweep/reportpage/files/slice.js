// A sweep has any number of axes. A plot shows a slice through it, along two of them.
import { svg } from '../../../report/web/files/dom.js';
import { fit, textWidth } from '../../../report/web/files/plot.js';

/**
 * @typedef {{name: string, values: {text: string, number: number}[], marked?: string[]}} Axis marked: texts to stress
 */

/**
 * @typedef {object} Sweep
 * @property {Axis[]} [axes]
 * @property {string[]} columns
 * @property {Cell[]} cells
 * @property {string[]} maps
 * @property {string[]} [answers]
 * @property {string[]} [counts] the titles of the workload's counts
 */

/**
 * @typedef {object} Cell see grid.Cell
 * @property {'held' | 'violated' | 'shows-nothing'} status 'held' also if the formula decides in place of the runs
 * @property {string} result the status in words
 * @property {boolean} [far_from_deadline]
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
 * @property {boolean} knows_failed
 * @property {boolean} knows_lost
 * @property {{factor: number, needed: number, safe: boolean, sufficient?: number}} [formula] see grid.Formula
 * @property {number} [least_factor] the smallest safe factor, rounded up; with a clock error it also covers steps
 * @property {number[]} [means] of the workload's counts
 * @property {number[]} [shades] for each count, a rank that cells share if the runs can't tell them apart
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
 * Labels a horizontal axis, and returns the lower edge. Labels that don't fit side by side are slanted. If they
 * don't fit even then, some are left out, but not the first marked one.
 * @param {SVGElement} plot
 * @param {Axis} axis
 * @param {(column: number) => number} x
 * @param {number} top
 */
export function labelColumns(plot, axis, x, top) {
  const labels = axis.values.map((v) => fit(v.text, 160));
  const widest = Math.max(...labels.map(textWidth));
  const slanted = widest + 2 > x(1) - x(0);
  const every = Math.ceil((slanted ? 14 : widest + 2) / (x(1) - x(0)));
  const marked = axis.values.map((v) => axis.marked?.includes(v.text));
  const anchor = Math.max(marked.indexOf(true), 0);
  labels.forEach((label, i) => {
    if ((i - anchor) % every !== 0) return;
    const style = `${marked[i] ? 'strong' : 'tick'} column`;
    const place = { class: `${style} middle`, x: x(i), y: top + 16 };
    const slant = { class: `${style} end`, transform: `translate(${x(i) + 4} ${top + 11}) rotate(-45)` };
    svg(plot, 'text', slanted ? slant : place, slanted ? fit(label, x(i) * Math.SQRT2 + 5) : label);
  });
  const y = top + 33 + (slanted ? widest * Math.SQRT1_2 - 6 : 0);
  svg(plot, 'text', { class: 'middle', x: x((labels.length - 1) / 2), y }, axis.name);
  return y;
}
