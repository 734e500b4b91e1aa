// The words for an item of the shared form: the name of its transaction type, and every field that it has.
import { area } from '../areas.js';
import { money, second, settings, t } from '../words.js';
import { catalogue } from './api.js';
import { fieldsOf, typeOf } from './steps.js';

/** @typedef {import('./api.js').Described} Described */

/** @type {(described: {label: import('./api.js').Label}) => string} The name of a transaction type, a field or a choice. */
export const labelOf = ({ label }) => label[settings.lang];

/** @type {(message: object, field: {path: string[]}) => unknown} */
export const valueOf = (message, { path }) => path.reduce((/** @type {any} */ inner, /** @type {string} */ name) => inner?.[name], message);

/** @param {Described} field */
export const namesPerson = ({ path }) => ['person', 'donor', 'beneficiary'].includes(path[path.length - 1]);

/** @type {(field: Described, value: any, masks: Record<string, string>) => string} */
function inWords(field, value, masks) {
  if (Array.isArray(value)) return value.map(one => inWords(field, one, masks)).join(t('list.comma'));
  if (field.form === 'amount') return t('fact.yuan', { amount: money(value) });
  if (field.form === 'time') return second(value);
  if (field.form === 'choice') return field.choices.filter(choice => choice.value === value).map(labelOf).join();
  if (field.form === 'bool' || field.form === 'presence') return t(value ? 'general.yes' : 'general.no');
  if (namesPerson(field)) return `${masks[value] || ''} ${value}`.trim();
  return /six digits/.test(field.comment) && !area(value).includes(value) ? `${value} ${area(value)}` : String(value);
}

/** @param {import('./api.js').Item} item */
const describe = ({ steps }) => /** @type {import('./api.js').Catalogued} */ (catalogue.get(typeOf(steps[0])));

/** @param {Described} field A transaction leaves it out if it is false, but the approver must read that. */
const isSwitch = ({ form, path }) => form === 'bool' && path.length === 1;

/** @type {(item: import('./api.js').Item) => Array<{field: Described, value: any}>} A message with fields is shown by those. */
const given = item => describe(item).fields.map(field => ({ field, value: valueOf(fieldsOf(item.steps[0]), field) }))
  .filter(({ field, value }) => field.form === 'presence' ? value && !Object.keys(value).length : value !== undefined || isSwitch(field));

/** @type {import('./explain.js').TypeWords} */
export const generalType = {
  title: item => labelOf(describe(item)),
  subject: item => given(item).filter(({ field }) => !field.is_list).slice(0, 4).map(({ field, value }) => inWords(field, value, item.masks)).join(t('comma')),
  explain(item) {
    const persons = given(item).filter(({ field }) => namesPerson(field)).map(({ value }) => value);
    return { will: [t('general.will', { what: labelOf(describe(item)) })], persons: persons.length ? persons : undefined,
      facts: given(item).map(({ field, value }) => [labelOf(field), inWords(field, value, item.masks)]), back: { href: '#/other', label: t('page.other') } };
  },
};
