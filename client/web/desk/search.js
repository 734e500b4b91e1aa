// The search at the top of the desk. It takes ids, and treats all else as a document, which must get into no address.
import { isCard, isPerson } from '../target.js';
import { plain } from '../typed.js';
import { t } from '../words.js';
import { itemOf } from './api.js';
import { findCard } from './counter.js';
import { go } from './orders.js';

/** What the search says while somebody types. */
export const target = () => null;

/** @param {string} typed Goes where it leads. Returns what to say if it leads nowhere. */
export function follow(typed) {
  const text = plain(typed).toLowerCase();
  if (!/\d/.test(text)) return t('search.examples');
  // The ids of items and of persons look alike.
  if (isPerson(text)) itemOf(text).then(() => go(`#/item/${text}`), () => go(`#/person/${text}`));
  else if (/^\d{1,15}-\d{1,4}$/.test(text) && !isCard(text.replace('-', ''))) go(`#/payment/${text}`);
  else findCard(typed);
  return '';
}

// A card reader types wherever the focus is.
addEventListener('keydown', event => {
  const isCommand = event.ctrlKey || event.metaKey || event.altKey;
  const isField = /** @type {Element} */ (event.target).matches('input:not([type=radio]):not([type=checkbox]), textarea, select');
  if (isCommand || isField || !/^[\dA-Z]$/.test(event.key)) return;
  const input = /** @type {HTMLInputElement} */ (document.querySelector('.search input'));
  input.value = '';
  input.focus();
});
