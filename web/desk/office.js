// 业务台账: the items of an office by day and clerk, or by what a slip says, and their export.
import { h, put } from '../dom.js';
import { answer } from '../parts.js';
import { plain } from '../typed.js';
import { day, second, t } from '../words.js';
import { searchItems, worksAs } from './api.js';
import { subjectOf, titleOf } from './explain.js';
import { dayField, textField } from './fields.js';
import { mistakeOf, plainForm } from './form.js';
import { itemTable } from './lists.js';
import { saveFile } from './month-files.js';
import { clerkName, officeName } from './names.js';
import { decisions } from './slip.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('./api.js').Filter} Filter */

const ROWS = 50, DAY_SECONDS = 86_400;

/** @type {Record<string, (item: Item) => string|undefined>} The columns of the export, by the keys of their headings. */
const COLUMNS = {
  'slip.item': item => item.id, 'slip.made': item => second(item.made_at), 'slip.office': item => officeName(item.office),
  'slip.maker': item => clerkName(item.maker), 'slip.checker': item => item.checker && clerkName(item.checker),
  'list.what': titleOf, 'item.asked': subjectOf, 'slip.outcome': item => t(`stage.${item.state}`), 'slip.decision': decisions,
  'form.note': item => item.note, 'ask.reference': item => Object.values(item.references).join(' '),
};

/** A spreadsheet must take no text for a formula, a number or a date. */
const cell = (text = '') => `"${text.replace(/"/g, '""').replace(/^[=+\-@\t\r]|^[\d-]+$/, "'$&")}"`;

/** @param {Filter} filter */
async function exportItems(filter) {
  const { items } = await searchItems(filter);
  const rows = [Object.keys(COLUMNS).map(key => t(key)), ...items.map(item => Object.values(COLUMNS).map(value => value(item)))];
  saveFile(`${t('page.office')}-${day(Date.now())}.csv`, new Blob(['\ufeff', ...rows.map(row => `${row.map(cell).join(',')}\r\n`)]));
}

/** @type {(filter: Filter, mayExport?: boolean) => Promise<Element|false>} The newest items, with a button for more. False if there are none. */
export async function itemList(filter, mayExport) {
  const found = await searchItems(filter, ROWS), place = h('div.scroll', itemTable(found.items, true)), error = h('p.error', { role: 'alert' });
  /** @type {(label: string, work: () => Promise<void>) => HTMLElement} */
  function button(label, work) {
    const element = h('button', { type: 'button', async onclick() {
      element.disabled = true;
      put(error, await work().then(() => '', failure => mistakeOf(failure).message));
      element.disabled = false;
    } }, label);
    return element;
  }
  const more = button(t('person.more'), async () => {
    const { items, next } = await searchItems({ ...filter, before: found.next }, ROWS);
    Object.assign(found, { items: [...found.items, ...items], next });
    place.replaceChildren(itemTable(found.items, true) || '');
    more.hidden = !next;
  });
  more.hidden = !found.next;
  return found.items.length > 0 && h('div.fields', place, h('p.buttons', more, mayExport && button(t('records.export'), () => exportItems(filter))), error);
}

/** @param {string} date Its beginning in Beijing. */
const secondsOf = date => Date.parse(`${date}T00:00:00+08:00`) / 1000;

/** @type {import('../frame.js').Page} The address may have a month and a login. */
export async function officePage([month, login]) {
  const isSupervisor = worksAs('approver', 'auditor'), today = day(Date.now()), results = h('section');
  const first = { from: /^\d{4}-\d\d$/.test(month) ? `${month}-01` : today, until: today, clerk: login };
  /** @param {import('./form.js').Values} values */
  async function show({ term, clerk, from, until }) {
    const filter = term ? { term } : { clerk, from: secondsOf(from), until: secondsOf(until) + DAY_SECONDS };
    results.replaceChildren(await itemList(filter, isSupervisor) || h('p', t('records.none')));
  }
  const fields = [...!isSupervisor ? [] : [
    dayField({ name: 'from', label: t('records.from'), value: first.from, hint: '' }),
    dayField({ name: 'until', label: t('records.until'), value: first.until, hint: '' }),
    textField({ name: 'clerk', label: t('records.clerk'), value: login, isOptional: true, parse: plain }),
  ], textField({ name: 'term', label: t('records.term'), isOptional: isSupervisor })];
  const form = plainForm({ key: 'office', fields, end: h('p.buttons', h('button.primary', t('counter.find'))), submit: show });
  if (isSupervisor) await show(first);
  return h('div.listing', answer(t('page.office'), t('records.more')), h('section.filters', form), results);
}
