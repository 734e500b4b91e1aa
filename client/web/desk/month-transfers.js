// The fields for the bank's references of payments. Their value, `references`, has one for each payee's province.
import { h } from '../dom.js';
import { byProvince, totalOf } from '../lines.js';
import { amountOf, plain } from '../typed.js';
import { count, t } from '../words.js';
import { me } from './api.js';
import { Mistake, noteField } from './fields.js';
import { figureCell, groupName, headings } from './month-tables.js';

/** @typedef {import('./month-book.js').Line} Line */
/** @typedef {import('./fields.js').Field} Field */

/** The columns of the payment order. */
const COLUMNS = /** @type {const} */ (['outstanding', 'toPayee', 'toFund']);
/** A reference may have only digits, but then it has more of them than most amounts. */
const SERIAL_NUMBER = /^[\d ]{6,}$/;

/** @type {(province: string, label: string) => Field} The desk names it so in its errors. */
function provinceField(province, label) {
  const name = `reference-${province}`;
  const field = noteField({ name, label, hint: '', isOptional: false, mayBeEmpty: true });
  function read() {
    const text = field.read();
    const typed = plain(text || '');
    if (amountOf(typed) && !SERIAL_NUMBER.test(typed)) throw new Mistake(name, t('ask.reference.amount'));
    return text;
  }
  return { ...field, read };
}

/** @type {(element: HTMLElement, fields: Array<{province: string, field: Field}>) => Field} Needs at least one. */
const referencesField = (element, fields) => ({
  name: 'references',
  element,
  read() {
    const given = fields.map(({ province, field }) => [province, field.read()]).filter(([, text]) => text);
    if (!given.length) throw new Mistake(fields[0].field.name, t('form.empty', { label: t('ask.reference') }));
    return Object.fromEntries(given);
  },
});

/** @param {Line} line The reference of a single line's payment. */
export function referenceField({ payee }) {
  const province = payee.slice(0, 2);
  const field = provinceField(province, t('ask.reference'));
  return referencesField(field.element, [{ province, field }]);
}

/** @param {Line[]} lines A row for each province: what the bank must pay to whom, and then its reference. */
export function transfersField(lines) {
  const groups = byProvince(lines, me.office).map(group => ({
    ...group,
    field: provinceField(group.province, `${groupName(group)}${t('month.colon')}${t('ask.reference')}`),
  }));
  const rows = groups.map(group =>
    h(
      'tr',
      h('td', groupName(group)),
      h('td.number', count(group.lines.length)),
      COLUMNS.map(name => figureCell(totalOf(group.lines)[name])),
      h('td', group.field.element),
    ),
  );
  const table = h(
    'table.figures.transfers',
    headings('province', ['lines', ...COLUMNS], 'reference'),
    h('tbody', rows),
  );
  return referencesField(h('div.scroll', table), groups);
}
