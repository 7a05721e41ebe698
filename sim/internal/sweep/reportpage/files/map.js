// What all maps of a slice share: the axes, a rectangle for each cell, and the legend.
import { svg } from '../../../report/web/files/dom.js';
import { clamp, fit, textWidth } from '../../../report/web/files/plot.js';
import { labelColumns } from './slice.js';

/** @import { Cell, Slice } from './slice.js' */
/** @typedef {{x: (column: number) => number, y: (row: number) => number}} Centres of the cells, in pixels */

/**
 * @typedef {object} Look how a map shows a cell
 * @property {string} kind its entry in the legend
 * @property {string} fill
 * @property {number} [opacity] of the fill, if that varies within the kind
 * @property {string} label
 * @property {string} brief replaces a label that does not fit
 * @property {boolean} [faint] the label needs no attention
 * @property {string} title
 */

/**
 * Draws a map without its legend. Returns the places of its cells, their looks, their area, and the lower edge.
 * @param {SVGSVGElement} plot
 * @param {Slice} slice
 * @param {string} title
 * @param {(cell: Cell) => Look} lookOf
 */
export function drawMap(plot, slice, title, lookOf) {
  const width = plot.clientWidth;
  const labels = slice.y.values.map((v) => fit(v.text, width / 4));
  const left = slice.y.name ? Math.max(...labels.map(textWidth)) + 26 : 2;
  const rowHeight = clamp(Math.min(400, width * 0.7) / labels.length, 8, 56);
  const box = { x: left, y: slice.name ? 40 : 28, width: width - left - 6, height: rowHeight * labels.length };
  const bottom = box.y + box.height;
  /** @type {Centres} */
  const at = {
    x: (column) => left + (column + 0.5) * box.width / slice.x.values.length,
    y: (row) => bottom - (row + 0.5) * rowHeight,
  };

  svg(plot, 'text', { class: 'strong title', y: 15 }, title);
  svg(plot, 'text', { y: 32 }, fit(slice.name, width));
  const below = labelColumns(plot, slice.x, at.x, bottom);
  labels.forEach((label, row) => {
    if (row % Math.ceil(14 / rowHeight) > 0) return;
    svg(plot, 'text', { class: 'tick end', x: left - 6, y: at.y(row) + 4 }, label);
  });
  const transform = `translate(11 ${bottom - box.height / 2}) rotate(-90)`;
  svg(plot, 'text', { class: 'middle', transform }, slice.y.name);
  return { at, looks: drawCells(plot, slice, at, lookOf), box, below };
}

/**
 * @param {SVGElement} plot
 * @param {Slice} slice
 * @param {Centres} at
 * @param {(cell: Cell) => Look} lookOf
 * @returns {Look[]}
 */
function drawCells(plot, slice, at, lookOf) {
  const [width, height] = [at.x(1) - at.x(0), at.y(0) - at.y(1)];
  return slice.rows.flatMap((cells, row) => cells.map((cell, column) => {
    const [x, y] = [at.x(column - 0.5), at.y(row + 0.5)];
    const look = lookOf(cell);
    const paint = { fill: look.fill, 'fill-opacity': look.opacity ?? 1 };
    const rect = svg(plot, 'rect', { class: `cell ${cell.status}`, x, y, width, height, ...paint });
    rect.onclick = () => slice.choose(cell);
    svg(rect, 'title', {}, look.title);
    if (Math.min(width, height) >= 12) {
      const label = textWidth(look.label) + 6 > width ? look.brief : look.label;
      svg(plot, 'text', { class: look.faint ? 'tick middle' : 'middle', x: at.x(column), y: at.y(row) + 4 }, label);
    }
    if (cell === slice.chosen) {
      svg(plot, 'rect', { class: 'cursor', x: x + 3, y: y + 3, width: Math.max(width - 6, 1), height: height - 6 });
    }
    return look;
  }));
}

/**
 * Draws the legend into the plot, so that a saved file has it. Returns its lower edge.
 * @param {SVGSVGElement} plot
 * @param {number} y
 * @param {Look[]} looks of the cells
 * @param {Record<string, string>} lines labels by class; empty if there is no such line
 */
export function drawLegend(plot, y, looks, lines) {
  const width = plot.clientWidth;
  let x = 0;
  /** @param {string} label */
  const entry = (label) => {
    const size = textWidth(label) + 32;
    if (x + size > width) [x, y] = [0, y + 18];
    const group = svg(plot, 'g', { transform: `translate(${x} ${y})` });
    svg(group, 'text', { class: 'tick', x: 24, y: 4 }, label);
    x += size;
    return group;
  };
  for (const [kind, { fill, opacity }] of new Map(looks.map((look) => [look.kind, look]))) {
    svg(entry(kind), 'rect', { y: -6, width: 18, height: 12, fill, opacity: opacity === undefined ? 1 : 0.5 });
  }
  for (const [kind, label] of Object.entries(lines)) {
    if (label) svg(entry(label), 'line', { class: kind, x2: 18 });
  }
  return y + 10;
}
