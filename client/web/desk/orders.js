// What somebody has confirmed, until the desk has answered. The page of the item repeats it if the answer is lost.
import { act } from './api.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {{item: Item, repeat(): Promise<Item>, answer: ?Promise<Item>}} Order */

/** @type {Map<string, Order>} By the ids of their items. */
export const orders = new Map();

/**
 * Asks the desk to act, and opens the item's page, whose address can be loaded again without a second effect.
 * @param {Item} item
 * @param {import('./api.js').Action} action
 */
export function order(item, action, body = {}) {
  if (orders.has(item.id)) return;
  const repeat = () => act(item.id, action, body), answer = repeat();
  answer.catch(() => {}); // The item's page sees the failure.
  orders.set(item.id, { item, repeat, answer });
  go(`#/item/${item.id}`);
}

/** @param {string} hash Opens a page, also if it is the present one. */
export function go(hash) {
  if (location.hash === hash) dispatchEvent(new HashChangeEvent('hashchange'));
  else location.hash = hash;
}

// An order must not be repeated long after it was given, merely because somebody looks at its item.
addEventListener('hashchange', () => {
  for (const id of orders.keys()) if (location.hash !== `#/item/${id}`) orders.delete(id);
});
