// 业务台账: the items of an office by day and clerk, or by what a slip says, and their export.
import { h, put } from '../dom.js';
import { answer } from '../parts.js';
import { day, t } from '../words.js';
import { posting, searchItems, worksAs } from './api.js';
import { dayField, Mistake, textField } from './fields.js';
import { fileButtons } from './files.js';
import { mistakeOf, plainForm } from './form.js';
import { itemTable } from './lists.js';

/** @typedef {import('./api.js').Filter} Filter */

const ROWS = 50, DAY_SECONDS = 86_400;

/** @type {(filter: Filter) => Promise<Element|false>} The newest items, with a button for more. False if there are none. */
async function itemList(filter) {
  const found = await searchItems(filter, ROWS), place = h('div.scroll', itemTable(found.items, true)), error = h('p.error', { role: 'alert' });
  async function readMore() {
    const { items, next } = await searchItems({ ...filter, before: found.next }, ROWS);
    Object.assign(found, { items: [...found.items, ...items], next });
    place.replaceChildren(itemTable(found.items, true) || '');
    more.hidden = !next;
  }
  const more = h('button', { type: 'button', hidden: !found.next, async onclick() {
    more.disabled = true;
    put(error, await readMore().then(() => '', failure => mistakeOf(failure).message));
    more.disabled = false;
  } }, t('person.more'));
  return found.items.length > 0 && h('div.fields', place, h('p.buttons', more), error);
}

/** @param {Filter} filter */
const exportButtons = filter =>
  fileButtons(['xlsx', 'csv'].map(format => ({ label: t(`records.export.${format}`), path: `/desk/export/${format}` })), posting(filter));

/** @param {string} date Its beginning in Beijing. */
const secondsOf = date => Date.parse(`${date}T00:00:00+08:00`) / 1000;

/** @type {import('../frame.js').Page} The address may have a month and a login. */
export async function officePage([month, login]) {
  const isSupervisor = worksAs('approver', 'auditor'), today = day(Date.now()), results = h('section');
  const first = { from: /^\d{4}-\d\d$/.test(month) ? `${month}-01` : today, until: today };
  /** @param {import('./form.js').Values} values */
  async function show({ term, clerk, from, until }) {
    if (!term && from > until) throw new Mistake('until', t('records.reversed'));
    const filter = term ? { term, clerk } : { clerk, from: secondsOf(from), until: secondsOf(until) + DAY_SECONDS };
    const list = await itemList(filter);
    results.replaceChildren(...!list ? [h('p', t('records.none'), clerk && t('records.none.clerk'))] : isSupervisor ? [exportButtons(filter), list] : [list]);
  }
  const fields = [...!isSupervisor ? [] : [
    dayField({ name: 'from', label: t('records.from'), value: first.from, hint: '' }),
    dayField({ name: 'until', label: t('records.until'), value: first.until, hint: '' }),
    textField({ name: 'clerk', label: t('records.clerk'), value: login, isOptional: true }),
  ], textField({ name: 'term', label: t('records.term'), isOptional: isSupervisor })];
  const form = plainForm({ key: 'office', fields, end: h('p.buttons', h('button.primary', t('counter.find'))), submit: show });
  // After Back or a reload, the form has what was typed, and the list must be its own.
  if (isSupervisor || form.querySelector('input')?.value) await form.send();
  return h('div.listing', answer(t('page.office'), t('records.more')), h('section.filters', form), results);
}
