// A form: it keeps what was typed, reads its fields, and shows each error beside its field.
import { h } from '../dom.js';
import { Problem } from '../server.js';
import { t } from '../words.js';
import { Mistake } from './fields.js';
import { controls, keepTyped } from './kept.js';
import { troubleWords } from './refusals.js';

/** @typedef {import('./fields.js').Field} Field */
/** @typedef {{[name: string]: any}} Values */

/** @param {Element} part Takes away the errors in a form or in one of its fields. */
function clearMistakes(part) {
  part.querySelectorAll('.error').forEach(error => error.replaceChildren());
  controls(part).forEach(control => control.removeAttribute('aria-invalid'));
}

/** @type {(form: Element, mistakes: Mistake[]) => void} Shows each beside its field. The first one gets the focus. */
function showMistakes(form, mistakes) {
  const shown = [...form.querySelectorAll('[data-field]')].filter(field => !field.closest('[hidden]'));
  for (const { field: name, message, link } of [...mistakes].reverse()) {
    const field = shown.find(one => one.getAttribute('data-field') === name);
    const error = /** @type {HTMLElement} */ (field ? field.querySelector('.error') : form.querySelector('.error.general'));
    error.replaceChildren(message, ...link ? [' ', link] : []);
    const own = field ? controls(field) : [];
    own.forEach(control => control.setAttribute('aria-invalid', 'true'));
    (own.find(control => control.checked) || own[0] || error).focus({ preventScroll: true });
    // The focus alone would show the control, but neither the words below it nor the fields that belong to it.
    (error.closest('.group') || field || error).scrollIntoView({ block: 'nearest' });
  }
}

/** @param {unknown} failure Returns it as a mistake. A fault of the program is thrown on. */
export function mistakeOf(failure) {
  if (failure instanceof Mistake) return failure;
  if (!(failure instanceof Problem)) throw failure;
  const { field = '', item } = failure.error;
  return new Mistake(field, troubleWords(failure), item && h('a', { href: `#/item/${item}` }, t('form.other')));
}

/** @param {Field[]} fields Reads those that are in view. */
async function readAll(fields) {
  /** @type {Values} */
  const values = {};
  const mistakes = [];
  for (const field of fields.filter(one => !one.element.closest('[hidden]'))) {
    try {
      values[field.name] = await field.read();
    } catch (failure) {
      mistakes.push(mistakeOf(failure));
    }
  }
  return { values, mistakes };
}

/**
 * @typedef {Object} Form
 * @property {string} key Names the form on its page.
 * @property {Array<Field|Element|false>} fields An element stands between the fields as it is.
 * @property {any} end The buttons, and whatever else follows the fields.
 * @property {(values: Values, isCurrent: () => boolean) => unknown} submit May fail with a `Mistake` or a `Problem`.
 *   `isCurrent` is false once a field has changed, or the form has left the page.
 * @property {(form: HTMLFormElement) => void} [changed] Called at first and after each change, to show or hide fields.
 */

/**
 * @param {Form} form
 * @returns {HTMLFormElement & {send: () => Promise<void>}} `send` submits it before it is on the page.
 */
export function plainForm({ key, fields, end, submit, changed }) {
  const parts = /** @type {Array<Field|Element>} */ (fields.filter(Boolean));
  const own = /** @type {Field[]} */ (parts.filter(part => !(part instanceof Element)));
  // With POST, not even a failing script could put a card's number into an address.
  const form = h('form.fields', { method: 'post', novalidate: true, autocomplete: 'off' },
    parts.map(part => part instanceof Element ? part : part.element), h('p.error.general', { tabindex: -1, role: 'alert' }), end);
  let edition = 0, asked = -1;
  const arrange = () => {
    own.forEach(field => field.arrange?.());
    changed?.(form);
  };
  keepTyped(form, key);
  arrange();
  form.addEventListener('input', (/** @type {Event} */ event) => {
    edition++;
    clearMistakes(/** @type {Element} */ (event.target).closest('[data-field]') || form);
    form.querySelector('.error.general')?.replaceChildren();
    arrange();
  });
  async function send() {
    if (asked === edition) return;
    const mine = asked = edition, wasShown = form.isConnected, isCurrent = () => mine === edition && (form.isConnected || !wasShown);
    clearMistakes(form);
    form.setAttribute('aria-busy', 'true');
    try {
      const { values, mistakes } = await readAll(own);
      if (!isCurrent()) return;
      if (mistakes.length) showMistakes(form, mistakes);
      else await submit(values, isCurrent);
    } catch (failure) {
      const mistake = mistakeOf(failure);
      if (isCurrent()) showMistakes(form, [mistake]);
    } finally {
      if (asked === mine) asked = -1;
      form.setAttribute('aria-busy', String(asked >= 0));
    }
  }
  form.addEventListener('submit', (/** @type {Event} */ event) => {
    event.preventDefault();
    send();
  });
  return Object.assign(form, { send });
}
