// The section of the chart with each clock's error during one lease. The drift allowance is a band on top of the
// holder's line. A server whose line leaves it may drop the key while the holder still counts on it.
import { svg } from '../../web/files/dom.js';
import { duration, textWidth, ticks } from '../../web/files/plot.js';
import { colourOf } from './canvas.js';
import { gain, inSight, view } from './view.js';

/** @import { Canvas } from './canvas.js' */
/** @import { Lease, Span, Term } from './view.js' */
/** @typedef {(error: number) => number} Scale */

/** A term of a lease, with the errors that the clocks gather from its start. */
class Stretch {
  /**
   * @param {Lease} lease
   * @param {Term} term
   * @param {number} to
   */
  constructor(lease, term, to) {
    this.lease = lease;
    this.from = term.from;
    this.to = to;
    this.allowance = term.allowance;
    this.shown = bends({ from: Math.max(term.from, view.from), to: Math.min(to, view.to) });
  }

  /** @type {(lane: number, at: number) => number} */
  error = (lane, at) => gain(view.run.lanes[lane], at) - gain(view.run.lanes[lane], this.from);

  /** @param {number} at */
  limit = (at) => this.error(this.lease.lane, at) + (this.allowance ?? 0);

  /**
   * Returns when the clock of a server that has the key first exceeds the allowance, or Infinity.
   * @param {number} lane
   */
  runsOut(lane) {
    const { lease } = this;
    const key = view.run.keys.findLast((k) => {
      return k.lane === lane && k.holder === lease.lane && k.key === lease.key && k.from < this.to && k.to > this.from;
    });
    if (!key || this.allowance === undefined) return Infinity;
    const times = bends({ from: this.from, to: Math.min(this.to, key.to) });
    const excess = times.map((at) => this.error(lane, at) - this.limit(at));
    const i = excess.findIndex((ns) => ns > 2); // clocks round to whole nanoseconds
    if (i <= 0) return times[i] ?? Infinity;
    return times[i - 1] + (times[i] - times[i - 1]) * excess[i - 1] / (excess[i - 1] - excess[i]);
  }
}

/**
 * Returns the ends of a span, and the instants in it between which all clocks run evenly.
 * @param {Span} span
 */
function bends({ from, to }) {
  const times = new Set(view.run.lanes.flatMap((lane) => lane.clock ?? []).map(([at]) => at));
  return [from, ...[...times].filter((at) => from < at && at < to).sort((a, b) => a - b), to];
}

/** A smaller error, in nanoseconds, is rounding. */
const leastError = 1000;

/** Reports whether the run has a lease, and a clock that is ever wrong. */
export function hasDrift() {
  const { leases, lanes } = view.run;
  return leases.length > 0 && lanes.some((lane) => lane.clock?.some(([, gained]) => Math.abs(gained) >= leastError));
}

/** @param {Canvas} canvas */
export function drawDrift(canvas) {
  if (!hasDrift()) return;
  const { run } = view;
  const leases = run.leases.filter((l) => l.key === view.key && inSight(l));
  const lease = leases.find((l) => l === view.lease) ?? leases[0];
  const [top, bottom] = [canvas.y + 62, canvas.y + 158];
  const terms = lease ? lease.terms ?? [{ from: lease.from }] : [];
  const spans = terms.map((term, i) => ({ ...term, to: terms[i + 1]?.from ?? lease.to })).filter(inSight);
  if (spans.length === 0 || spans.length > 200) {
    canvas.heading('Clock drift', spans.length ? 'zoom in to see it' : 'no lease in sight');
    return;
  }
  const holder = run.lanes[lease.lane].name;
  const stretches = spans.map((span) => new Stretch(lease, span, span.to));
  const groups = groupClocks(stretches);
  if (groups.length === 1 && stretches.every((s) => s.shown.every((at) => Math.abs(s.error(0, at)) < leastError))) {
    canvas.heading('Clock drift', `none during this lease of ${holder}`);
    return;
  }
  const since = `since ${holder} ${terms.length > 1 ? 'last renewed' : 'asked for'} the lock`;
  canvas.heading('Clock drift', lease.terms ? since : `during the lease of ${holder}, whose validity is not known`);
  canvas.y = bottom + 14;

  const errors = stretches.flatMap((s) => s.shown.flatMap((at) => {
    return [s.limit(at), ...groups.map(([lane]) => s.error(lane, at))];
  }));
  const low = errors.reduce((a, b) => Math.min(a, b), 0);
  const high = errors.reduce((a, b) => Math.max(a, b), low + leastError);
  /** @type {Scale} */
  const y = (error) => bottom - (error - low) / (Math.max(high, 0) - low) * (bottom - top);
  for (const error of ticks(low, Math.max(high, 0), 5).values) {
    svg(canvas.back, 'line', { class: 'rule', x1: canvas.left, x2: canvas.right, y1: y(error), y2: y(error) });
    svg(canvas.front, 'text', { class: 'tick end', x: canvas.left - 5, y: y(error) + 4 }, signed(error));
  }
  for (const s of stretches) drawStretch(canvas, s, groups, y);
  const main = stretches.findLast((s) => s.from < run.at) ?? stretches[0];
  labelAllowance(canvas, main, y, top);
  labelClocks(canvas, main, groups, y);
}

/** @param {number} error */
const signed = (error) => (error >= 0.5 ? '+' : '') + duration(error);

/**
 * Groups the lanes whose lines coincide. The holder's group comes first, and other clients last.
 * @param {Stretch[]} stretches
 */
function groupClocks(stretches) {
  const { lanes } = view.run;
  /** @param {string} role */
  const all = (role) => [...lanes.keys()].filter((lane) => lanes[lane].role === role);
  /** @type {Map<string, number[]>} */
  const groups = new Map();
  for (const lane of new Set([stretches[0].lease.lane, ...all('server'), ...all('client')])) {
    const shape = stretches.map((s) => s.shown.map((at) => Math.round(s.error(lane, at) / 10))).join();
    groups.set(shape, [...groups.get(shape) ?? [], lane]);
  }
  return [...groups.values()];
}

/** @type {(s: Stretch, group: number[]) => string} */
const clockColour = (s, group) => {
  return group.some((lane) => s.runsOut(lane) < Infinity) ? 'var(--violated)' : colourOf(group[0]);
};

/** @type {(canvas: Canvas, s: Stretch, groups: number[][], y: Scale) => void} */
function drawStretch(canvas, s, groups, y) {
  /** @param {(at: number) => number} error */
  const points = (error) => s.shown.map((at) => `${canvas.x(at)},${y(error(at))}`);
  if (s.allowance !== undefined) {
    const outline = [...points(s.limit), ...points((at) => s.error(s.lease.lane, at)).reverse()];
    svg(canvas.marks, 'polygon', { class: 'allowance', points: outline.join(' ') });
    svg(canvas.marks, 'polyline', { class: 'limit', points: points(s.limit).join(' ') });
  }
  for (const group of groups.toReversed()) {
    const line = { class: 'clock', stroke: clockColour(s, group) };
    const drawn = svg(canvas.marks, 'polyline', { ...line, points: points((at) => s.error(group[0], at)).join(' ') });
    svg(drawn, 'title', {}, laneNames(group, Infinity));
  }
}

/** @type {(lanes: number[], most: number) => string} */
function laneNames(lanes, most) {
  return lanes.slice(0, most).map((lane) => view.run.lanes[lane].name).join(', ') + (lanes.length > most ? ', …' : '');
}

/** @type {(canvas: Canvas, s: Stretch, y: Scale, top: number) => void} */
function labelAllowance(canvas, s, y, top) {
  if (s.allowance === undefined) return;
  // Above the plot, where no clock's line can cross it.
  svg(canvas.front, 'rect', { class: 'allowance limit', x: canvas.left + 3, y: top - 35, width: 18, height: 10 });
  canvas.plate(`drift allowance ${duration(s.allowance)}`, 'allowed strong', [[canvas.left + 28, top - 26]]);
  const times = view.run.lanes.map((_, lane) => s.runsOut(lane));
  const at = Math.min(...times);
  if (inSight({ from: at, to: at })) {
    const [cx, cy] = [canvas.x(at), y(s.limit(at))];
    const servers = laneNames([...times.keys()].filter((lane) => times[lane] - at < 1000), 5);
    const text = `allowance runs out on ${servers}`;
    const above = Math.max(cy - 46, top - 5);
    svg(canvas.marks, 'line', { class: 'violation', x1: cx, x2: cx, y1: cy, y2: above + 2 });
    const point = svg(canvas.marks, 'circle', { id: 'runs-out', class: 'alarm', cx, cy, r: 4 });
    svg(point, 'title', {}, `${duration(at - s.from)} after the request`);
    const x = cx - textWidth(text) - 4;
    canvas.label(text, 'alarm strong halo', [[x, above]]);
  }
}

/** @type {(canvas: Canvas, s: Stretch, groups: number[][], y: Scale) => void} */
function labelClocks(canvas, s, groups, y) {
  const end = s.shown[s.shown.length - 1];
  for (const group of groups) {
    const error = s.error(group[0], end);
    const names = groups.length === 1 ? 'all clocks' : laneNames(group, 4);
    const text = names + (Math.abs(error) < 1 ? '' : ` ${signed(error)}`);
    const x = canvas.x(end) + 6;
    const shifts = x + textWidth(text) <= canvas.width ? [4, -5, 12] : [-5, 12];
    canvas.label(text, 'halo', shifts.map((dy) => [x, y(error) + dy]), `fill: ${clockColour(s, group)}`);
  }
}
