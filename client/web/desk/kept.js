// Keeps what was typed into a form with its entry in the browser's history, so that Back, a reload and a change of language
// find it again. Only what differs from a control's first value is kept. The number of a card stays in memory, until the next page.
import { plain } from '../typed.js';
import { me } from './api.js';

/** @typedef {HTMLInputElement} Control A select is used in the same way. */
/** @typedef {Record<string, {value: string, begun: string}>} Entries By the names of the controls. */

/** The form of an identity number, which a card reader may have typed into any field. */
const CARD = /\d{6}(19|20)?\d\d[01]\d[0-3]\d{4}/;

/** @type {WeakMap<Control, string>} The value that each control had before the user touched it. */
const begun = new WeakMap();
/** @type {Map<string, Entries>} The forms of this page, with the numbers of cards. */
const inMemory = new Map();

addEventListener('hashchange', event => {
  inMemory.clear();
  // The page itself sends this to begin anew at the same address.
  if (!event.isTrusted) history.replaceState(null, '');
});

/** @param {Element} form */
export const controls = form => /** @type {Control[]} */ ([...form.querySelectorAll('input, select')]);
/** @param {Control} control */
const isBox = control => control.type === 'radio' || control.type === 'checkbox';
/** @param {Control} control */
const nameOf = control => (isBox(control) ? `${control.name} ${control.value}` : control.name);
/** @param {Control} control */
const valueOf = control => (isBox(control) ? String(control.checked) : control.value);

/** @param {Control} control */
export const begunOf = control => begun.get(control) || '';

/** @type {(control: Control, text: string) => void} Gives a control a value that does not count as typed. */
export function beginWith(control, text) {
  control.value = text;
  begun.set(control, text);
}

/** @returns {Record<string, Entries>} After a change of shift, the forms of the last person are not filled in again. */
const inHistory = () => (history.state?.login === me.login ? history.state.forms : {});

/** @type {(key: string, all: Entries, lasting: Entries) => void} */
function store(key, all, lasting) {
  inMemory.set(key, all);
  const state = { login: me.login, forms: { ...inHistory(), [key]: lasting } };
  // Browsers limit the rate of these calls.
  if (JSON.stringify(state) !== JSON.stringify(history.state)) history.replaceState(state, '');
}

/** @param {string} key Forgets what was typed into a form. */
export const forget = key => store(key, {}, {});

/** @type {(form: Element, key: string) => void} Fills in what was typed earlier, and keeps what is typed from now on. */
export function keepTyped(form, key) {
  const earlier = inMemory.get(key) || inHistory()[key] || {};
  controls(form).forEach(control => begun.set(control, valueOf(control)));
  for (const control of controls(form)) {
    const entry = earlier[nameOf(control)];
    if (!entry) continue;
    begun.set(control, entry.begun);
    Object.assign(control, isBox(control) ? { checked: entry.value === 'true' } : { value: entry.value });
  }
  form.addEventListener('input', () => {
    /** @param {Control[]} some */
    const entries = some =>
      Object.fromEntries(some.map(control => [nameOf(control), { value: valueOf(control), begun: begunOf(control) }]));
    const touched = controls(form).filter(control => valueOf(control) !== begunOf(control));
    const lasting = touched.filter(one => !one.matches('.card') && !CARD.test(plain(one.value).replace(/[ -]/g, '')));
    store(key, entries(touched), entries(lasting));
  });
}
