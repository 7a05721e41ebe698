// The section of the chart with the leases of one key, and their violations.
import { duration, textWidth } from '../../../internal/web/files/plot.js';
import { colourOf } from './canvas.js';
import { inSight, seconds, view } from './view.js';

/** @import { Canvas } from './canvas.js' */
/** @import { Violation } from './view.js' */

export const violationsInSight = () => view.run.violations.filter((x) => {
  return inSight({ from: x.late?.from ?? x.from, to: x.to }) && (x.key === view.key || !x.key);
});

/** @param {Canvas} canvas */
export function drawLeases(canvas, title = 'Leases') {
  const { run } = view;
  const ofKey = run.leases.filter((l) => l.key === view.key);
  const leases = ofKey.filter((l) => inSight({ from: l.from, to: Math.max(l.to, l.exclusive) }));
  const holders = new Set(ofKey.map((l) => l.lane));
  const lanes = holders.size <= 6 ? holders : new Set(leases.map((l) => l.lane));
  const violations = violationsInSight().sort((a, b) => Math.abs(a.from - run.at) - Math.abs(b.from - run.at));
  if (!ofKey.length && !run.violations.length) return;
  canvas.heading(ofKey.length || title !== 'Leases' ? title : 'Violation', ofKey.length ? `on "${view.key}"` : '');

  for (const lane of [...lanes].sort((a, b) => a - b)) {
    const y = canvas.y + 4;
    canvas.name(lane, y + 13, 'holds the lock');
    for (const l of leases.filter((l) => l.lane === lane)) {
      const bar = { class: 'valid', y, height: 18, rx: 2, fill: colourOf(lane), 'data-lease': run.leases.indexOf(l) };
      canvas.bar(l, bar, `${run.lanes[lane].name} holds the lock from ${seconds(l.from)} s to ${seconds(l.to)} s`);
      if (l.inferred) continue;
      canvas.bar({ from: l.from, to: l.exclusive }, { class: 'exclusive', y: y + 20, height: 4 },
        `The servers keep rivals out until ${seconds(l.exclusive)} s`);
    }
    for (const x of violations.filter((x) => x.lane === lane)) drawViolation(canvas, x, y);
    canvas.y += 31;
  }
  const others = violations.filter((x) => !lanes.has(x.lane));
  for (const x of others) drawViolation(canvas, x, canvas.y + 4);
  canvas.y += others.length ? 30 : 4;
}

/**
 * @param {Canvas} canvas
 * @param {Violation} violation
 * @param {number} y
 */
function drawViolation(canvas, violation, y) {
  const { from, to, invariant, late } = violation;
  const line = view.run.lines.findIndex((l) => l.broken && l.at === from && l.text.includes(invariant));
  const bar = { class: 'violation', y, height: 18, fill: canvas.violated, 'data-line': line };
  if (inSight(violation)) canvas.bar(violation, bar, violation.text);
  let text = invariant.replaceAll('-', ' ');
  if (late) {
    canvas.bar(late, bar, violation.text);
    text += `: ${duration(late.to - late.from)} too late`;
  } else if (to > from && to <= Number.MAX_SAFE_INTEGER) {
    text += `: ${duration(to - from)}`;
  }
  const before = canvas.x(late?.from ?? from) - textWidth(text) - 9;
  const after = canvas.x(inSight(violation) || !late ? to : late.to) + 9;
  const trails = to === from && after + textWidth(text) <= canvas.width; // and leaves the end of the lease in sight
  const places = (trails ? [after, before] : [before, after]).filter((x) => x > canvas.left);
  canvas.plate(text, 'alarm strong', places.map((x) => [x, y + 13]));
}
