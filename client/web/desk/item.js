// 业务单: an item before it is decided, and its outcome. Loading this page never sends anything by itself.
import { h, put } from '../dom.js';
import { answer, facts, section } from '../parts.js';
import { Problem } from '../server.js';
import { second, t } from '../words.js';
import { forecastAgain, itemOf, me, worksAs } from './api.js';
import { cardField, maskOf, withOwner } from './card.js';
import { explain, preview, titleOf } from './explain.js';
import { Mistake, noteField } from './fields.js';
import { mistakeOf, plainForm } from './form.js';
import { clerkName } from './names.js';
import { order, orders } from './orders.js';
import { refusalWords } from './refusals.js';
import { exactly, record, slip } from './slip.js';
import { isDone, refusalOf } from './steps.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('./explain.js').Explanation} Explanation */

/** The first and the longest pause between two questions about an open item. */
const FIRST_PAUSE_MS = 500, LONGEST_PAUSE_MS = 10_000;
/** The pause from which on an approver's figures are forecast again with each question, if the item has few steps. */
const FORECAST_PAUSE_MS = 2000, WATCHED_STEPS = 10;

/** @param {Item} item */
const hasSlip = ({ state }) => ['done', 'partly_done', 'applied', 'declined'].includes(state);
/** @param {Item} item True while it can still be sent. Afterwards, its forecast says nothing true. */
const isUnsent = ({ state }) => state === 'draft' || state === 'waiting';

/** @type {Map<string, Problem>} Why the desk has refused an order, until the item's page has said so. */
const refusedOrders = new Map();

/**
 * Asks for an item. While the desk has not answered an order, the order is repeated, and the outcome is unknown.
 * @param {string} id
 * @returns {Promise<Item>}
 */
async function fetchItem(id) {
  const given = orders.get(id);
  if (!given) return itemOf(id);
  const asked = given.answer || given.repeat();
  given.answer = null;
  try {
    const item = await asked;
    orders.delete(id);
    return item;
  } catch (problem) {
    if (!(problem instanceof Problem)) throw problem;
    // Without a reason, the answer is not the desk's own.
    if (!problem.reason && (!problem.status || problem.status >= 500)) return { ...given.item, state: 'unknown', may: [] };
    orders.delete(id);
    refusedOrders.set(id, problem);
    return itemOf(id);
  }
}

/** @type {(item: Item) => Promise<Item|undefined>} Whoever decides on an item gets the figures of this moment, if the ledger answers. */
async function freshFor(item) {
  if (!item.may.includes('approve') && !item.may.includes('send')) return undefined;
  return forecastAgain(item).catch(problem => problem instanceof Problem ? undefined : Promise.reject(problem));
}

/** @param {Item} item Its figures, without the times, which move with each forecast. */
const figuresOf = ({ steps, particulars }) => JSON.stringify([steps, particulars], (key, value) => /_at$/.test(key) ? undefined : value);

/** @type {(item: Item, words: Explanation, frame: import('../frame.js').Frame) => void} Shows the page anew when it has changed. */
function watch(item, words, { live, again }) {
  let timer = 0, isOver = false;
  /** @param {number} pause */
  async function ask(pause) {
    const latest = document.hidden && item.state !== 'unknown' ? item : await fetchItem(item.id).catch(() => item);
    const isWatched = item.may.includes('approve') && item.steps.length <= WATCHED_STEPS && pause >= FORECAST_PAUSE_MS && !document.hidden;
    const isNew = latest.state !== item.state || latest.is_given_up !== item.is_given_up ||
      isWatched && figuresOf(await freshFor(latest) || item) !== figuresOf(item) ||
      latest.state === 'done' && !document.hidden && !(await explain(latest)).isPending;
    if (isOver) return;
    if (isNew) again(0);
    else timer = window.setTimeout(ask, pause, Math.min(pause * 1.3, LONGEST_PAUSE_MS));
  }
  timer = window.setTimeout(ask, FIRST_PAUSE_MS, FIRST_PAUSE_MS);
  live(() => {
    isOver = true;
    clearTimeout(timer);
  });
}

/** @param {Item} item Why steps are refused: each reason once. */
const reasons = ({ steps }) => [...new Set(steps.flatMap(step => refusalOf(step) || []).map(refusalWords))].join(t('reader.gap'));

/** @param {Item} item Names the advice below the headline. */
function adviceFor({ state, may, maker, outdated_by: cause }) {
  if (state === 'outdated') return `outdated.${cause || 'records'}`;
  if (may.includes('approve')) return 'review';
  return state === 'waiting' && maker.login === me.login && worksAs('approver') ? 'own' : state;
}

/** @type {(item: Item, words: Explanation) => Element} */
function headline(item, words) {
  const { state, steps, checker } = item, what = titleOf(item);
  if (state === 'applied' || state === 'declined') return answer(words.headline, '', state === 'applied' ? 'behind' : 'down');
  if (state === 'done') return answer(words.headline || t('item.done', { what }), '', words.isPending ? 'behind' : 'well');
  const done = steps.filter(step => isDone(step.result)).length;
  const values = { what, done, count: steps.length, checker: checker && clerkName(checker), why: item.checker_note || reasons(item) };
  if (item.is_given_up) return answer(t('item.given_up', values), t('item.given_up.more'), 'behind');
  if (state === 'lost') return answer(t('item.lost', values), t('item.lost.more'), 'behind');
  if (item.lost_at && state !== 'unknown') return answer(t('item.not_repeated', values), t('item.not_repeated.more', values), 'down');
  const isRefused = state === 'refused' || state === 'partly_done';
  return answer(t(`item.${state}`, values), t(`item.${adviceFor(item)}.more`, values), isRefused ? 'down' : 'well');
}

/** @param {string[]} persons The ledger has no names, so an approver compares the card on the papers with the item's ids. */
function comparison(persons) {
  const verdict = h('output');
  const form = plainForm({ key: 'compare', fields: [cardField({ name: 'card', label: t('card.number') })],
    end: h('p.buttons', h('button', t('item.compare')), verdict), changed: () => put(verdict, ''), submit({ card }) {
      if (!persons.includes(card)) throw new Mistake('card', t('item.compare.no'));
      put(verdict, t('item.compare.yes', { card: maskOf(card) }));
    } });
  return section(t('item.compare.title'), form);
}

/** @param {Item} item */
function rejection(item) {
  const form = plainForm({ key: 'reject', fields: [noteField({ label: t('item.why'), isOptional: false })],
    end: h('p.buttons', h('button', t('item.reject'))), submit: ({ note }) => order(item, 'reject', { note }) });
  return h('section.reject', { 'aria-label': t('item.reject') }, form);
}

/** @type {(item: Item, words: Explanation, isFresh: boolean) => any[]} What will happen, and what the reader can do about it. */
function review(item, words, isFresh) {
  const count = item.steps.filter(refusalOf).length, isHopeless = count === item.steps.length;
  const obstacle = count > 0 && h('strong.warning', t(isHopeless ? 'item.hopeless' : 'item.hindered', { count, why: reasons(item) }));
  const age = !isFresh && h(item.may.includes('approve') ? 'strong.warning' : 'span.muted', t('item.figures', { time: second(item.made_at) }));
  /** @type {(action: import('./api.js').Action, tag: string, word: string) => any} */
  const button = (action, tag, word) =>
    item.may.includes(action) && h(tag, { type: 'button', onclick: () => order(item, action) }, t(word));
  return [preview(item, { ...words, will: [obstacle, ...isHopeless ? [] : words.will, age] }),
    h('p.buttons', button('send', 'button.primary', item.needs_approval ? 'form.submit' : 'form.confirm'),
      button('approve', 'button.primary', 'item.approve'), item.state === 'waiting' && button('withdraw', 'button', 'item.withdraw')),
    item.may.includes('reject') && rejection(item)];
}

/** @type {(item: Item, words: Explanation) => Element} Where the work goes on. */
function onward(item, words) {
  const isOwn = item.maker.login === me.login;
  const links = [...isOwn && item.state === 'done' && words.next || [],
    isOwn && words.persons && { href: '#/counter', label: t('next.counter') },
    !isOwn && worksAs('approver') && { href: '#/inbox', label: t('next.inbox') }, words.back];
  return h('p.buttons.onward', hasSlip(item) && h('button.primary', { type: 'button', onclick: () => print() }, t('slip.print')),
    links.map(link => link && h('a.button', { href: link.href }, link.label)));
}

/** @type {(item: Item, words: Explanation, isFresh: boolean) => any[]} */
function body(item, words, isFresh) {
  if (hasSlip(item)) return [h('div.paper', onward(item, words), slip(item, words), exactly(item, words))];
  const mayCompare = item.may.includes('approve') && me.has_person_key && words.persons;
  const aside = h('aside', section(t('item.record'), record(item)), mayCompare && comparison(mayCompare));
  if (isUnsent(item)) return [h('div.paper', review(item, words, isFresh), onward(item, words)), aside];
  return [h('div.paper', onward(item, words), h('div.preview', h('h2', t('item.asked')), facts(words.facts), words.details),
    exactly(item, words)), aside];
}

/** @type {import('../frame.js').Page} */
export async function itemPage([id = ''], frame) {
  const stored = await fetchItem(id).catch(problem => [400, 404].includes(problem.status) ? null : Promise.reject(problem));
  if (!stored) {
    return h('div.lookup', answer(t('item.missing'), t('item.missing.more')), h('p.links', h('a', { href: '#/' }, t('reader.home'))));
  }
  const fresh = await freshFor(stored), item = fresh || stored;
  const words = await explain(isUnsent(item) ? item : { ...item, steps: item.steps.map(step => ({ ...step, forecast: undefined })) });
  const refusal = refusedOrders.has(id) && mistakeOf(refusedOrders.get(id));
  refusedOrders.delete(id);
  if (isUnsent(item) || ['unknown', 'applied', 'lost'].includes(item.state) || item.state === 'done' && words.isPending) watch(item, words, frame);
  return h(hasSlip(item) ? 'div.item.printable' : 'div.item', { 'data-stage': item.state }, withOwner(headline(item, words), words.persons),
    refusal && h('p.error.foot', { role: 'alert' }, refusal.message, ' ', refusal.link), body(item, words, !!fresh));
}
