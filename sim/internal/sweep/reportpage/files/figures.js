// The map of a figure other than the violations.
import { setSize, stripes } from '../../../report/web/files/plot.js';
import { metrics } from './costs.js';
import { drawLegend, drawMap } from './map.js';

/** @import { Metric } from './costs.js' */
/** @import { Look } from './map.js' */
/** @import { Cell, Slice } from './slice.js' */

/** @type {Metric[]} */
const mappable = [
  ...metrics,
  {
    name: 'Smallest safe factor, by the formula',
    figure: 'needed',
    of: (c) => Math.min(c.least_factor ?? NaN, 1),
    format: (factor) => (factor < 1 ? String(factor) : 'none'), // a factor of 1 leaves nothing of the TTL
  },
  { name: 'Grants', figure: 'grants', of: (c) => c.grants, format: String },
];

/**
 * The figures that should be 0, each with its legend for a cell in which it is, and for the others.
 * @type {Record<string, string[] | undefined>}
 */
const mishaps = { lost: ['no lease was lost', 'leases were lost'], failed: ['no acquire failed', 'acquires failed'] };

/**
 * Returns what to map for a name of --show.
 * @param {string} figure
 */
export const metricsOf = (figure) => mappable.filter((metric) => metric.figure === figure);

/**
 * @param {SVGSVGElement} plot which has an id
 * @param {Slice} slice
 * @param {Metric} metric
 * @param {Cell[]} all the cells of the sweep, so that all panels have one scale
 */
export function drawFigure(plot, slice, metric, all) {
  plot.replaceChildren();
  const hatched = stripes(plot, plot.id + '-stripes', 'var(--line)');
  const shadeOf = metric.shade ?? metric.of;
  const values = all.map(shadeOf).filter(Number.isFinite);
  const [least, most] = [Math.min(...values), Math.max(...values)];
  const unmeasured = { kind: 'not measured', fill: hatched, label: '?', brief: '?', title: 'not measured' };
  /** @type {(cell: Cell) => Look} */
  const lookOf = (cell) => {
    const value = metric.of(cell);
    if (!Number.isFinite(value)) return unmeasured;
    const texts = { label: metric.format(value), brief: '', title: `${metric.format(value)}; safety: ${cell.result}` };
    return { ...texts, ...paintOf(metric, value, (shadeOf(cell) - least) / (most - least || 1)) };
  };
  const { looks, below } = drawMap(plot, slice, metric.name, lookOf);
  setSize(plot, plot.clientWidth, drawLegend(plot, below + 21, looks, {}));
}

/**
 * @param {Metric} metric
 * @param {number} value
 * @param {number} rank from 0 for the least value of the sweep to 1 for the largest
 */
function paintOf(metric, value, rank) {
  const opacity = 0.15 + 0.35 * rank;
  const [none, some] = mishaps[metric.figure] ?? [];
  if (none && value === 0) return { kind: none, fill: 'var(--held-area)', faint: true };
  if (some) return { kind: some, fill: 'var(--fault)', opacity: 0.35 }; // a shade would show chance
  if (value < 0) return { kind: 'negative', fill: 'var(--violated)', opacity: 0.4 };
  const kind = metric.shade ? 'stronger color: significantly more' : 'stronger color: more';
  return { kind, fill: 'var(--accent)', opacity };
}
