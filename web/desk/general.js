// The form that all verbs without one of their own share. The desk describes their fields as the API has them.
import { get, now } from '../server.js';
import { plain } from '../typed.js';
import { day, settings, t } from '../words.js';
import { cardField } from './card.js';
import { amountField, checkField, dayOf, Mistake, noteField, selectField, textField } from './fields.js';
import { labelOf, namesPerson, valueOf } from './general-words.js';

/** @typedef {import('./api.js').Message} Message */

const DAY_MS = 86_400_000;

/** @type {(name: string, text: string) => string} A day, with a time of Beijing or without. */
function timeOf(name, text) {
  const [, date, hour = '0', minute = '00'] = /^(.+?)(?: (\d\d?):(\d\d))?$/.exec(plain(text)) || [];
  return `${dayOf(name, date || '')}T${hour.padStart(2, '0')}:${minute}:00+08:00`;
}

/** @type {(name: string, text: string) => string[]} One day, or those of a range such as `2027-10-01~2027-10-07`. */
function daysOf(name, text) {
  const [first, last = first] = text.split(/[~至]/).map(one => Date.parse(dayOf(name, one))), length = (last - first) / DAY_MS + 1;
  if (length < 1 || length > 366) throw new Mistake(name, t('form.day'));
  return Array.from({ length }, (_, at) => day(first + at * DAY_MS));
}

/** @type {(name: string, field: Message) => {hint?: string, parse: (text: string) => any}} How a line of text is read. */
function reading(name, { form, comment, is_list: isList }) {
  const list = (/** @type {string} */ text) => plain(text).replace(/ ?([~至]) ?/g, '$1').split(/[ ,、;]+/);
  if (isList && /days$/.test(name)) return { hint: t('general.days'), parse: text => [...new Set(list(text).flatMap(one => daysOf(name, one)))].sort() };
  if (isList) return { hint: t('general.list'), parse: list };
  if (form === 'time') return { hint: t('general.time', { day: day(now() + DAY_MS) }), parse: text => timeOf(name, text) };
  const [, example] = /"(\d[\d-]*)"/.exec(comment) || [];
  const hint = /six digits/.test(comment) ? t('general.area') : /two digits/.test(comment) ? t('general.province')
    : example && t('general.example', { example });
  return { hint: settings.lang === 'en' ? comment : hint, parse: plain };
}

/** @type {(field: Message, present: any) => import('./fields.js').Field} Any may stay empty, and the desk names one that must not. */
function fieldFor(field, present) {
  const name = field.path.join('.'), value = present == null ? undefined : String(present);
  const naming = { name, label: labelOf(field), value, mayBeEmpty: true };
  if (field.form === 'presence') return checkField(naming);
  if (field.form === 'amount') return amountField({ ...naming, label: t('general.yuan', naming), mayBeZero: true });
  if (field.form === 'bool') {
    return selectField({ ...naming, options: [{ value: 'true', label: t('general.yes') }, { value: 'false', label: t('general.no') }] });
  }
  if (field.form === 'choice') {
    return selectField({ ...naming, options: field.choices.map((/** @type {Message} */ one) => ({ value: one.value, label: labelOf(one) })) });
  }
  return namesPerson(field) ? cardField({ ...naming, label: t('general.card', naming) }) : textField({ ...naming, ...reading(name, field) });
}

/** @type {(fields: Message[], values: import('./form.js').Values) => Message} */
function messageOf(fields, values) {
  const message = {};
  for (const { path, form, oneof } of fields) {
    const name = path.join('.'), value = values[name];
    if (!value) continue;
    const rival = oneof && fields.find(other => other.oneof === oneof && other.path !== path && values[other.path.join('.')]);
    if (rival) throw new Mistake(name, t('general.either', { other: labelOf(rival) }));
    /** @type {Message} */
    let outer = message;
    for (const part of path.slice(0, -1)) outer = outer[part] = outer[part] || {};
    outer[path[path.length - 1]] = form === 'presence' ? {} : form === 'bool' ? value === 'true' : value;
  }
  return message;
}

/** @type {(verb: Message) => Promise<import('./tasks.js').Work>} A policy is replaced as a whole, so its form begins with the present one. */
export async function generalWork({ name, fields }) {
  const present = name === 'set_policy' ? await get('/v1/policy') : {};
  return {
    intro: t('general.intro'), fields: [...fields.map((/** @type {Message} */ field) => fieldFor(field, valueOf(present, field))), noteField()],
    transactions: values => [{ [name]: messageOf(fields, values) }],
  };
}
