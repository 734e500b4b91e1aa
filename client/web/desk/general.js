// The form that all transaction types without one of their own share. The desk describes their fields as the API has them.
import { now } from '../server.js';
import { plain } from '../typed.js';
import { day, settings, t } from '../words.js';
import { cardField } from './card.js';
import { amountField, checkField, dayOf, Mistake, noteField, selectField, textField } from './fields.js';
import { labelOf, namesPerson } from './general-words.js';

/** @typedef {import('./api.js').Described} Described */

const DAY_MS = 86_400_000;

export const yesOrNo = () => [{ value: 'true', label: t('general.yes') }, { value: 'false', label: t('general.no') }];

/** @type {(name: string, text: string) => string} A day, with a time of Beijing or without. */
export function timeOf(name, text) {
  const [, date, hour = '0', minute = '00'] = /^(.+?)(?: (\d\d?):(\d\d))?$/.exec(plain(text)) || [];
  return `${dayOf(name, date || '')}T${hour.padStart(2, '0')}:${minute}:00+08:00`;
}

/** @type {(name: string, field: Described) => {hint?: string, parse: (text: string) => any}} How a line of text is read. */
function reading(name, { form, comment, is_list: isList }) {
  const list = (/** @type {string} */ text) => plain(text).split(/[ ,、;]+/);
  if (isList) return { hint: t('general.list'), parse: list };
  if (form === 'time') return { hint: t('general.time', { day: day(now() + DAY_MS) }), parse: text => timeOf(name, text) };
  const [, example] = /"(\d[\d-]*)"/.exec(comment) || [];
  const hint = /six digits/.test(comment) ? t('general.area') : /two digits/.test(comment) ? t('general.province')
    : example && t('general.example', { example });
  return { hint: settings.lang === 'en' ? comment : hint, parse: plain };
}

/** @type {(field: Described, more?: Partial<import('./fields.js').Naming>) => import('./fields.js').Field} Any may stay empty, and the desk names one that must not. */
export function fieldFor(field, more) {
  const name = field.path.join('.');
  const naming = { name, label: labelOf(field), mayBeEmpty: true, ...more };
  if (field.form === 'presence') return checkField(naming);
  if (field.form === 'amount') return amountField({ ...naming, label: t('general.yuan', naming), mayBeZero: true });
  if (field.form === 'bool') return selectField({ ...naming, options: yesOrNo() });
  if (field.form === 'choice') {
    return selectField({ ...naming, options: field.choices.map(one => ({ value: one.value, label: labelOf(one) })) });
  }
  return namesPerson(field) ? cardField({ ...naming, label: t('general.card', naming) }) : textField({ ...naming, ...reading(name, field) });
}

/** @type {(fields: Described[], values: import('./form.js').Values) => object} */
function messageOf(fields, values) {
  const message = {};
  for (const { path, form, oneof } of fields) {
    const name = path.join('.'), value = values[name];
    if (!value) continue;
    const rival = oneof && fields.find(other => other.oneof === oneof && other.path !== path && values[other.path.join('.')]);
    if (rival) throw new Mistake(name, t('general.either', { other: labelOf(rival) }));
    /** @type {import('./form.js').Values} */
    let outer = message;
    for (const part of path.slice(0, -1)) outer = outer[part] = outer[part] || {};
    outer[path[path.length - 1]] = form === 'presence' ? {} : form === 'bool' ? value === 'true' : value;
  }
  return message;
}

/** @type {(type: import('./api.js').Catalogued) => import('./tasks.js').Work} */
export function generalWork({ name, fields }) {
  return {
    intro: t('general.intro'), fields: [...fields.map(field => fieldFor(field)), noteField()],
    transactions: values => [{ [name]: messageOf(fields, values) }],
  };
}
