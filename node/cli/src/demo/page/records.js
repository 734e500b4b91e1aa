// Two tables below the places of the story: the entries of Jiangsu's book, and the movements of the open month. They have the
// payments of all families, so also those from the terminal.
import { h } from '../../../../../client/web/dom.js';
import { money, t } from './words.js';

/**
 * @typedef {object} Entry A call of the bridge that has moved money.
 * @property {string} at
 * @property {string} person
 * @property {string} action
 * @property {string} amount
 * @property {string} frozen The frozen part of the account afterwards.
 */
/** @typedef {{ free: string, frozen: string, spent: string, entries: Entry[] }} Book Her account, and the latest entries of all. */
/** @typedef {{ relation: string | null, unused: string, payments: any[] }} Ledger His quota, and his payments with the newest first. */
/**
 * @typedef {object} Desk What Suzhou owes Zhengzhou for the closed month.
 * @property {string} month
 * @property {string} amount
 * @property {string} outstanding
 * @property {{ item: string, amount: string } | null} waiting The payment that waits for an approver.
 */
/** @typedef {{ month: string, owed: string }} Month The same for the open month. */
/** @typedef {{ at: string, payment: string, amount: string }} Movement A change of that amount. */
/** @typedef {{ book: Book, family: Ledger, desk: Desk, month: Month }} Records */

/** The columns that have amounts. */
const NUMBERS = ['amount', 'frozen'];

/** @param {string} at A date and a time. */
const clock = at => at.slice(-8);

/**
 * @param {string[]} columns The keys of their headings.
 * @param {HTMLElement[]} rows
 */
const table = (columns, rows) => h('table', h('thead', h('tr', columns.map(key =>
  h(NUMBERS.includes(key) ? 'th.number' : 'th', t(`column.${key}`))))), h('tbody', rows));

/** The heading of a part of the page, with its remark. @param {string} key @param {import('./words.js').Values} [values] */
export const heading = (key, values) => h('header', h('h2', t(key, values)), h('span.muted', t(`${key}.more`, values)));

/**
 * @param {Entry[]} entries
 * @param {Record<string, string>} owners The keys of the texts for the accounts that the visitor knows.
 */
export function bookTable(entries, owners) {
  const row = (/** @type {Entry} */ { at, person, action, amount, frozen }) => h('tr', { 'data-owner': owners[person] },
    h('td', clock(at)), h('td', t(`owner.${owners[person] || 'other'}`)), h('td', t(`action.${action}`)),
    h('td.number', money(amount)), h('td.number', money(frozen)));
  return [heading('book'), table(['time', 'account', 'action', 'amount', 'frozen'], entries.map(row))];
}

/**
 * @param {Month} month
 * @param {Movement[]} movements
 * @param {(payment: string) => HTMLElement} link Makes the link to a payment.
 */
export function monthTable({ month, owed }, movements, link) {
  const row = (/** @type {Movement} */ { at, payment, amount }) => h('tr',
    h('td', clock(at)), h('td', link(payment)), h('td.number', money(amount)));
  return [heading('open', { month }), h('p.fact', h('span', t('owed')), h('b', money(owed))),
    table(['time', 'payment', 'amount'], movements.map(row))];
}
