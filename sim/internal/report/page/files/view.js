// The run, and the part of it that the reader looks at. Times are nanoseconds of true time.
import { byId } from '../../web/files/dom.js';
import { clamp } from '../../web/files/plot.js';

/** @import { States } from './state.js' */

/**
 * The Go types of the same names explain the fields.
 * @typedef {{from: number, to: number}} Span
 * @typedef {{name: string, role: 'client' | 'user' | 'host' | 'server' | 'resource', speed?: string,
 *   offset?: string, clock?: number[][]}} Lane
 * @typedef {{from: number, allowance?: number}} Term
 * @typedef {Span & {lane: number, key: string, exclusive: number, subject?: boolean, backed?: boolean,
 *   section?: boolean, terms?: Term[]}} Lease
 * @typedef {Span & {lane: number, key: string, holder: number, ends: string, promise?: boolean}} StoredKey
 * @typedef {Span & {lane: number, text: string}} Fault
 * @typedef {Span & {lane: number, key: string, invariant: string, text: string, late?: Span, line: number,
 *   subject?: boolean}} Violation
 * @typedef {{to: number, sent: number, arrives: number}} Message
 * @typedef {{step: number, at: number, text: string, detail?: boolean, broken?: boolean,
 *   kind?: string, lane: number, message?: Message}} Line
 * @typedef {{end: number, at: number, key: string, home: Span, detailed: Span, lanes: Lane[], leases: Lease[],
 *   keys: StoredKey[], faults: Fault[], violations: Violation[], lines: Line[], states: States}} Run
 */

/** @param {Run} run */
const subjectKey = (run) => run.key || (run.leases.at(-1) ?? run.keys.at(-1))?.key || '';

/** @param {Run} run */
const subjectLease = (run) => run.leases.find((l) => l.subject);

function firstView() {
  /** @type {Run} */
  const run = { leases: [], keys: [], faults: [], violations: [], lines: [], ...JSON.parse(byId('data').textContent) };
  const violation = run.violations.find((x) => x.subject && x.from === run.at);
  return {
    run,
    ...run.home,
    key: subjectKey(run),
    /** The lease whose clocks are drawn while it is in sight. */
    lease: subjectLease(run),
    /** The index of the chosen line of the trace, or -1. */
    line: violation?.line ?? run.lines.findLastIndex((l) => l.at === run.at && l.kind === 'failed'),
    /** The chosen time, if that lies between lines. The chosen line is then the last one before it. */
    time: /** @type {number | undefined} */ (undefined),
  };
}

export const view = firstView();

/** Tells of a new run ("load"), another span ("look"), and another line ("select"). */
export const changes = new EventTarget();

/** Shows the run that the element "data" has now. With keepsZoom, a span that the reader has chosen stays in sight. */
export function load(keepsZoom = false) {
  const { from, to, run } = view;
  Object.assign(view, firstView());
  changes.dispatchEvent(new Event('load'));
  if (keepsZoom && (from !== run.home.from || to !== run.home.to)) look({ from, to });
}

/** Goes back to the span, the key and the clocks of the first view. */
export function reset() {
  Object.assign(view, view.run.home, { key: subjectKey(view.run), lease: subjectLease(view.run) });
  changes.dispatchEvent(new Event('look'));
}

/** Returns the time of the cursor, if there is one. */
export const chosenTime = () => view.time ?? view.run.lines[view.line]?.at;

/** @returns {Span} */
export const wholeRun = () => ({ from: Math.min(-view.run.end / 50, view.run.home.from), to: view.run.end });

/** @param {Span} span */
export const inSight = (span) => span.from <= view.to && span.to >= view.from;

/** @param {Span} span */
export function look({ from, to }) {
  const whole = wholeRun();
  const size = clamp(to - from, 20, whole.to - whole.from);
  view.from = clamp(from, whole.from, whole.to - size);
  view.to = view.from + size;
  changes.dispatchEvent(new Event('look'));
}

/**
 * Calls draw with another view, and tells no listener of it.
 * @param {Span & {key: string}} other
 * @param {() => void} draw
 */
export function lookingAt(other, draw) {
  const { from, to, key } = view;
  Object.assign(view, other);
  draw();
  Object.assign(view, { from, to, key });
}

/** @param {number} by */
export const pan = (by) => look({ from: view.from + by, to: view.to + by });

/** @param {number} at */
export const centre = (at) => pan(at - (view.from + view.to) / 2);

/**
 * @param {number} factor
 * @param {number} at stays in place, if it is in sight
 */
export function zoom(factor, at = chosenTime()) {
  const fixed = inSight({ from: at, to: at }) ? at : (view.from + view.to) / 2;
  look({ from: fixed - (fixed - view.from) * factor, to: fixed + (view.to - fixed) * factor });
}

/** Returns the keys that have a chart. A violation without a key is drawn with every key. */
export function keyNames() {
  const { leases, keys, violations } = view.run;
  return new Set([...leases, ...keys, ...violations.filter((x) => x.key)].map((item) => item.key));
}

/**
 * Returns the key that a line is about: that of its violation, or else one that its text quotes.
 * @param {number} index
 */
function keyOfLine(index) {
  const { lines, violations, key } = view.run;
  const violation = violations.find((x) => x.line === index);
  if (violation) return violation.key || (violation.subject && key) || undefined;
  return [view.key, ...keyNames()].find((name) => lines[index].text.includes(JSON.stringify(name)));
}

/**
 * Chooses a line of the trace, if there is such a one, and brings it into sight.
 * @param {number} index
 */
export function select(index) {
  const line = view.run.lines[index];
  if (!line) return;
  const granted = view.run.leases.find((l) => line.kind === 'granted' && l.lane === line.lane && l.from === line.at);
  view.key = granted?.key ?? keyOfLine(index) ?? view.key;
  moveCursor(index, undefined, granted);
}

/**
 * Chooses a true time, at which nothing need happen.
 * @param {number} at
 */
export function selectTime(at) {
  moveCursor(view.run.lines.findLastIndex((l) => l.at <= at), at);
}

/** @type {(line: number, time?: number, lease?: Lease) => void} */
function moveCursor(line, time, lease = subjectLease(view.run)) {
  Object.assign(view, { line, time, lease });
  const at = chosenTime();
  if (!inSight({ from: at, to: at })) centre(at);
  changes.dispatchEvent(new Event('select'));
}

/**
 * Returns what a machine's clock has gained on true time since the start of the run.
 * @param {Lane} lane
 * @param {number} at
 */
export function gain({ clock }, at) {
  if (!clock) return 0;
  const next = clock.findIndex(([time], i) => i > 0 && (time >= at || i === clock.length - 1));
  const [[t0, gain0], [t1, gain1]] = [clock[next - 1], clock[next]];
  return gain0 + (gain1 - gain0) * (at - t0) / (t1 - t0);
}

/** @param {number} at */
export const seconds = (at) => (Math.floor(at / 1000) / 1e6).toFixed(6);
