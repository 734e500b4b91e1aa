// What is to be done over all months, and what waits for somebody else.
import { h, put } from '../dom.js';
import { section } from '../parts.js';
import { Problem } from '../server.js';
import { t } from '../words.js';
import { itemOf } from './api.js';
import { subjectOf, titleOf } from './explain.js';
import { monthWords } from './month-calendar.js';
import { clerkName } from './names.js';
import { troubleWords } from './refusals.js';

/**
 * @typedef {object} Task
 * @property {string} kind One of `OURS` or `THEIRS`.
 * @property {string} month
 * @property {string} words
 * @property {string} href
 * @property {string} label The words of its link.
 * @property {import('./api.js').Item} [item] The open item that it stands for.
 */
/** @typedef {(month: string) => Promise<Task[]>} Survey Finds the tasks of a closed month. */

/** The kinds of tasks in the order in which they are done, and the kinds of waiting. */
const OURS = ['approve', 'close', 'accept', 'confirm', 'disputed', 'pay'];
const THEIRS = ['item', 'unclosed', 'recalled', 'contested', 'unconfirmed', 'unpaid'];
/** The time for which a month without tasks is not read again. A recall can open any month, however old it is. */
const SETTLED_MS = 600_000;
/** The pause after which open items are asked for again. */
const AGAIN_MS = 15_000;

/** @type {Map<string, number>} The time at which each such month was read. */
const settled = new Map();

/** @type {(month: string, item: import('./api.js').Item) => Task} */
export function itemTask(month, item) {
  const kind = item.may.includes('approve') ? 'approve' : 'item';
  const values = { title: titleOf(item), subject: subjectOf(item), maker: clerkName(item.maker) };
  const words = t(item.state === 'unknown' ? 'todo.unknown' : `todo.${kind}`, values);
  return { kind, month, words, item, href: `#/item/${item.id}`, label: t(kind === 'approve' ? 'go.approve' : 'go.look') };
}

/** @type {(tasks: Task[], kinds: string[]) => Task[]} Those of some kinds, the oldest month first. */
const ordered = (tasks, kinds) => tasks.filter(task => kinds.includes(task.kind))
  .sort((a, b) => a.month.localeCompare(b.month) || kinds.indexOf(a.kind) - kinds.indexOf(b.kind));

/** @type {(name: string, tasks: Task[]) => Element|false} */
const taskList = (name, tasks) => tasks.length > 0 && section(t(`todo.${name}`), h(`ol.todo.${name}`,
  tasks.map(({ month, words, href, label }) => h('li', h('span.muted', monthWords(month)), h('span', words),
    h('a', { href, 'aria-label': `${label}${t('month.colon')}${monthWords(month)}${t('comma')}${words}` }, label)))));

/** @type {(tasks: Task[], frame: import('../frame.js').Frame) => void} Draws the page anew once an open item has moved on. */
function watch(tasks, { live, again }) {
  /** @param {Task} task */
  const hasMoved = async ({ item }) => !!item && (await itemOf(item.id).catch(() => item)).state !== item.state;
  const ask = async () => !document.hidden && (await Promise.all(tasks.map(hasMoved))).includes(true) && again(0);
  const timer = setInterval(ask, AGAIN_MS);
  live(() => clearInterval(timer));
}

/**
 * The headline and the lists. They begin with the tasks that are known, and grow while the other months are read.
 * @param {Task[]} known
 * @param {string[]} unread Closed months, the oldest first.
 * @param {Survey} survey
 * @param {import('../frame.js').Frame} frame
 */
export function taskBoard(known, unread, survey, frame) {
  const tasks = [...known];
  const months = unread.filter(month => Date.now() - (settled.get(month) || 0) > SETTLED_MS);
  const headline = h('h1');
  const progress = h('p', { role: 'status' });
  const lists = h('div.board');
  let isLeft = false;
  frame.live(() => { isLeft = true; });
  known.forEach(task => settled.delete(task.month));
  watch(tasks, frame);

  const drawLists = () => lists.replaceChildren(
    ...[taskList('ours', ordered(tasks, OURS)), taskList('theirs', ordered(tasks, THEIRS))].filter(list => !!list));
  function drawHeadline() {
    const count = ordered(tasks, OURS).length;
    put(headline, t(count ? 'todo.count' : months.length ? 'page.month' : 'todo.none', { count }));
    put(progress, t(months.length ? 'todo.reading' : 'todo.read'));
  }
  async function readOn() {
    while (months.length && !isLeft) {
      const month = months[months.length - 1];
      const found = await survey(month);
      months.pop();
      tasks.push(...found);
      if (found.length) drawLists();
      else settled.set(month, Date.now());
      drawHeadline();
    }
  }

  drawLists();
  drawHeadline();
  readOn().catch(problem => {
    if (!(problem instanceof Problem)) throw problem;
    put(progress, t('todo.failed', { cause: troubleWords(problem) }));
  });
  return [h('header.answer', headline, progress), lists];
}
