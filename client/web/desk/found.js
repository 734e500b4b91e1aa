// What the search has found: the items of a case or a reference. Without any, it goes on to the bill or the transfer.
import { h } from '../dom.js';
import { answer } from '../parts.js';
import { find } from '../server.js';
import { target } from '../target.js';
import { t } from '../words.js';
import { searchItems } from './api.js';
import { counterPage, findCard } from './counter.js';
import { itemTable } from './lists.js';
import { go } from './orders.js';
import { mayBeDocument, sought } from './search.js';

const LISTED_ITEMS = 50;

/** @param {string} text The address of the ledger's record that it may name. Empty if it can name none. */
async function recordAddress(text) {
  if (/^\d{1,15}-\d{1,4}$/.test(text) && !mayBeDocument(text)) {
    const transfer = await find(`/v1/cases/${text}`);
    return transfer ? `#/person/${transfer.case.person}` : `#/payment/${text}`;
  }
  const href = target(text)?.href || '';
  return href.startsWith('#/payment/') ? href : '';
}

export async function foundPage() {
  const { text } = sought;
  if (!text) return counterPage();
  const [{ items, next }, address] = await Promise.all([
    searchItems({ term: text }, LISTED_ITEMS),
    recordAddress(text),
  ]);
  const isDoubtful = mayBeDocument(text);
  if (address && !items.length && !isDoubtful) {
    location.replace(address);
    return h('div', answer(t('waiting')));
  }
  const key = items.length ? 'found.items' : isDoubtful ? 'found.which' : 'lookup.payment.missing';
  const more = next ? t('found.more') : !items.length && !isDoubtful && t('search.examples');
  const buttons = [
    isDoubtful && h('button', { type: 'button', onclick: () => findCard(text) }, t('found.card')),
    address && h('button', { type: 'button', onclick: () => go(address) }, t('found.bill')),
  ].filter(Boolean);
  return h(
    'div.listing',
    answer(t(key, { text, count: items.length }), more),
    itemTable(items, true),
    h('p.buttons', buttons),
  );
}
