// What the settings cost: one plot for each figure, with a line for each row of the slice.
import { svg } from '../../../report/web/files/dom.js';
import { duration, fit, parseDuration, setSize, threeDigits, ticks } from '../../../report/web/files/plot.js';
import { labelColumns } from './slice.js';

/** @import { Cell, Slice } from './slice.js' */

/**
 * @typedef {object} Metric
 * @property {string} name
 * @property {string} figure its name in --show
 * @property {(cell: Cell) => number} of not finite if it was not measured
 * @property {(cell: Cell) => number} [shade] decides the color in a map; the value does if this is missing
 * @property {number} [base] is always on the scale; 0 if missing
 * @property {(value: number) => string} format
 */

/** @param {number} share */
const percentage = (share) => `${threeDigits(100 * share)} %`;

/** @type {Metric[]} */
export const metrics = [
  { name: 'Usable share of the TTL', figure: 'usable', of: (c) => c.usable || NaN, format: percentage, base: 1 },
  {
    name: 'Worst margin',
    figure: 'margin',
    of: (c) => (c.worst_margin ? parseDuration(c.worst_margin) : NaN),
    format: duration,
  },
  {
    name: 'Lost leases, of all grants',
    figure: 'lost',
    of: (c) => (c.knows_lost ? c.lost_leases / c.grants : NaN),
    format: percentage,
  },
  {
    name: 'Acquire latency, median',
    figure: 'acquire',
    of: (c) => (parseDuration(c.acquire_p99) ? parseDuration(c.acquire_p50) : NaN),
    format: duration,
  },
  {
    name: 'Acquire latency, 99th percentile',
    figure: 'acquire',
    of: (c) => parseDuration(c.acquire_p99) || NaN,
    format: duration,
  },
  {
    name: 'Failed acquires',
    figure: 'failed',
    of: (c) => (c.knows_failed ? c.failed_acquires / (c.failed_acquires + c.grants) : NaN),
    format: percentage,
  },
];

/**
 * Returns what was measured of a figure in a slice, and whether a plot of it would be a level line.
 * @param {Slice} slice
 * @param {Metric} metric
 */
export function spreadOf(slice, metric) {
  const values = slice.rows.flat().map(metric.of).filter(Number.isFinite).sort((a, b) => a - b);
  const [least, most] = [values[0], values[values.length - 1]];
  const base = metric.base ?? 0;
  const flat = most - least <= 0.05 * (Math.max(most, base) - Math.min(least, base));
  return { measured: values.length > 0, flat, least, most };
}

/**
 * Draws a figure that was measured.
 * @param {SVGSVGElement} plot
 * @param {Slice} slice
 * @param {Metric} metric
 * @param {string} rowName of the row of the chosen cell
 */
export function drawCost(plot, slice, metric, rowName) {
  plot.replaceChildren();
  const [width, left, top, bottom] = [plot.clientWidth, 58, 46, 166];
  svg(plot, 'text', { class: 'strong', y: 15 }, metric.name);
  svg(plot, 'text', { class: 'tick', y: 30 }, fit(rowName, width));
  const spread = spreadOf(slice, metric);
  const [least, most] = [Math.min(spread.least, metric.base ?? 0), Math.max(spread.most, metric.base ?? 0)];
  const { step } = ticks(least, Math.max(most, least + 0.05), 5);
  const low = Math.floor(least / step) * step;
  const high = Math.max(Math.ceil(most / step) * step, low + step);
  /** @param {number} column */
  const x = (column) => left + (column + 0.5) * (width - left - 6) / slice.x.values.length;
  /** @param {number} value */
  const y = (value) => bottom - (value - low) / (high - low) * (bottom - top);

  for (let value = low; value < high + step / 2; value += step) {
    svg(plot, 'line', { class: 'rule', x1: left, x2: width, y1: y(value), y2: y(value) });
    svg(plot, 'text', { class: 'tick end', x: left - 6, y: y(value) + 4 }, metric.format(value));
  }
  setSize(plot, width, labelColumns(plot, slice.x, x, bottom) + 5);

  const chosen = slice.rows.find((cells) => cells.includes(slice.chosen)) ?? [];
  for (const cells of [...slice.rows.filter((row) => row !== chosen), chosen]) {
    const steps = cells.map(metric.of).map((value, i, all) => {
      if (!Number.isFinite(value)) return '';
      return `${Number.isFinite(all[i - 1]) ? 'L' : 'M'}${x(i)},${y(value)}`;
    });
    svg(plot, 'path', { class: cells === chosen ? 'series chosen' : 'series', d: steps.join('') });
  }
  chosen.forEach((cell, i) => {
    const value = metric.of(cell);
    if (!Number.isFinite(value)) return;
    const box = { x: x(i) - 4.5, y: y(value) - 4.5, width: 9, height: 9, rx: cell.status === 'violated' ? 0 : 5 };
    const point = svg(plot, 'rect', { class: `point ${cell.caveat ? 'with-caveat' : cell.status}`, ...box });
    svg(point, 'title', {}, `${metric.format(value)}, ${cell.result}`);
    point.onclick = () => slice.choose(cell);
    if (cell !== slice.chosen) return;
    const place = { x: Math.min(x(i), width - 26), y: y(value) + (y(value) < top + 12 ? 19 : -9) };
    svg(plot, 'text', { class: 'strong middle halo', ...place }, metric.format(value));
  });
}
