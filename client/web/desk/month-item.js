// Puts the items of the month's end into words: before they are sent, for their approver, and on their slip.
import { h } from '../dom.js';
import { byProvince, directionOf, DIRECTIONS, linesWhere } from '../lines.js';
import { remarks } from '../progress.js';
import { placeOf } from '../provinces.js';
import { find, get, Problem } from '../server.js';
import { count, fen, list, money, nameOf, sum, t, word, yuan } from '../words.js';
import { monthLink, monthWords } from './month-calendar.js';
import { figureCell, groupName, headings, lineName, sumsByDirection } from './month-tables.js';
import { refusalWords } from './refusals.js';
import { eventsOf, fieldsOf, refusalOf, typeOf } from './steps.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('./explain.js').Explanation} Explanation */
/**
 * @typedef {object} Entry One transaction about a line. Amounts are fen.
 * @property {import('./month-book.js').Action} action
 * @property {string} payer
 * @property {string} payee
 * @property {number} amount
 * @property {boolean} isDivided True for a payment that has a forecast or a result. Only those tell the next two parts.
 * @property {number} toFund The part of a payment that goes back to the prepayment fund, as the ledger divides it.
 * @property {number} toPayee
 * @property {number} left What the payer owes afterwards.
 * @property {string} reference The bank's, of a payment.
 * @property {string} remark The reason of a dispute, and the case number.
 * @property {string} refusal Empty unless it was refused or left out, or would be.
 */

/** @type {Record<string, import('./month-book.js').Action>} */
const ACTION_OF = {
  confirm_clearing: 'confirm', dispute_clearing: 'dispute', pay_clearing: 'pay', recall_clearing: 'recall', confirm_recall: 'accept',
};
/** The most lines that are in view at once. More are behind a summary. */
const SHOWN_LINES = 12;

/** @type {(step: import('./api.js').Step, item: Item) => Entry} */
function entryOf(step, { references, note = '' }) {
  const { payer, payee, amount: text = '0.00', reason, file } = fieldsOf(step);
  /** @type {Partial<Api.ClearingPaid & Api.ClearingRecalled>[]} */
  const [event = {}] = [...eventsOf(step, 'clearing_paid'), ...eventsOf(step, 'clearing_recalled')];
  const amount = fen(text);
  const toFund = fen(event.refilled || '0.00');
  const action = ACTION_OF[typeOf(step)];
  const number = file || event.file;
  const refused = refusalOf(step);
  return {
    action: action === 'recall' && amount === 0 ? 'withdraw' : action,
    payer, payee, amount, isDivided: !!event.refilled, toFund, toPayee: amount - toFund, left: fen(event.outstanding || '0.00'),
    reference: action === 'pay' ? references[payee.slice(0, 2)] || note : '',
    remark: [reason && word('dispute', reason, {}), number && t('entry.file', { file: number })].filter(Boolean).join(t('comma')),
    refusal: refused ? refusalWords(refused) : '',
  };
}

/** @param {Item} item */
const entriesOf = item => item.steps.map(step => entryOf(step, item));

/** @param {Item} item Its entries by action. The pages make items with one action, but the desk takes any mixture. */
function partsOf(item) {
  const entries = entriesOf(item);
  return [...new Set(entries.map(entry => entry.action))]
    .map(action => ({ action, entries: entries.filter(entry => entry.action === action) }));
}

/** @param {Item} item */
const monthOf = item => fieldsOf(item.steps[0]).month;
/** @param {string} action */
const hasAmount = action => action !== 'dispute' && action !== 'withdraw';
/** @type {(action: string, entries: Entry[]) => Array<'amount'|'toPayee'|'toFund'>} */
const columnsOf = (action, entries) =>
  entries.every(entry => entry.isDivided) ? ['amount', 'toPayee', 'toFund'] : hasAmount(action) ? ['amount'] : [];

/** @type {(action: string, entries: Entry[]) => string[]} */
function sentencesOf(action, entries) {
  const figures = ['amount', 'toPayee', 'toFund', 'left'].map(name => [name, yuan(sum(entries, name))]);
  const values = { count: count(entries.length), ...Object.fromEntries(figures) };
  const isPayment = action === 'pay';
  return [
    t(`effect.${action}`, values),
    isPayment && sum(entries, 'toFund') > 0 && t('effect.pay.fund', values),
    isPayment && sum(entries, 'left') > 0 && t('effect.pay.part', values),
    t(`effect.${action}.more`, values),
  ].filter(sentence => typeof sentence === 'string');
}

/** @type {(action: string, entries: Entry[], office: string) => Element} The totals by province, as the sheets have them. */
function totals(action, entries, office) {
  const columns = columnsOf(action, entries);
  const isPayment = action === 'pay';
  /** @type {(name: string, own: Entry[], reference?: string) => Element} */
  const row = (name, own, reference) => h('tr', h('td', name), h('td.number', count(own.length)),
    columns.map(column => figureCell(sum(own, column))), isPayment && h('td.reference', reference));
  const groups = byProvince(entries, office);
  // Payables and receivables are never added to each other.
  const sums = DIRECTIONS.filter(direction => groups.filter(group => group.direction === direction).length > 1).map(direction =>
    row(t(`group.total.${direction}`), entries.filter(entry => directionOf(entry, office) === direction)));
  return h('table.figures.totals', headings('province', ['lines', ...columns], isPayment && 'reference'),
    h('tbody', groups.map(group => row(groupName(group), group.lines, group.lines[0].reference))), sums.length > 0 && h('tfoot', sums));
}

/** @type {(action: string, entries: Entry[]) => Element} Every line, exactly as it is sent. */
function lines(action, entries) {
  const columns = columnsOf(action, entries);
  // The references of several lines are in their totals.
  const hasReference = action === 'pay' && entries.length === 1;
  const rows = entries.map(entry => h('tr', h('td.parties', lineName(entry), entry.remark && h('p', entry.remark)),
    columns.map(column => figureCell(entry[column])), hasReference && h('td.reference', entry.reference)));
  const table = h('table.figures', headings('line', columns, hasReference && 'reference'), h('tbody', rows));
  return entries.length <= SHOWN_LINES ? table : h('details', h('summary', t('entry.all', { count: count(entries.length) })), table);
}

/** @param {Entry[]} entries Those that the ledger has refused. They count in no total. */
const refusedList = entries => entries.length > 0 && h('section', h('h3', t('entry.refused', { count: count(entries.length) })),
  h('ul', entries.map(entry => h('li', lineName(entry), hasAmount(entry.action) && ` ${yuan(entry.amount)}`,
    entry.reference && `${t('comma')}${t('ask.reference')} ${entry.reference}`, h('p.muted', entry.refusal)))));

/**
 * The amount and the remarks of a single line that is yet to be decided on, such as the dispute that a confirmation ends.
 * @type {(item: Item) => Promise<Explanation['facts']>}
 */
async function lineFacts({ state, steps }) {
  if (steps.length > 1 || state !== 'draft' && state !== 'waiting') return [];
  const { month, payer, payee } = fieldsOf(steps[0]);
  // An item can be read, and withdrawn, also while the ledger is silent.
  const found = await linesWhere(month, `area=${payer}&payee_province=${payee.slice(0, 2)}`)
    .catch(problem => problem instanceof Problem ? [] : Promise.reject(problem));
  const line = found.find(one => one.payer === payer && one.payee === payee);
  if (!line) return [];
  const said = remarks(line);
  return [[t('entry.line'), t('entry.amount', { amount: yuan(line.amount) })], said.length > 0 && [t('months.remarks'), said]];
}

/** @type {(item: Item) => Promise<Explanation>} */
async function explainClearing(item) {
  const month = monthOf(item);
  const parts = partsOf(item);
  const tables = parts.map(({ action, entries }) => {
    const taken = entries.filter(entry => !entry.refusal);
    return [
      parts.length > 1 && h('h3', t(`act.${action}`)),
      taken.length > 1 && totals(action, taken, item.office), taken.length > 0 && lines(action, taken),
      refusedList(entries.filter(entry => entry.refusal)),
    ];
  });
  const back = { href: monthLink(month), label: t('month.onward') };
  return {
    will: parts.flatMap(({ action, entries }) => sentencesOf(action, entries.filter(entry => !entry.refusal))),
    facts: [[t('entry.month'), monthWords(month)], ...await lineFacts(item)],
    details: h('div.entries', tables),
    headline: parts.every(({ action }) => action === 'recall') ? t('entry.asked') : undefined,
    notes: parts.filter(({ action }) => action === 'pay' || action === 'recall').map(({ action }) => t(`effect.${action}.more`)),
    back,
  };
}

/** @param {Item} item */
function clearingTitle(item) {
  const parts = partsOf(item);
  if (parts.length > 1) return t('entry.mixed');
  const [{ action, entries }] = parts;
  if (action === 'pay' && sum(entries, 'left') > 0) return t('entry.part');
  return action === 'withdraw' ? t('act.withdraw') : t(`type.${typeOf(item.steps[0])}`);
}

/** @param {Item} item */
function clearingSubject(item) {
  const entries = entriesOf(item);
  const names = [...new Set(byProvince(entries, item.office).map(group => nameOf(placeOf(group.province))))];
  const parties = entries.length === 1 ? lineName(entries[0]) : t('entry.many', { names: list(names), count: count(entries.length) });
  const isConfirmation = entries.some(entry => entry.action === 'confirm');
  const amount = isConfirmation ? sumsByDirection(entries, item.office) : sum(entries) > 0 && t('entry.amount', { amount: yuan(sum(entries)) });
  return [monthOf(item), parties, amount].filter(Boolean).join(t('comma'));
}

/** @param {Array<{province: string, owes: string, is_owed: string}>} positions What each province owes and is owed. */
const positionTable = positions => h('div.entries', h('table.figures', headings('own', ['payable', 'receivable']),
  h('tbody', positions.map(({ province, owes, is_owed: isOwed }) =>
    h('tr', h('td', nameOf(placeOf(province))), figureCell(fen(owes)), figureCell(fen(isOwed)))))));

/** @type {(item: Item) => Promise<Explanation>} */
async function explainClosing(item) {
  const month = monthOf(item);
  const [{ positions }, found] = await Promise.all([get(`/v1/months/${month}/positions`), item.state === 'done' && find(`/v1/months/${month}`)]);
  const period = found && found.period.closed_at && found.period;
  const isPending = item.state === 'done' && !period;
  const across = sum(positions, /** @type {any} */ ((/** @type {{owes: string}} */ position) => fen(position.owes)));
  const back = { href: monthLink(month), label: t('month.onward') };
  return {
    will: [t('effect.close', { month: monthWords(month) }), t('effect.close.more'), t('effect.close.fund')],
    facts: [
      [t('entry.month'), monthWords(month)],
      [t('entry.across'), t('entry.amount', { amount: yuan(across) })],
      period ? [t('entry.total'), t('entry.closed', { count: count(period.lines), amount: money(period.total) })] : false,
    ],
    details: positions.length > 0 && positionTable(positions),
    headline: isPending ? t('months.closing', { when: monthWords(month) }) : undefined,
    isPending,
    back,
  };
}

const clearing = { subject: clearingSubject, explain: explainClearing, title: clearingTitle };

/** @type {Record<string, import('./explain.js').TypeWords>} */
export const clearingTypes = {
  ...Object.fromEntries(Object.keys(ACTION_OF).map(type => [type, clearing])),
  close_period: { subject: item => monthWords(monthOf(item)), explain: explainClosing },
};
