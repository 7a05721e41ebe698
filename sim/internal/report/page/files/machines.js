// The section of the chart with a lane for each machine: its faults, its keys, and the messages between them.
import { svg } from '../../web/files/dom.js';
import { clamp, textWidth, wrap } from '../../web/files/plot.js';
import { colourOf } from './canvas.js';
import { inSight, seconds, view } from './view.js';

/** @import { Canvas } from './canvas.js' */
/** @typedef {(lane: number) => number} LaneHeight */
/**
 * The label of a fault, on a pole at its onset. Its rows are counted upwards from the lane.
 * @typedef {{lane: number, pole?: number, left: number, width: number, row: number, lines: string[]}} Flag
 */

const mostMessages = 1200; // more can't be told apart
const rowHeight = 14; // of a label
const mostRows = 5; // of labels above one lane
const [up, down, diamond, cross] = ['m0-5l5 9h-10z', 'm0 5l5-9h-10z', 'm0-5l5 5-5 5-5-5z', 'm-3-3l6 6m0-6l-6 6'];

/** @type {Record<string, string>} */
const shapes = {
  granted: up, extended: up, entered: up,
  releasing: down, left: down,
  wrote: diamond, stored: diamond, used: diamond, ran: diamond, looked: diamond,
  refused: cross, unextended: cross, lost: cross, failed: cross, dropped: cross,
};

/** @param {Canvas} canvas */
export function drawMachines(canvas) {
  const { run } = view;
  const lines = [...run.lines.keys()].filter((i) => {
    const { at, message, lane } = run.lines[i];
    return lane >= 0 && inSight({ from: message?.sent ?? at, to: Math.max(at, message?.arrives ?? at) });
  });
  const messages = lines.filter((i) => run.lines[i].message);
  const crowded = messages.length > mostMessages;
  canvas.heading('Machines', crowded ? 'zoom in to see the messages' : 'keys, faults and messages');
  const top = canvas.y;
  const flags = run.lanes.map((_, lane) => flagsOf(canvas, lane));
  const baselines = flags.map((own) => {
    canvas.y += 16 + rowHeight * Math.max(1, ...own.map((flag) => flag.row + flag.lines.length));
    return canvas.y - 9;
  });
  /** @type {LaneHeight} */
  const y = (lane) => baselines[lane] ?? top;

  for (const span of [{ from: 0, to: run.detailed.from }, { from: run.detailed.to, to: run.end }]) {
    if (span.from === span.to || !inSight(span)) continue;
    canvas.bar(span, { y: top, height: canvas.y - top, fill: canvas.missing });
    canvas.label('details left out', 'tick halo', [[canvas.x(span.from) + 4, top + 12]]);
  }
  run.lanes.forEach((lane, i) => {
    svg(canvas.back, 'line', { class: 'rule', x1: canvas.left, x2: canvas.right, y1: y(i), y2: y(i) });
    canvas.name(i, y(i) + 3, lane.speed ?? lane.role);
  });
  drawFaults(canvas, y);
  for (const flag of flags.flat()) drawFlag(canvas, flag, y(flag.lane) - 8);
  const faded = svg(canvas.marks, 'g', { opacity: clamp(40 / messages.length, 0.3, 0.8) }); // many hide the keys
  if (!crowded) messages.forEach((i) => drawMessage(canvas, i, y, i === view.line ? canvas.marks : faded));
  drawKeys(canvas, y);
  const marks = lines.filter((i) => shapes[run.lines[i].kind ?? '']);
  if (marks.length <= mostMessages) marks.forEach((i) => drawMark(canvas, i, y));
  const chosen = run.lines[view.line];
  if (chosen?.lane >= 0 && view.time === undefined) {
    svg(canvas.marks, 'circle', { class: 'cursor', cx: canvas.x(chosen.at), cy: y(chosen.lane), r: 9 });
  }
}

/** @type {(canvas: Canvas, y: LaneHeight) => void} */
function drawFaults(canvas, y) {
  for (const fault of view.run.faults.filter(inSight)) {
    const box = { y: y(fault.lane) - 20, height: 28 };
    canvas.bar(fault, { class: 'fault', ...box }, fault.text);
    canvas.bar({ from: fault.from, to: fault.from }, { class: 'onset', ...box }, fault.text);
  }
}

/**
 * Lays out the labels of a lane: the offset of its clock, and its faults. A label that finds no room is left out.
 * @param {Canvas} canvas
 * @param {number} lane
 */
function flagsOf(canvas, lane) {
  const { offset } = view.run.lanes[lane];
  const faults = view.run.faults.filter((fault) => fault.lane === lane && inSight(fault));
  const wanted = faults.map(({ text, from }) => ({ text, pole: from < view.from ? undefined : canvas.x(from) }));
  if (offset) wanted.push({ text: `its clock starts ${offset}`, pole: undefined });
  /** @type {Flag[]} */
  const flags = [];
  for (const { text, pole } of wanted.toReversed()) { // an earlier label goes on top, so that no pole crosses it
    const start = pole ?? canvas.left;
    const [before, after] = [start - canvas.left - 8, canvas.width - start - 8];
    const isAfter = after >= Math.min(textWidth(text), 130);
    const lines = wrap(text, isAfter ? after : before);
    const width = Math.max(...lines.map(textWidth));
    const left = isAfter ? start + 8 : start - 5 - width;
    const below = flags.filter((other) => other.left - 8 < left + width && left - 8 < other.left + other.width);
    const row = Math.max(0, ...below.map((other) => other.row + other.lines.length));
    if (row + lines.length <= mostRows) flags.push({ lane, pole, left, width, row, lines });
  }
  return flags;
}

/**
 * @param {Canvas} canvas
 * @param {Flag} flag
 * @param {number} bottom the baseline of row 0
 */
function drawFlag(canvas, { pole, left, width, row, lines }, bottom) {
  const top = bottom - rowHeight * (row + lines.length - 1);
  const endsAtPole = pole !== undefined && left < pole;
  lines.forEach((text, i) => {
    const x = endsAtPole ? left + width - textWidth(text) : left;
    canvas.plate(text, 'onset strong', [[x, top + rowHeight * i]]);
  });
  if (pole === undefined) return;
  svg(canvas.marks, 'rect', { class: 'onset', x: pole, y: top - 12, width: 2, height: bottom - top });
}

/** @type {(canvas: Canvas, y: LaneHeight) => void} */
function drawKeys(canvas, y) {
  const ofLock = view.run.keys.filter((k) => k.key === view.key); // none, if it is the name of a critical section
  for (const key of (ofLock.length ? ofLock : view.run.keys).filter(inSight)) {
    const holder = view.run.lanes[key.holder]?.name;
    const origin = key.promise ? `promised to ${holder ?? 'nobody'}` : `of ${holder ?? 'no lease'}: set`;
    const tip = `"${key.key}" ${origin} at ${seconds(key.from)} s, ${key.ends} at ${seconds(key.to)} s`;
    canvas.bar(key, { class: 'key', y: y(key.lane) - 3, height: 6, fill: colourOf(key.holder) }, tip);
    const x = canvas.x(key.to) - textWidth(key.ends) - 4;
    const remarkable = key.ends !== 'freed' && key.to < view.to;
    if (remarkable && x > canvas.x(key.from)) canvas.plate(key.ends, 'tick', [[x, y(key.lane) - 7]]);
  }
}

/** @type {(canvas: Canvas, index: number, y: LaneHeight, layer: SVGElement) => void} */
function drawMessage(canvas, index, y, layer) {
  const { lane, message, text } = view.run.lines[index];
  if (!message) return;
  const lost = message.arrives < 0;
  const [x1, y1] = [canvas.x(message.sent), y(lane)];
  const direction = Math.sign(message.to - lane);
  const x2 = lost ? x1 : canvas.x(message.arrives);
  const y2 = y(message.to) - direction * (lost ? 6 : 3);
  const group = svg(layer, 'g', { 'data-line': index });
  svg(group, 'title', {}, text);
  svg(group, 'line', { class: lost ? 'message lost' : 'message', x1, y1, x2, y2 });
  if (lost) {
    svg(group, 'path', { class: 'mark violation', d: `M${x2},${y2}${cross}` });
  } else {
    const transform = `translate(${x2} ${y2}) rotate(${Math.atan2(y2 - y1, x2 - x1) * 180 / Math.PI})`;
    svg(group, 'path', { class: 'arrival', d: 'M0 0l-5-2.5v5z', transform });
  }
}

/** @type {(canvas: Canvas, index: number, y: LaneHeight) => void} */
function drawMark(canvas, index, y) {
  const { at, lane, kind = '', text } = view.run.lines[index];
  const shape = shapes[kind];
  const mark = svg(canvas.marks, 'path', {
    class: `mark ${kind}`,
    d: `M${canvas.x(at)},${y(lane)}${shape}`,
    stroke: shape === cross ? 'var(--violated)' : colourOf(lane),
    fill: shape === down || kind === 'looked' ? 'var(--card)' : colourOf(lane),
    'data-line': index,
  });
  svg(mark, 'title', {}, text);
}
