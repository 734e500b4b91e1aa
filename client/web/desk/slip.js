// The record of an item: who made and approved it, what is sent, and the slip to print.
import { h } from '../dom.js';
import { details, facts } from '../parts.js';
import { second, t } from '../words.js';
import { titleOf } from './explain.js';
import { clerkName, officeName } from './names.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('./explain.js').Explanation} Explanation */

/** @param {Item} item The ids of its decisions. Of many, only the first and the last are named. */
function decisions({ steps }) {
  const ids = steps.flatMap(({ result }) => result && Number(result.index) ? [`${result.index}-${result.place || 0}`] : []);
  return ids.length > 3 ? t('slip.many', { first: ids[0], last: ids[ids.length - 1], count: ids.length }) : ids.join(t('list.comma'));
}

/** @param {Item} item Who has done what, and when. */
export const record = item => facts([
  [t('slip.office'), officeName(item.office)], [t('slip.maker'), clerkName(item.maker)], [t('slip.made'), second(item.made_at)],
  item.note && [t('form.note'), item.note], item.checker && [t('slip.checker'), clerkName(item.checker)],
  item.checked_at && [t('slip.checked'), second(item.checked_at)], item.checker_note && [t('item.why'), item.checker_note],
  [t('slip.item'), h('code', item.id)],
]);

/** @type {(item: Item, words: Explanation) => Element} The ids and the transactions of an item that has ended, for auditors. */
export function exactly(item, { persons = [] }) {
  const text = item.steps.map(step => JSON.stringify(step.transaction)).join('\n');
  const ids = persons.map(id => [t('person.id'), item.masks[id], ' ', h('code', id)]);
  return details(facts([decisions(item) && [t('slip.decision'), decisions(item)], ...ids]),
    h('pre.exactly', { tabindex: 0, role: 'group', 'aria-label': t('item.sent', { count: item.steps.length }) }, text));
}

/** @type {(item: Item, words: Explanation) => Element} */
export const slip = (item, words) => h('article.slip',
  h('header', h('p', t('slip.scheme')), h('h2', t('slip.title', { what: titleOf(item) }))),
  facts([[t('slip.outcome'), h('b', item.state !== 'partly_done' && words.headline || t(`stage.${item.state}`))], ...words.facts]),
  words.details, h('ul', (words.notes || []).filter(Boolean).map(note => h('li', note))), record(item),
  h('footer', (words.persons ? ['slip.sign', 'slip.stamp'] : ['slip.sign.maker', 'slip.sign.checker']).map(key => h('p', t(key)))));
