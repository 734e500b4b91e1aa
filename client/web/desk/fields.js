// The fields of forms. Each has a label, and a place for its error right below it.
import { h } from '../dom.js';
import { amountOf, plain } from '../typed.js';
import { fen, t } from '../words.js';

/**
 * @typedef {Object} Field
 * @property {string} name
 * @property {HTMLElement} element
 * @property {() => any} read Returns its value. It may wait, and fails with a `Mistake`.
 * @property {() => void} [arrange] Shows or hides its parts, at first and after each change.
 */
/**
 * `mayBeEmpty` is like `isOptional`, but the label does not say so.
 * @typedef {{name: string, label: string, hint?: string, value?: string, isOptional?: boolean, mayBeEmpty?: boolean}} Naming
 */
/** @typedef {{value: string, label: any, hint?: any}} Option */

/** What is wrong with a field, or with the whole form if the field is empty. */
export class Mistake extends Error {
  /**
   * @param {string} field
   * @param {string} words
   * @param {Element} [link] Leads to what is in the way.
   */
  constructor(field, words, link) {
    super(words);
    this.field = field;
    this.link = link;
  }
}

let serial = 0;

/** @param {Naming} naming The hint and the error of a field, and the attributes that tie a control to them. */
function notes({ name, hint }) {
  const id = `field-${++serial}`;
  return {
    id,
    ties: { name, 'aria-describedby': `${id}-error${hint ? ` ${id}-hint` : ''}` },
    below: [h('p.error', { id: `${id}-error` }), hint && h('p.muted', { id: `${id}-hint` }, hint)],
  };
}

/** @type {(naming: Naming, control: (ties: object) => Element) => HTMLElement} */
function labelled(naming, control) {
  const { id, ties, below } = notes(naming);
  const label = h('label', { for: id }, naming.label, naming.isOptional && h('span.muted', t('form.optional')));
  return h('div.field', { 'data-field': naming.name }, label, control({ ...ties, id }), below);
}

/**
 * A line of text. `parse` turns it into the field's value.
 * @param {Naming & {parse?: (text: string) => any, attributes?: object}} naming
 * @returns {Field}
 */
export function textField(naming) {
  const { name, label, value, isOptional, parse = text => text } = naming;
  const element = labelled(naming, ties =>
    h('input', { ...ties, value, autocomplete: 'off', spellcheck: 'false', 'aria-required': String(!isOptional), ...naming.attributes }));
  return { name, element, read() {
    const text = /** @type {HTMLInputElement} */ (element.querySelector('input')).value.trim();
    if (!text && !isOptional && !naming.mayBeEmpty) throw new Mistake(name, t('form.empty', { label }));
    return text ? parse(text) : undefined;
  } };
}

/** @param {Naming & {mayBeZero?: boolean}} naming An amount in yuan, as the API writes it. */
export const amountField = naming => textField({ ...naming, attributes: { inputmode: 'decimal', class: 'short' }, parse(text) {
  // A Chinese keyboard writes 。 for the point.
  const amount = amountOf(plain(text.replace(/。(?=[\d０-９])/, '.')));
  if (!amount) throw new Mistake(naming.name, t('form.amount'));
  if (!fen(amount) && !naming.mayBeZero) throw new Mistake(naming.name, t('form.zero'));
  return amount;
} });

/** @type {(field: string, text: string) => string} Reads a day: `2026-10-03`, `20261003` or `2026年10月3日`. */
export function dayOf(field, text) {
  const given = plain(text).replace(/ /g, '');
  const [, year, month = '', date = ''] = /^(\d{4})(\d\d)(\d\d)$/.exec(given) || /^(\d{4})[年/.-](\d\d?)[月/.-](\d\d?)日?$/.exec(given) || [];
  const day = `${year}-${month.padStart(2, '0')}-${date.padStart(2, '0')}`;
  if (!(new Date(day).toJSON() || '').startsWith(day)) throw new Mistake(field, t('form.day'));
  return day;
}

/** @param {Naming} naming */
export const dayField = naming =>
  textField({ hint: t('form.day.hint'), ...naming, attributes: { class: 'short' }, parse: text => dayOf(naming.name, text) });

/** The case number of a correction or a dispute, under the name `file`. The desk checks its form. */
export const fileField = () =>
  textField({ name: 'file', label: t('form.file'), hint: t('form.file.hint'), parse: plain, attributes: { class: 'short' } });

/** @param {Partial<Naming>} [naming] A note that stays at the desk, under the name `note`. */
export const noteField = naming => textField({ name: 'note', label: t('form.note'), hint: t('form.note.hint'), isOptional: true,
  ...naming, attributes: { maxlength: 200 } });

/**
 * One of many options. Without a `value`, none is chosen at first.
 * @param {Naming & {options: Option[]}} naming
 * @returns {Field}
 */
export function selectField(naming) {
  const { name, label, value, options } = naming;
  const element = labelled(naming, ties => h('select', ties, !value && h('option', { value: '' }, t('form.choose')),
    options.map(option => h('option', { value: option.value, selected: option.value === value }, option.label))));
  return { name, element, read() {
    const chosen = /** @type {HTMLSelectElement} */ (element.querySelector('select')).value;
    if (!chosen && !naming.mayBeEmpty) throw new Mistake(name, t('form.unchosen', { label }));
    return chosen;
  } };
}

/**
 * One of a few options, all of which are in view. A single one is chosen already.
 * @param {Naming & {options: Option[]}} naming
 * @returns {Field}
 */
export function choiceField(naming) {
  const { name, label, value, options } = naming, { ties, below } = notes(naming);
  const element = h(options.some(option => option.hint) ? 'fieldset.field' : 'fieldset.field.beside', { 'data-field': name }, h('legend', label), options.map(option => h('label.option',
    h('input', { ...ties, type: 'radio', value: option.value, checked: option.value === value || options.length === 1 }),
    h('span', option.label, option.hint && h('span.muted', option.hint)))), below);
  return { name, element, read() {
    const chosen = [...element.querySelectorAll('input')].find(input => input.checked);
    if (!chosen) throw new Mistake(name, t('form.unchosen', { label }));
    return chosen.value;
  } };
}

/**
 * Yes or no.
 * @param {Naming} naming
 * @returns {Field}
 */
export function checkField(naming) {
  const { ties, below } = notes(naming), input = h('input', { ...ties, type: 'checkbox', checked: !!naming.value });
  const element = h('div.field', { 'data-field': naming.name }, h('label.option', input, h('span', naming.label)), below);
  return { name: naming.name, element, read: () => input.checked };
}
