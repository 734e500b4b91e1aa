// 待复核 and 我的业务: the items that wait for an approver, and a clerk's own latest ones.
import { h } from '../dom.js';
import { answer, badge, section } from '../parts.js';
import { minute, t } from '../words.js';
import { itemsOf, me, worksAs } from './api.js';
import { subjectOf, titleOf } from './explain.js';
import { clerkName, officeName } from './names.js';

/** @typedef {import('./api.js').Item} Item */

/** The pause after which a list is asked for again. */
const AGAIN_MS = 15_000;
/** @type {Record<string, string>} The console's sign for each state. */
const SIGNS = { done: 'paid', waiting: 'due', applied: 'due', declined: 'fault', unknown: 'trouble', lost: 'trouble', refused: 'fault', partly_done: 'trouble', rejected: 'fault' };

/** @param {Item} item */
function stateOf({ state, maker, may }) {
  const isBarred = state === 'waiting' && worksAs('approver') && !may.includes('approve') && !may.includes('withdraw');
  const key = isBarred ? 'list.others' : state === 'waiting' && maker.login === me.login ? 'list.own' : `stage.${state}`;
  return badge(SIGNS[state] || 'none', t(key));
}

/** @type {(items: Item[], hasMaker: boolean) => Element|false} */
export function itemTable(items, hasMaker) {
  /** @param {Item} item */
  const row = item => h('tr', h('td', h('a', { href: `#/item/${item.id}` }, titleOf(item)), h('p.muted', subjectOf(item))),
    hasMaker && h('td', clerkName(item.maker), h('p.muted', officeName(item.office)),
      item.checker && h('p.muted', `${t('slip.checker')} ${clerkName(item.checker)}`)),
    h('td', minute(item.made_at)), h('td', stateOf(item)));
  const heads = ['list.what', hasMaker && 'slip.maker', 'slip.made', 'state'];
  return items.length > 0 && h('table.items', h('thead', h('tr', heads.map(key => key && h('th', t(key))))), h('tbody', items.map(row)));
}

/** @type {(query: string, items: Item[], frame: import('../frame.js').Frame) => void} Draws the page anew only if it has changed. */
function watch(query, items, { live, again }) {
  const states = (/** @type {Item[]} */ all) => all.map(item => item.id + item.state).join();
  const ask = async () => !document.hidden && states(await itemsOf(query).catch(() => items)) !== states(items) && again(0);
  const timer = setInterval(ask, AGAIN_MS);
  live(() => clearInterval(timer));
}

/** @type {import('../frame.js').Page} The oldest comes first, and those that the reader cannot approve come last. */
export async function inboxPage(_, frame) {
  const [items, lost] = await Promise.all([itemsOf('list=inbox'), itemsOf('list=lost')]), oldest = [...items].reverse();
  const mine = oldest.filter(item => item.may.includes('approve')), others = oldest.filter(item => !mine.includes(item));
  watch('list=inbox', items, frame);
  return h('div.listing', answer(t(mine.length ? 'list.inbox' : 'list.inbox.none', { count: mine.length }), t('list.inbox.more')),
    itemTable([...mine, ...others], true),
    lost.length > 0 && section(t('list.lost'), h('p', t('list.lost.more')), itemTable(lost, true)));
}

/** @type {import('../frame.js').Page} */
export async function minePage(_, frame) {
  const items = await itemsOf('list=mine'), count = items.filter(({ state }) => ['waiting', 'unknown', 'applied', 'lost'].includes(state)).length;
  watch('list=mine', items, frame);
  return h('div.listing', answer(t(count ? 'list.mine' : items.length ? 'list.mine.closed' : 'list.mine.none', { count }), t('list.mine.more')),
    itemTable(items, false));
}
