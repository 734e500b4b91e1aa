// The months of the ledger: which are closed, and which one is the next to be closed.
import { h } from '../dom.js';
import { find, get, now } from '../server.js';
import { monthAt, monthName, monthsUntil, t } from '../words.js';

/**
 * @typedef {object} Calendar
 * @property {string[]} months From the ledger's first month to the present one.
 * @property {string[]} closed The closed ones, the oldest first. Months are closed in order.
 * @property {string} next The first month that is not closed.
 * @property {'running'|'over'|'closing'} stage That of the next month.
 */

/** The number of months to which a page leads. */
const LINKED = 7;

/** @param {string} month Counts months, so that they can be subtracted. */
const numberOf = month => Number(month.slice(0, 4)) * 12 + Number(month.slice(5));

/** @param {string} month `2026 年 10 月`, `October 2026`. */
export const monthWords = month => t('month.name', { year: month.slice(0, 4), name: monthName(month) });

/** @type {(month: string, ...rest: string[]) => string} The address of a month's page, or of a page below it. */
export const monthLink = (month, ...rest) => ['#/month', month, ...rest].join('/');

/** @returns {Promise<Calendar>} */
export async function calendarOf() {
  // The first policy came with the ledger's first entry.
  const { versions } = await get('/v1/policy');
  const present = monthAt(now());
  const months = monthsUntil(present, Math.max(1, numberOf(present) - numberOf(monthAt(versions[0].effective)) + 1));
  const closed = months.slice(0, -1);
  let isClosing = false;
  while (closed.length) {
    const found = await find(`/v1/months/${closed[closed.length - 1]}`);
    if (found?.period.closed_at) break;
    isClosing = !!found;
    closed.pop();
  }
  const next = months[closed.length];
  return { months, closed, next, stage: isClosing ? 'closing' : next < present ? 'over' : 'running' };
}

/** @type {(calendar: Calendar, shown: string) => Element} Leads to the months around the one that is shown. */
export function monthChoice({ months, closed }, shown) {
  const end = Math.min(months.length, Math.max(LINKED, months.indexOf(shown) + Math.ceil(LINKED / 2)));
  return h('nav.choice', { 'aria-label': t('months.all') }, months.slice(Math.max(0, end - LINKED), end).map(month =>
    h('a', { href: monthLink(month), 'aria-current': month === shown && 'true' },
      closed.includes(month) ? month : t('month.unclosed', { month }))));
}
