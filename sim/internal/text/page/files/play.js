// The controls change a scenario. The simulator runs it, and returns the page of that run.
import { byId, html, typed } from '../../web/files/dom.js';
import { presets, sliders } from './controls.js';
import { load } from './view.js';

/** @import { Scenario } from './controls.js' */
/** @typedef {{text: string, error: string}} Answer see package play */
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

/** @type {(call: 'run' | 'holds' | 'scenario', argument: string) => Promise<string>} */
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

let scenario = shownScenario();
let wanted = ''; // the text of the scenario that is to be shown
let running = false;
let resting = 0;

/** Shows the run of a scenario. Of those that come in the meantime, only the last one runs. */
async function show(text = JSON.stringify(scenario)) {
  wanted = text;
  if (running) return;
  running = true;
  clearTimeout(resting);
  byId('result').ariaBusy = 'true';
  try {
    const page = new DOMParser().parseFromString(await ask('run', text), 'text/html');
    for (const id of ['headline', 'reasons', 'about', 'scenario', 'hash', 'data']) {
      byId(id).replaceChildren(...page.getElementById(id)?.childNodes ?? []);
    }
    byId('problem').hidden = true;
    load();
    resting = setTimeout(() => rest(text).catch(showProblem), 250);
  } catch (error) {
    showProblem(error);
  }
  running = false;
  if (wanted !== text) {
    await show(wanted);
    return;
  }
  scenario = shownScenario();
  showControls();
  byId('controls').inert = false;
  byId('result').ariaBusy = 'false';
}

/**
 * Does what can wait until no control moves: keeps the scenario in the address, and tries other factors.
 * @param {string} text
 */
async function rest(text) {
  history.replaceState(null, '', `#${encodeURIComponent(text)}`);
  const outcomes = [];
  const other = shownScenario();
  for (let n = 0; n <= sliders.factor.max(other); n += 10) {
    sliders.factor.write(other, n);
    outcomes.push(await ask('holds', JSON.stringify(other)));
    if (wanted !== text) return;
  }
  byId('outcomes').replaceChildren();
  for (const holds of outcomes) html(byId('outcomes'), 'i', { class: holds === 'true' ? 'held' : 'violated' });
}

function showControls() {
  for (const [id, slider] of Object.entries(sliders)) {
    const input = typed(id, HTMLInputElement);
    input.max = String(slider.max(scenario));
    input.valueAsNumber = slider.read(scenario);
    input.ariaValueText = byId(`${id}-value`).textContent = slider.format(slider.read(scenario));
  }
  const fence = typed('fence', HTMLInputElement);
  fence.checked = scenario.resources?.every((r) => r.fenced) ?? false;
  fence.disabled = !scenario.resources;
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
    const input = html(control, 'input', { id, type: 'range', min: slider.min ?? 0 });
    input.oninput = () => slider.write(scenario, input.valueAsNumber);
    if (id === 'factor') {
      html(control, 'p', { id: 'outcomes' });
      html(control, 'p', { class: 'hint' }, 'Red: factors with which this run fails.');
    }
  }
  const label = html(form, 'label', { class: 'control' }, 'Fencing tokens');
  const fence = html(label, 'input', { id: 'fence', type: 'checkbox' });
  html(label, 'p', { class: 'hint' }, 'The database refuses an older token.');
  fence.oninput = () => {
    scenario.lock.fencing = fence.checked;
    for (const resource of scenario.resources ?? []) resource.fenced = fence.checked;
  };
  html(form, 'p', { id: 'preset-about', class: 'hint notice' });
  form.oninput = () => {
    delete scenario.expect; // these describe the scenario as it was
    delete scenario.about;
    markPreset(null);
    showControls();
    show();
  };
}

/** @param {typeof presets[number]} preset */
async function showPreset({ name, set, about }) {
  scenario = JSON.parse(await ask('scenario', name));
  for (const [id, n] of Object.entries(set ?? {})) sliders[id].write(scenario, n);
  if (set) scenario = { ...scenario, about, expect: undefined };
  await show();
}

function showAddress() {
  const linked = new URLSearchParams(`text=${location.hash.slice(1)}`).get('text'); // it never throws
  markPreset(linked ? null : byId('presets').firstElementChild);
  show(linked || undefined);
}

for (const preset of presets) {
  const button = html(byId('presets'), 'button', {}, preset.label);
  button.onclick = () => {
    markPreset(button);
    showPreset(preset).catch(showProblem);
  };
}
addControls();
showControls();
load();
showAddress();
addEventListener('hashchange', showAddress);
