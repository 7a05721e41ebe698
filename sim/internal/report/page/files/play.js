// The controls change a scenario. The simulator runs it, and returns the page of that run.
import { byId, html, typed } from '../../web/files/dom.js';
import { presets, sliders } from './controls.js';
import { positionText, statePanel } from './state.js';
import { load } from './view.js';

/** @import { Scenario, Slider } from './controls.js' */
/** @typedef {{text: string, error: string}} Answer see package playground */
/** @typedef {(call: string, argument: string) => Answer | Promise<Answer>} Simulator */
/** @typedef {{importObject: WebAssembly.Imports, run: (program: WebAssembly.Instance) => void}} GoRuntime */

/**
 * A folder from "replay play --out" has the simulator as WebAssembly. "replay play" runs it itself, and
 * serves no Go runtime.
 * @returns {Promise<Simulator>}
 */
async function connect() {
  /** @type {(new () => GoRuntime) | undefined} */
  const Runtime = Reflect.get(globalThis, 'Go');
  if (!Runtime) return async (call, body) => (await fetch(`call/${call}`, { method: 'POST', body })).json();
  const go = new Runtime();
  const program = await (await fetch('play.wasm')).arrayBuffer();
  go.run((await WebAssembly.instantiate(program, go.importObject)).instance);
  return Reflect.get(globalThis, 'driftlock');
}

const simulator = connect();

/** @type {(call: 'run' | 'status' | 'at' | 'scenario', argument: string) => Promise<string>} */
async function ask(call, argument) {
  const answer = await simulator.then((simulate) => simulate(call, argument)).catch((cause) => {
    throw new Error(`The simulator does not answer (${cause}). Start "replay play", or serve this folder over HTTP.`);
  });
  if (answer.error) throw new Error(answer.error);
  return answer.text;
}

/** @param {unknown} error */
function showProblem(error) {
  byId('problem').textContent = `${error} Below is the last run that worked.`;
  byId('problem').hidden = false;
}

/** @returns {Scenario} */
const shownScenario = () => JSON.parse(byId('scenario').textContent);

statePanel.find = (position) => {
  const argument = `${positionText(position)} ${byId('scenario').textContent}`;
  return ask('at', argument).catch(() => undefined); // the panel then offers the command
};

/** The preset or the linked scenario. The controls never change it, so moving one back restores its run. */
let original = shownScenario();
const firstScenario = JSON.stringify(original);
let wanted = ''; // the text of the scenario that is to be shown
let isWantedOriginal = true; // it is a preset or a link, and not the result of a control
/** @type {Element | null} */
let wantedPreset = null; // the button of the preset that was last asked for
/** @type {Element | null} */
let originalPreset = null; // the button of the original, once that has run
let running = false;
let resting = 0;

/**
 * Shows the run of a scenario. Of those that come in the meantime, only the last one runs.
 * @param {string} text
 * @param {boolean} isOriginal
 */
async function show(text, isOriginal) {
  [wanted, isWantedOriginal] = [text, isOriginal];
  if (running) return;
  running = true;
  clearTimeout(resting);
  byId('result').ariaBusy = 'true';
  try {
    const page = new DOMParser().parseFromString(await ask('run', text), 'text/html');
    for (const id of ['headline', 'reasons', 'about', 'scenario', 'hash', 'data']) {
      byId(id).replaceChildren(...page.getElementById(id)?.childNodes ?? []);
    }
    byId('problem').hidden = byId('saved').hidden = true;
    if (isOriginal) [original, originalPreset] = [shownScenario(), wantedPreset];
    load(!isOriginal);
    updateOutcomes();
    resting = setTimeout(() => rest(text).catch(showProblem), 250);
  } catch (error) {
    showProblem(error);
  }
  running = false;
  if (wanted !== text || isWantedOriginal !== isOriginal) {
    await show(wanted, isWantedOriginal);
    return;
  }
  showControls(shownScenario());
  markPreset(JSON.stringify(shownScenario()) === JSON.stringify(original) ? originalPreset : null);
  byId('controls').inert = false;
  byId('result').ariaBusy = 'false';
}

/**
 * Does what can wait until no control moves: keeps the scenario in the address, and tries other factors.
 * @param {string} text
 */
async function rest(text) {
  history.replaceState(null, '', `#${encodeURIComponent(text)}`);
  const other = shownScenario();
  for (let n = nextFactor(); n !== undefined; n = nextFactor()) {
    sliders.factor.write(other, n);
    const status = await ask('status', JSON.stringify(other));
    if (wanted !== text) return;
    outcomes.set(n, status);
  }
  drawOutcomes();
}

/**
 * The status of the shown scenario with each factor that has run, by the position of the slider.
 * @type {Map<number, string>}
 */
const outcomes = new Map();
let outcomesFor = ''; // the scenario that they belong to, without its factor

const triedFactors = () => [...outcomes.keys()].sort((a, b) => a - b);

/**
 * Returns a position of the slider that has yet to run, if there is any. That is each tenth position, and then a
 * bisection of each interval in which the status changes.
 */
function nextFactor() {
  const max = maxOf(sliders.factor);
  const tenths = Array.from({ length: Math.ceil(max / 10) }, (_, i) => 10 * i);
  const tried = triedFactors();
  const i = tried.findIndex((n, i) => tried[i + 1] > n + 1 && outcomes.get(n) !== outcomes.get(tried[i + 1]));
  const middle = i < 0 ? undefined : Math.floor((tried[i] + tried[i + 1]) / 2);
  return [...tenths, max].find((n) => !outcomes.has(n)) ?? middle;
}

/** Adds the run that is shown to the outcomes. If more than its factor has changed, the strip is empty for now. */
function updateOutcomes() {
  const sc = shownScenario();
  const others = { ...sc, name: undefined, about: undefined, expect: undefined, lock: { ...sc.lock, factor: '' } };
  const subject = JSON.stringify([others, maxOf(sliders.factor)]);
  if (subject !== outcomesFor) outcomes.clear();
  outcomesFor = subject;
  const status = byId('headline').querySelector('.badge')?.classList[1] ?? '';
  // A linked scenario may hold with 0.0204, which says nothing about the position 0.020.
  const position = sliders.factor.read(sc);
  const isOnPosition = Math.abs(position - Math.round(position)) < 1e-9;
  if (isOnPosition) outcomes.set(Math.round(position), status);
  drawOutcomes();
}

/** Draws the strip below the slider of the factor, once all its runs are done. */
function drawOutcomes() {
  const tried = nextFactor() === undefined ? triedFactors() : [];
  byId('outcomes').replaceChildren();
  const starts = tried.filter((n, i) => outcomes.get(n) !== outcomes.get(tried[i - 1]));
  starts.forEach((n, i) => {
    const positions = (starts[i + 1] ?? maxOf(sliders.factor) + 1) - n;
    html(byId('outcomes'), 'i', { class: outcomes.get(n) ?? '', style: `flex-grow: ${positions}` });
  });
  byId('no-grant').hidden = !byId('outcomes').querySelector('.inconclusive');
}

/**
 * Returns where a slider stands for the original scenario.
 * @param {Slider} slider
 */
const startOf = (slider) => Math.max(Math.round(slider.read(original)), slider.min ?? 0);

/** @param {Slider} slider */
const maxOf = (slider) => Math.max(slider.max(original), startOf(slider));

/** @param {Scenario} sc */
const isFenced = (sc) => sc.resources?.every((r) => r.fenced) ?? false;

/** Returns the original scenario, changed by each control that is not where it started. */
function editedScenario() {
  const sc = structuredClone(original);
  for (const [id, slider] of Object.entries(sliders)) {
    const n = typed(id, HTMLInputElement).valueAsNumber;
    if (n !== startOf(slider)) slider.write(sc, n);
  }
  const { checked } = typed('fence', HTMLInputElement);
  if (checked !== isFenced(original)) {
    sc.lock.fencing = checked;
    for (const resource of sc.resources ?? []) resource.fenced = checked;
  }
  if (JSON.stringify(sc) === JSON.stringify(original)) return original;
  const name = (original.name ?? 'scenario').replace(/(-edited)?$/, '-edited');
  return { ...sc, name, about: undefined, expect: undefined }; // these describe the original
}

/** @param {Scenario} scenario */
function showControls(scenario) {
  for (const [id, slider] of Object.entries(sliders)) {
    const input = typed(id, HTMLInputElement);
    input.max = String(maxOf(slider));
    input.valueAsNumber = Math.round(slider.read(scenario));
    input.ariaValueText = byId(`${id}-value`).textContent = slider.format(slider.read(scenario));
  }
  const fence = typed('fence', HTMLInputElement);
  fence.checked = isFenced(scenario);
  fence.disabled = !scenario.resources;
  byId('fence-about').hidden = fence.disabled;
  byId('no-fence').hidden = !fence.disabled;
  byId('preset-about').textContent = scenario.about ?? '';
}

/** @param {Element | null} chosen */
function markPreset(chosen) {
  for (const button of byId('presets').children) button.ariaPressed = String(button === chosen);
}

function addControls() {
  const form = byId('controls');
  for (const [id, slider] of Object.entries(sliders)) {
    const control = html(form, 'div', { class: 'control' });
    html(control, 'label', { for: id }, slider.label);
    html(control, 'output', { id: `${id}-value`, 'aria-hidden': 'true' });
    html(control, 'input', { id, type: 'range', min: slider.min ?? 0 });
    if (id === 'factor') {
      html(control, 'p', { id: 'outcomes' });
      html(control, 'p', { class: 'hint' }, 'Red: factors with which this run fails.');
      html(control, 'p', { id: 'no-grant', class: 'hint reason', hidden: '' }, 'Hatched: no lock is granted.');
    }
  }
  const label = html(form, 'label', { class: 'control' }, 'Fencing tokens');
  html(label, 'input', { id: 'fence', type: 'checkbox' });
  html(label, 'p', { id: 'fence-about', class: 'hint' }, 'The database refuses an older token.');
  html(label, 'p', { id: 'no-fence', class: 'hint reason' }, 'There is no database.');
  html(form, 'p', { id: 'preset-about', class: 'hint notice' });
  form.oninput = () => {
    const scenario = editedScenario();
    markPreset(scenario === original ? originalPreset : null);
    showControls(scenario);
    show(JSON.stringify(scenario), false);
  };
}

/**
 * @param {typeof presets[number]} preset
 * @param {Element} button
 */
async function showPreset({ name, variant }, button) {
  /** @type {Scenario} */
  const scenario = JSON.parse(await ask('scenario', name));
  if (variant) {
    for (const [id, n] of Object.entries(variant.set)) sliders[id].write(scenario, n);
    Object.assign(scenario, { name: variant.name, about: variant.about, expect: undefined });
  }
  wantedPreset = button;
  await show(JSON.stringify(scenario), true);
}

function showAddress() {
  const linked = new URLSearchParams(`text=${location.hash.slice(1)}`).get('text'); // it never throws
  wantedPreset = linked ? null : byId('presets').firstElementChild;
  show(linked || firstScenario, true);
}

for (const preset of presets) {
  const button = html(byId('presets'), 'button', {}, preset.label);
  button.onclick = () => showPreset(preset, button).catch(showProblem);
}
addControls();
showControls(original);
load();
showAddress();
addEventListener('hashchange', showAddress);
