/** @typedef {Record<string, string | number>} Attributes */

/**
 * Returns the element with an id, which must be of that type.
 * @template {Element} T
 * @param {string} id
 * @param {new () => T} type
 */
export function typed(id, type) {
  const element = document.getElementById(id);
  if (!(element instanceof type)) throw new Error(`#${id} is no ${type.name}`);
  return element;
}

/** @param {string} id */
export const byId = (id) => typed(id, HTMLElement);

/**
 * @template {Element} T
 * @param {Element} parent
 * @param {T} child
 * @param {Attributes} attributes
 * @param {string} text
 */
function attach(parent, child, attributes, text) {
  for (const [name, value] of Object.entries(attributes)) child.setAttribute(name, String(value));
  child.textContent = text;
  return parent.appendChild(child);
}

/**
 * Appends an HTML element.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Element} parent
 * @param {Tag} tag
 * @param {Attributes} attributes
 */
export function html(parent, tag, attributes = {}, text = '') {
  return attach(parent, document.createElement(tag), attributes, text);
}

/**
 * Appends an SVG element.
 * @template {keyof SVGElementTagNameMap} Tag
 * @param {Element} parent
 * @param {Tag} tag
 * @param {Attributes} attributes
 */
export function svg(parent, tag, attributes = {}, text = '') {
  return attach(parent, document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, text);
}

/**
 * Fills an element with a command, in such a way that a line breaks between its words and not after a "--".
 * @param {Element} code
 * @param {string} command
 */
export function writeCommand(code, command) {
  code.replaceChildren();
  for (const word of command.split(' ')) {
    if (code.hasChildNodes()) code.append(' ');
    html(code, 'span', word.startsWith('packed:') ? { class: 'packed' } : {}, word);
  }
}

/**
 * Calls redraw whenever the width of an element has changed.
 * @param {Element} element
 * @param {() => void} redraw
 */
export function onWidthChange(element, redraw) {
  let width = element.clientWidth;
  new ResizeObserver(() => {
    if (element.clientWidth === width) return;
    width = element.clientWidth;
    requestAnimationFrame(redraw);
  }).observe(element);
}

/**
 * Runs the action of a key, unless the key is meant for the browser or for a field.
 * @param {HTMLElement | SVGElement} element
 * @param {Record<string, () => void>} actions by the name of the key
 */
export function onKeys(element, actions) {
  element.onkeydown = (event) => {
    const typing = event.target instanceof Element && event.target.matches('input[type=search], select');
    if (typing || event.ctrlKey || event.metaKey || event.altKey || !actions[event.key]) return;
    event.preventDefault();
    actions[event.key]();
  };
}

/**
 * @param {string} name of the file
 * @param {string} text
 */
export function download(name, text) {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text]));
  link.download = name;
  link.click();
}
