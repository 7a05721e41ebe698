// The page of a sweep. Two axes span a plot, a third has a plot for each value, and further ones have a menu.
import { byId, html, onKeys, onWidthChange, svg } from '../../../report/web/files/dom.js';
import { clamp, savePlot } from '../../../report/web/files/plot.js';
import { drawCost, metrics, spreadOf } from './costs.js';
import { drawFigure, metricsOf } from './figures.js';
import { drawSafety } from './safety.js';

/** @import { Metric } from './costs.js' */
/** @import { Axis, Cell, Slice, Sweep } from './slice.js' */

/** @type {Sweep} */
const sweep = JSON.parse(byId('data').textContent);
const named = (sweep.axes ?? []).map((axis) => (axis.name === 'factor' ? { ...axis, marked: sweep.answers } : axis));

/** @type {{id: string, label: string, draw: (plot: SVGSVGElement, slice: Slice) => void}[]} */
const maps = sweep.maps.flatMap((figure) => {
  if (figure === 'violations') return [{ id: 'safety', label: 'Violations in each cell', draw: drawSafety }];
  return metricsOf(figure).map((metric, i) => ({
    id: `${figure}-${i + 1}`,
    label: metric.name,
    draw: (plot, slice) => drawFigure(plot, slice, metric, sweep.cells),
  }));
});

sweep.counts?.forEach((name, i) => {
  /** @type {Metric} */
  const metric = {
    name,
    figure: 'count',
    of: (cell) => cell.means?.[i] ?? NaN,
    shade: (cell) => cell.shades?.[i] ?? 0,
    format: String,
  };
  maps.push({ id: `count-${i + 1}`, label: name, draw: (plot, slice) => drawFigure(plot, slice, metric, sweep.cells) });
});

/** @type {Axis[]} */
const axes = [...named];
while (axes.length < 3) axes.push({ name: '', values: [{ text: '', number: 0 }] });

/** The indices of the axes by their role: across, up, panels, and those with a menu. */
const roles = axes.map((_, i) => i);
const strides = axes.map((_, i) => axes.slice(0, i).reduce((size, axis) => size * axis.values.length, 1));

/** @param {number[]} place an index into each axis */
const cellAt = (place) => sweep.cells[place.reduce((sum, index, i) => sum + index * strides[i], 0)];

/** @param {number} n the index of a cell */
const placeOf = (n) => axes.map((axis, i) => Math.floor(n / strides[i]) % axis.values.length);

let chosen = placeOf(firstChoice());

/** Prefers a violation that the formula does not predict, and then one at the boundary. */
function firstChoice() {
  const { cells } = sweep;
  const violated = [...cells.keys()].filter((n) => cells[n].status === 'violated');
  const atBoundary = violated.filter((n) => cells[n + 1]?.status === 'held');
  const unpredicted = violated.find((n) => cells[n].formula?.safe);
  return unpredicted ?? atBoundary[Math.floor(atBoundary.length / 2)] ?? violated[0] ?? 0;
}

/**
 * @param {number[]} place
 * @param {number[]} which axes to name
 */
function nameOf(place, which) {
  return which.filter((i) => named[i]).map((i) => `${axes[i].name} ${axes[i].values[place[i]].text}`).join(', ');
}

/**
 * @param {number[]} place
 * @returns {Slice}
 */
function sliceThrough(place) {
  const [across, up, ...others] = roles;
  const [x, y] = [axes[across], axes[up]];
  return {
    name: nameOf(place, others),
    x,
    y,
    rows: y.values.map((_, row) => x.values.map((_, column) => cellAt(place.with(across, column).with(up, row)))),
    chosen: cellAt(chosen),
    choose(cell) {
      chosen = placeOf(sweep.cells.indexOf(cell));
      draw();
    },
  };
}

/**
 * @param {HTMLElement} parent
 * @param {string} id
 * @param {string} label
 */
function addPlot(parent, id, label) {
  const figure = html(parent, 'figure');
  const plot = svg(figure, 'svg', { id, role: 'img', 'aria-label': `${label}. The table below has its figures.` });
  html(figure, 'button', {}, 'Save SVG').onclick = () => savePlot(plot, id);
  return plot;
}

function addPanels() {
  byId('panels').replaceChildren();
  maps.forEach((map) => axes[roles[2]].values.forEach((_, panel) => {
    const plot = addPlot(byId('panels'), `${map.id}-${panel + 1}`, map.label);
    plot.tabIndex = 0;
    /** @type {(axis: number, by: number) => () => void} */
    const move = (axis, by) => () => {
      chosen[roles[2]] = panel;
      chosen[axis] = clamp(chosen[axis] + by, 0, axes[axis].values.length - 1);
      draw();
    };
    const [x, y] = roles;
    onKeys(plot, { ArrowLeft: move(x, -1), ArrowRight: move(x, 1), ArrowDown: move(y, -1), ArrowUp: move(y, 1) });
  }));
}

function addMenus() {
  byId('axes').replaceChildren();
  if (named.length < 2) return;
  roles.slice(0, named.length).forEach((axis, role) => {
    const roleName = ['Across', 'Up', 'Panels'][role];
    const label = html(byId('axes'), 'label', {}, `${roleName ?? axes[axis].name} `);
    const menu = html(label, 'select', { id: `role-${role}` });
    const options = roleName ? named.map((a) => a.name) : axes[axis].values.map((v) => v.text);
    for (const text of options) html(menu, 'option', {}, text);
    menu.selectedIndex = roleName ? axis : chosen[axis];
    menu.onchange = () => {
      if (roleName) {
        roles[roles.indexOf(menu.selectedIndex)] = axis;
        roles[role] = menu.selectedIndex;
        addMenus();
        addPanels();
        byId(menu.id).focus();
      } else {
        chosen[axis] = menu.selectedIndex;
      }
      draw();
    };
  });
}

/** @param {Cell} cell */
function showCell(cell) {
  const box = byId('cell');
  box.replaceChildren();
  const heading = html(box, 'h2');
  html(heading, 'b', { class: `badge ${cell.caveat ? 'with-caveat' : cell.status}` }, cell.result);
  heading.append(' ', nameOf(chosen, roles));
  if (cell.reason) {
    const rest = cell.far_from_deadline ? ' Its other figures are valid.' : '';
    html(box, 'p', { class: 'notice' }, `The runs did not test the safety of this cell: ${cell.reason}.${rest}`);
  }
  if (cell.caveat) html(box, 'p', { class: 'notice' }, cell.caveat);
  const list = html(box, 'dl');
  sweep.columns.forEach((name, i) => {
    html(list, 'dt', {}, name);
    html(list, 'dd', {}, cell.figures[i]);
  });
  if (cell.example) html(box, 'p', { class: 'hint' }, cell.example);
  if (cell.replay) {
    const command = html(box, 'p', { class: 'command' });
    html(command, 'code', {}, cell.replay).after(' ');
    html(command, 'button', { class: 'copy' }, 'Copy');
  }
}

/**
 * Plots the figures that vary in a slice, and lists the others.
 * @param {Slice} slice
 */
function drawCosts(slice) {
  const others = slice.rows.length > 1 ? `; grey: other values of ${slice.y.name}` : '';
  const figures = metrics.map((metric, i) => ({ metric, id: `cost-${i + 1}`, ...spreadOf(slice, metric) }));
  const varying = figures.filter((f) => f.measured && !f.flat);
  byId('cost-card').hidden = !figures.some((f) => f.measured);
  const { scrollX, scrollY } = window;
  byId('costs').replaceChildren();
  const plots = varying.map((f) => addPlot(byId('costs'), f.id, f.metric.name));
  plots.forEach((plot, i) => drawCost(plot, slice, varying[i].metric, nameOf(chosen, roles.slice(1)) + others));
  const level = figures.filter((f) => f.measured && f.flat).map(({ metric, least, most }) => {
    return `${metric.name}: ${[...new Set([least, most].map(metric.format))].join(' to ')}.`;
  });
  byId('flat').textContent = level.length ? `About the same in all these cells. ${level.join(' ')}` : '';
  byId('cost-legend').hidden = varying.length === 0;
  scrollTo(scrollX, scrollY); // the page was shorter for a moment
}

function draw() {
  const panels = axes[roles[2]].values.length;
  byId('panels').querySelectorAll('svg').forEach((plot, n) => {
    maps[Math.floor(n / panels)].draw(plot, sliceThrough(chosen.with(roles[2], n % panels)));
  });
  const hasLine = byId('panels').querySelector('path.formula:not([d=""])') !== null;
  document.getElementById('about-line')?.toggleAttribute('hidden', !hasLine);
  const slice = sliceThrough(chosen);
  if (named.length > 0) drawCosts(slice);
  showCell(slice.chosen);
}

addMenus();
addPanels();
onWidthChange(byId('panels'), draw);
draw();
