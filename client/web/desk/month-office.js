// A closed month of a province or of a city: its tasks, its figures by province, and lists of its lines.
import { h } from '../dom.js';
import { byProvince, isConfirmed, totalOf } from '../lines.js';
import { answer } from '../parts.js';
import { count, t, yuan } from '../words.js';
import { me, worksAs } from './api.js';
import {
  ALL, allows, between, coveredBy, isProvince, mayPrepare, partiesOf, weHaveConfirmed, wePay, weReceive,
} from './month-book.js';
import { monthLink, monthWords } from './month-calendar.js';
import { downloads } from './files.js';
import { groupButtons, groupName, lineTables, provinceTables, sumsByDirection } from './month-tables.js';
import { itemTask } from './month-tasks.js';

/** @typedef {import('./month-book.js').Book} Book */
/** @typedef {import('./month-book.js').Line} Line */
/** @typedef {import('./month-tasks.js').Task} Task */

/** The most lines of several provinces that one page lists. */
const MAX_LISTED = 200;

/**
 * The kinds of tasks: their lines, and the figure that says how much is at stake. Without one, the lines may go
 * in several directions, whose amounts are never added to each other.
 * @type {Record<string, {has: (line: Line) => boolean, figure?: keyof import('../lines.js').Figures}>}
 */
const KINDS = {
  accept: { has: line => allows('accept', line), figure: 'recall' },
  confirm: { has: line => coveredBy('confirm', [line]).length > 0 },
  disputed: { has: line => allows('confirm', line) && line.disputes.length > 0 },
  pay: { has: line => allows('pay', line), figure: 'outstanding' },
  recalled: { has: line => line.recall > 0 && !weReceive(line), figure: 'recall' },
  contested: { has: line => weHaveConfirmed(line) && !isConfirmed(line) && line.disputes.length > 0 },
  unconfirmed: { has: line => weHaveConfirmed(line) && !isConfirmed(line) && !line.disputes.length },
  unpaid: { has: line => !wePay(line) && isConfirmed(line) && line.toPayee > 0, figure: 'toPayee' },
};

/** @type {(month: string, kind: string, lines: Line[]) => {href: string, label: string}} Where the work on a task goes on. */
function nextStep(month, kind, lines) {
  const groups = byProvince(lines, me.office);
  if (mayPrepare() && kind === 'confirm') return { href: monthLink(month, kind, ALL, ALL), label: t('go.confirm') };
  if (mayPrepare() && kind === 'pay') {
    const href = groups.length === 1 ? monthLink(month, kind, ...partiesOf(groups[0])) : monthLink(month, kind, me.office, ALL);
    return { href, label: t('act.pay') };
  }
  const isOurs = mayPrepare() && (kind === 'accept' || kind === 'disputed');
  return { href: monthLink(month, 'task', kind), label: t(isOurs ? 'go.handle' : 'go.look') };
}

/** @type {(book: Book) => Task[]} */
export function officeTasks({ month, lines, items }) {
  const tasks = Object.entries(KINDS).flatMap(([kind, { has, figure }]) => {
    const found = lines.filter(has);
    const amount = figure ? yuan(totalOf(found)[figure]) : sumsByDirection(found, me.office);
    const words = t(`todo.${kind}`, { count: count(found.length), amount });
    return found.length ? [{ kind, month, words, ...nextStep(month, kind, found) }] : [];
  });
  return [...items.map(item => itemTask(month, item)), ...tasks];
}

/** @param {Book} book Its files, and its figures by province. */
export const officeMonth = book => [
  worksAs('finance', 'approver', 'auditor') && downloads(book.month),
  book.lines.length ? provinceTables(book) : h('p', t('pair.none')),
  book.lines.length > 0 && h('p.muted', t(isProvince() ? 'month.legend' : 'month.legend.city')),
];

/**
 * A page with some lines of a month. Too many of several provinces are shown as the rows of these provinces.
 * @type {(book: Book, subject: string, lines: Line[], buttons?: Element[]) => Element}
 */
function listPage(book, subject, lines, buttons = []) {
  const { month } = book;
  const groups = byProvince(lines, me.office);
  const isLong = lines.length > MAX_LISTED && groups.length > 1;
  const tables = !isLong ? lineTables(month, lines) : provinceTables({ ...book,
    lines: groups.flatMap(group => between(book.lines, partiesOf(group)[0], partiesOf(group)[1])) });
  return h('div.month', h('p.back', h('a', { href: monthLink(month) }, t('month.back'))),
    answer(`${monthWords(month)}${t('month.colon')}${subject}`, t(isLong ? 'month.lines.many' : 'month.lines', { count: count(lines.length) })),
    buttons.length > 0 && h('p.together', h('span', t('month.together')), buttons), tables);
}

/** @type {(book: Book, payer: string, payee: string) => Element} The lines of one row of the payment order. */
export function linesPage(book, payer, payee) {
  const found = between(book.lines, payer, payee);
  const groups = byProvince(found, me.office);
  if (groups.length !== 1) return listPage(book, t('group.all'), found);
  const [group] = groups;
  return listPage(book, groupName(group), found, mayPrepare() && found.length > 1 ? groupButtons(book.month, group) : []);
}

/** @type {(book: Book, kind: string) => ?Element} The lines of a task, if there is such a kind. */
export const taskPage = (book, kind) =>
  Object.keys(KINDS).includes(kind) ? listPage(book, t(`listed.${kind}`), book.lines.filter(KINDS[kind].has)) : null;
