// The lines of an office in a closed month, and what can be done with each.
import { isConfirmed, linesOf } from '../lines.js';
import { itemsOf, me, searchItems, worksAs } from './api.js';
import { fieldsOf, isDone, typeOf } from './steps.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('../lines.js').AreaLine & {item?: Item, paidBy?: Item[]}} Line `item` is the open item that has this line. */
/** @typedef {{month: string, lines: Line[], items: Item[]}} Book */
/** @typedef {'confirm'|'dispute'|'pay'|'recall'|'withdraw'|'accept'} Action */

/** Stands for every payer or every payee in an address. */
export const ALL = 'all';

/** True at a province's own office. Only that confirms and pays. */
export const isProvince = () => /^\d\d$/.test(me.office);

/** True if whoever is signed in prepares the items of the month's end. */
export const mayPrepare = () => worksAs('finance') && (isProvince() || me.office === 'national');

/** @type {(month: string) => Promise<Item[]>} The items about a month that wait, or whose outcome is unknown. */
export const openItems = month => itemsOf(`list=open&month=${month}`);

/** @type {(line: {payer: string, payee: string}) => string} */
const keyOf = ({ payer, payee }) => `${payer} ${payee}`;

/** @type {(book: Book) => Promise<Book>} Adds the items that have paid each line. */
export async function withPayments(book) {
  const lines = new Map(book.lines.map(line => [keyOf(line), { ...line, paidBy: /** @type {Item[]} */ ([]) }]));
  for (const item of (await searchItems({ term: `paid ${book.month}` })).items) {
    const paid = item.steps.filter(step => typeOf(step) === 'pay_clearing' && isDone(step.result));
    paid.forEach(step => lines.get(keyOf(fieldsOf(step)))?.paidBy.push(item));
  }
  return { ...book, lines: [...lines.values()] };
}

/** @type {(month: string) => Promise<Book>} */
export async function bookOf(month) {
  const [lines, items] = await Promise.all([linesOf(month, me.office), isProvince() ? openItems(month) : []]);
  const itemByLine = new Map();
  for (const item of items) item.steps.forEach(step => itemByLine.set(keyOf(fieldsOf(step)), item));
  return { month, items, lines: lines.map(line => ({ ...line, item: itemByLine.get(keyOf(line)) })) };
}

/** @param {Line} line */
export const wePay = line => line.payer.startsWith(me.office);
/** @param {Line} line */
export const weReceive = line => line.payee.startsWith(me.office);
/** @param {Line} line */
export const weHaveConfirmed = line => wePay(line) ? line.payerConfirmed : line.payeeConfirmed;

/** @type {Record<Action, (line: Line) => boolean>} The lines for which each action makes sense, the likeliest action first. */
const FITS = {
  accept: line => weReceive(line) && line.recall > 0,
  confirm: line => !weHaveConfirmed(line),
  pay: line => wePay(line) && isConfirmed(line) && line.outstanding > 0,
  withdraw: line => wePay(line) && line.recall > 0,
  recall: line => wePay(line) && line.paid > 0 && line.recall === 0,
  dispute: () => true,
};

export const ACTIONS = /** @type {Action[]} */ (Object.keys(FITS));

/** @type {(action: Action, line: Line) => boolean} A line that is in an open item is not offered again. */
export const allows = (action, line) => !line.item && FITS[action](line);

/**
 * The lines that one action for many covers. As in the payment order, it never confirms a disputed line.
 * @type {(action: Action, lines: Line[]) => Line[]}
 */
export const coveredBy = (action, lines) =>
  lines.filter(line => allows(action, line) && !(action === 'confirm' && line.disputes.length));

/** @type {(lines: Line[], payer: string, payee: string) => Line[]} Each of the two is an area, a province or `ALL`. */
export const between = (lines, payer, payee) =>
  lines.filter(line => (payer === ALL || line.payer.startsWith(payer)) && (payee === ALL || line.payee.startsWith(payee)));

/** @type {(group: {direction: string, province: string}) => string[]} The payer and the payee of a row of the payment order. */
export const partiesOf = ({ direction, province }) => direction === 'receivable' ? [province, me.office] : [me.office, province];
