// The last task of a month: paying hospitals and pharmacies. All amounts come from the desk.
import { area } from '../areas.js';
import { h, put } from '../dom.js';
import { answer, section } from '../parts.js';
import { request } from '../server.js';
import { count, day, fen, list, money, second, t } from '../words.js';
import { posting, searchItems, worksAs } from './api.js';
import { titleOf } from './explain.js';
import { downloads } from './files.js';
import { mistakeOf } from './form.js';
import { monthLink, monthWords } from './month-calendar.js';
import { figureCell } from './month-tables.js';
import { clerkName } from './names.js';
import { go } from './orders.js';

/** @typedef {{area: string, institution: string, name: string}} Payee */
/** @typedef {'due'|'carried'|'reduced'|'paid'|'to_pay'|'held'|'debt'} Figure */
/** @typedef {Payee & Record<Figure, ?string> & {suspension: ?string}} Row */
/** @typedef {Payee & {ordinal: number, amount: string, state: string, at: string, file: ?string}} Disbursement */
/**
 * @typedef {object} Sums
 * @property {string} waiting The sum that waits for the bank's answer.
 * @property {number} orders The rows that the next run would have.
 * @property {boolean} has_runs False if no area can have a run for the month.
 * @property {boolean} is_first True if an area has never had a run.
 * @property {{area: string, state: string, month: ?string}[]} obstacles The areas that can have none.
 */
/** @typedef {Sums & Record<'due'|'paid'|'to_pay'|'held'|'debt', string> & {rows: Row[], disbursements: Disbursement[]}} Payees */

/** The first question for a month's total scans that month. */
const TOTAL_MS = 1800_000;
/** The latest closed months that the overview lists. */
const LISTED_MONTHS = 3;
/** The latest closed months that it lists while a row waits for the bank. */
const WATCHED_MONTHS = 12;
/** The most rows of a table. A filter finds the others. */
const SHOWN_ROWS = 200;
/** @type {Figure[]} */
const FIGURES = ['due', 'carried', 'reduced', 'paid', 'to_pay', 'held', 'debt'];

/** @type {(month: string) => Promise<Payees>} */
export const payeesOf = month => request(`/desk/payees/${month}`, {}, TOTAL_MS);

/** @param {Payees} payees Says why some areas have no amount to pay, once for each reason. */
function obstacleWords({ obstacles, has_runs: hasRuns, due }) {
  /** @type {Map<string, string[]>} */
  const areas = new Map();
  for (const { area: code, state, month } of obstacles) {
    const words = t(`payees.${state}`, { month: month && monthWords(month), amount: money(due) });
    areas.set(words, [...(areas.get(words) || []), area(code)]);
  }
  return [...areas].map(([words, names]) =>
    hasRuns || areas.size > 1 ? `${list(names)}${t('month.colon')}${words}` : words,
  );
}

/** @param {Payees} payees The headline, and what follows it. */
function summary(payees) {
  const { has_runs: hasRuns, orders, to_pay: toPay } = payees;
  const state = fen(toPay) > 0 ? 'due' : orders ? 'book' : 'none';
  const sums = /** @type {const} */ (['paid', 'waiting', 'held', 'debt']).filter(name => fen(payees[name]) > 0);
  const [first, ...more] = [
    ...(hasRuns ? [t(`payees.${state}`, { amount: money(toPay) })] : []),
    ...obstacleWords(payees),
    ...sums.map(name => t(`payees.sum.${name}`, { amount: money(payees[name]) })),
  ];
  return { first, more: more.join(t('payees.gap')) };
}

/** @param {string} month A closed one. Its total follows when the desk has it. */
function monthRow(month) {
  const words = h('output', t('payees.counting'));
  payeesOf(month).then(
    payees => {
      const { first, more } = summary(payees);
      words.replaceChildren(h('b', first), h('span.muted', more));
    },
    failure => put(words, mistakeOf(failure).message),
  );
  const label = `${t('payees.open')}${t('month.colon')}${monthWords(month)}`;
  const link = h('a', { href: monthLink(month, 'payees'), 'aria-label': label }, t('payees.open'));
  return h('li', h('span.muted', monthWords(month)), words, link);
}

/** @type {(month: string) => Promise<boolean>} If the desk cannot tell, the month's own row says why. */
const isWaiting = month =>
  request(`/desk/payees/${month}/waiting`).then(
    found => found.is_waiting,
    () => true,
  );

/** @type {(closed: string[], shown: string) => Element} The latest closed months, the one that is shown, and unanswered ones. */
export function payeesTask(closed, shown) {
  const listed = closed.filter((month, at) => month === shown || at >= closed.length - LISTED_MONTHS);
  const rows = h('ol.todo.ours', listed.map(monthRow));
  const older = closed.slice(-WATCHED_MONTHS).filter(month => !listed.includes(month));
  Promise.all(older.map(isWaiting)).then(waits => rows.prepend(...older.filter((_, at) => waits[at]).map(monthRow)));
  return h('div.payees', section(t('payees.title'), rows));
}

/** @type {(payee: Payee, remark?: ?string|false) => Element} */
export const payeeCell = (payee, remark) =>
  h(
    'td.parties',
    payee.name || payee.institution,
    h('p.muted', [area(payee.area), payee.name && payee.institution].filter(Boolean).join(' · ')),
    remark && h('p.warning', remark),
  );

/**
 * A table of payees. A long one gets a filter.
 * @template {Payee} Entry
 * @param {Entry[]} entries
 * @param {string[]} figures The names of its columns of amounts.
 * @param {string[]} others The names of the columns after them.
 * @param {(entry: Entry) => Element} rowOf
 */
export function payeeTable(entries, figures, others, rowOf) {
  const body = h('tbody');
  const note = h('p.muted', { role: 'status' });
  /** @param {string} typed */
  function draw(typed) {
    const found = entries.filter(({ institution, name }) => `${institution} ${name}`.toUpperCase().includes(typed));
    body.replaceChildren(...found.slice(0, SHOWN_ROWS).map(rowOf));
    put(note, found.length > SHOWN_ROWS ? t('payees.many', { shown: SHOWN_ROWS, count: count(found.length) }) : '');
  }
  draw('');
  const input = h('input', { type: 'search', oninput: () => draw(input.value.trim().toUpperCase()) });
  const head = h(
    'tr',
    h('th', t('payees.column.payee')),
    figures.map(name => h('th.number', t(`payees.column.${name}`))),
    others.map(name => h('th', t(`payees.column.${name}`))),
  );
  const filter = entries.length > SHOWN_ROWS && h('p', h('label', t('payees.filter'), ' ', input));
  return h('div', filter, note, h('table.figures', h('thead', head), body));
}

/** @param {Row} row */
const balanceRow = row =>
  h(
    'tr',
    payeeCell(row, row.suspension && t('payees.suspended', { file: row.suspension })),
    FIGURES.map(name => (row[name] === null ? h('td.number.zero', '–') : figureCell(fen(row[name]), name))),
  );

/** @param {Disbursement} row */
const disbursementRow = row =>
  h(
    'tr',
    payeeCell(row),
    figureCell(fen(row.amount), 'amount'),
    h('td', day(row.at)),
    h('td', t(`payees.${row.state}`), row.file && h('p.muted', t('payees.adjusted', { file: row.file }))),
  );

/** @type {(file: File) => Promise<string>} Its content in Base64. */
const contentOf = file =>
  new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split(',')[1] || '');
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });

/** @type {(month: string, payees: Payees) => Element} Drafts a run or the bank's results, and opens the item. */
function actions(month, payees) {
  const status = h('p', { role: 'status' });
  let isBusy = false;
  /** @type {(what: 'run'|'results', body: () => Promise<object>) => Promise<void>} */
  async function draft(what, body) {
    if (isBusy) return;
    isBusy = true;
    status.replaceChildren(t('payees.busy'));
    try {
      const item = await request(`/desk/payees/${month}/${what}`, posting(await body()), TOTAL_MS);
      if (status.isConnected) go(`#/item/${item.id}`);
    } catch (failure) {
      const { message, link } = mistakeOf(failure);
      status.replaceChildren(h('span.error', message, ' ', link));
    } finally {
      isBusy = false;
    }
  }
  const picker = h('input', {
    type: 'file',
    hidden: true,
    accept: '.csv,.txt,.xls,.xlsx,.ods',
    async onchange() {
      const file = picker.files?.[0];
      if (file) await draft('results', async () => ({ content: await contentOf(file) }));
      // The same file may be chosen again once it is corrected.
      picker.value = '';
    },
  });
  const run = h('button.primary', { type: 'button', onclick: () => draft('run', async () => ({})) }, t('payees.run'));
  const load = h('button', { type: 'button', onclick: () => picker.click() }, t('payees.load'));
  const buttons = worksAs('finance') && h('p.together', payees.orders > 0 && run, fen(payees.waiting) > 0 && load);
  return h('div', h('div.together', buttons, downloads(month, { payees: 'payees.xlsx' })), picker, status);
}

/** @param {import('./api.js').Item} item */
const itemRow = item =>
  h(
    'li',
    h('a', { href: `#/item/${item.id}` }, titleOf(item)),
    ' ',
    [t(`stage.${item.state}`), clerkName(item.maker), second(item.made_at)].join(t('comma')),
  );

/** @type {(month: string) => Promise<Element>} What each institution has to get, and what the month's runs have paid. */
export async function payeesPage(month) {
  const [payees, { items }] = await Promise.all([payeesOf(month), searchItems({ term: `run ${month}` })]);
  const { first, more } = summary(payees);
  const { rows, disbursements } = payees;
  return h(
    'div.month.payees',
    h('p.back', h('a', { href: monthLink(month) }, t('month.back'))),
    answer(`${monthWords(month)}${t('month.colon')}${first}`, more),
    actions(month, payees),
    rows.length > 0 && h('div.balances', payeeTable(rows, FIGURES, [], balanceRow), h('p.muted', t('payees.legend'))),
    items.length > 0 && section(t('payees.items'), h('ul.runs', items.map(itemRow))),
    disbursements.length > 0 &&
      section(t('payees.transfers'), payeeTable(disbursements, ['amount'], ['day', 'state'], disbursementRow)),
  );
}
