// The month's end: what is to be done over all months, and below it one month. The addresses below a month are
// `lines/PAYER/PAYEE`, `task/KIND`, `ACTION/PAYER/PAYEE`, `payees`, `close`, and the anchors.
import { h } from '../dom.js';
import { answer } from '../parts.js';
import { Problem } from '../server.js';
import { t } from '../words.js';
import { me, worksAs } from './api.js';
import { ACTIONS, ALL, bookOf, isProvince, mayPrepare, withPayments } from './month-book.js';
import { calendarOf, monthChoice, monthLink, monthWords } from './month-calendar.js';
import { actionPage, closePage } from './month-forms.js';
import { closingTasks, nationMonth, nationTasks, standingsOf } from './month-nation.js';
import { linesPage, officeMonth, officeTasks, taskPage } from './month-office.js';
import { payeesPage, payeesTask } from './month-payees.js';
import { taskBoard } from './month-tasks.js';
import { officeName } from './names.js';
import { tariffNotice } from './tariffs.js';

/** @typedef {import('./month-calendar.js').Calendar} Calendar */
/** @typedef {import('./month-tasks.js').Task} Task */

/** The pause before a month that is being closed is asked for again. */
const CLOSING_MS = 3000;
/** Places on the page of a month to which an address can lead: its heading, and its first payment. */
const ANCHORS = new Map([['figures', '.shown h2'], ['due', '[data-action=pay]']]);

const isNation = () => me.office === 'national';

/** @type {(month: string) => Promise<{tasks: Task[], draw: () => unknown}>} Reads a closed month. */
async function readMonth(month) {
  if (isNation()) {
    const standings = await standingsOf(month);
    return { tasks: nationTasks(month, standings), draw: () => nationMonth(month, standings) };
  }
  const book = await bookOf(month);
  return { tasks: officeTasks(book), draw: () => officeMonth(book) };
}

/** @type {(calendar: Calendar, month: string) => Element[]} Says why a month has no lines yet. */
function unclosedMonth({ months, next, stage }, month) {
  const isOver = month < months[months.length - 1];
  const why = !isOver ? 'running' : month > next ? 'later' : stage;
  return [
    h('p', t(`unclosed.${why}`, { next: monthWords(next) })),
    h('p.links', h('a', { href: `#/months/${month}` }, t('unclosed.figures'))),
  ];
}

/** @type {(calendar: Calendar) => Promise<Task[]>} What there is to do, or to wait for, before the next month is closed. */
async function nextTasks(calendar) {
  const { next: month, stage } = calendar;
  if (isNation() && stage === 'over') return closingTasks(calendar);
  return stage === 'running' && !isNation() ? []
    : [{ kind: 'unclosed', month, words: t(`todo.${stage}`), href: monthLink(month, 'figures'), label: t('go.look') }];
}

/** @type {(calendar: Calendar, month: string, frame: import('../frame.js').Frame) => Promise<Element>} */
async function overview(calendar, month, frame) {
  const [shown, upcoming] = await Promise.all([calendar.closed.includes(month) ? readMonth(month) : null, nextTasks(calendar)]);
  if (calendar.stage === 'closing') frame.again(CLOSING_MS);
  const others = calendar.closed.filter(other => other !== month);
  const head = isNation() || isProvince()
    ? taskBoard([...upcoming, ...shown ? shown.tasks : []], others, async other => (await readMonth(other)).tasks, frame)
    : answer(t('month.city', { name: officeName(me.office) }), t('month.city.more'));
  const pays = calendar.closed.length > 0 && !isNation() && worksAs('finance', 'approver', 'auditor');
  return h('div.month', head, pays && payeesTask(calendar.closed, month), h('section.shown',
    h('header', h('h2', { tabindex: -1 }, monthWords(month)), monthChoice(calendar, month)), shown ? shown.draw() : unclosedMonth(calendar, month)));
}

/** @type {(month: string, address: string[]) => Promise<?Element>} A page below a closed month of a province or a city. */
async function pageBelow(month, [name, first = ALL, second = ALL]) {
  if (name === 'lines') return linesPage(await withPayments(await bookOf(month)), first, second);
  if (name === 'payees') return payeesPage(month);
  if (name === 'task') return taskPage(await bookOf(month), first);
  const action = ACTIONS.find(known => known === name);
  if (!action) return null;
  if (!mayPrepare()) throw new Problem(403);
  return actionPage(await bookOf(month), action, first, second);
}

/** @type {import('../frame.js').Page} */
export async function monthPage([given, ...below], frame) {
  const calendar = await calendarOf();
  const { months, closed, next } = calendar;
  const month = months.includes(given) ? given : closed[closed.length - 1] || next;
  // A form never stands in for that of another month.
  if (month === given && isNation() && below[0] === 'close' && mayPrepare()) return closePage(month);
  const page = !isNation() && closed.includes(given) && await pageBelow(month, below) || await overview(calendar, month, frame);
  const notice = below.length === 0 && await tariffNotice(me.office);
  if (notice) page.append(notice);
  const anchor = ANCHORS.get(below[0]);
  if (anchor) page.querySelector(anchor)?.setAttribute('data-focus', '');
  return page;
}
