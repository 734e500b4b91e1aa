// The desk's one search: for cards, bills, items and cases. The number of a document must get into no address.
import { isCard, isInstitution, isPerson } from '../target.js';
import { plain } from '../typed.js';
import { t } from '../words.js';
import { itemOf } from './api.js';
import { findCard } from './counter.js';
import { go } from './orders.js';

/** The number of an identity card with a digit or two too few or too many. */
const MISTYPED = /^(?!20)\d{5,7}(?:19|20)\d{7,10}[\dx]$/i;
/** The forms of birth certificates, passports, permits and damaged cards. Some bills have them, too. */
const DOCUMENT = /^([a-z]{1,3}\d{7,12}|\d{14,19}x?)$/i;

/** What was searched for last. It is only in memory. */
export const sought = { text: '' };

/** @param {string} text Without what people type between the groups of a number. */
const joined = text => plain(text).replace(/[ -]/g, '');

/** @param {string} text True if only the clerk can tell whether it names a person or a bill. */
export const mayBeDocument = text => DOCUMENT.test(joined(text)) && !isInstitution(text.toUpperCase());

/** What the search says while somebody types. */
export const target = () => null;

/** @param {string} typed Goes where it leads. Returns what to say if it leads nowhere. */
export function follow(typed) {
  const text = plain(typed), id = text.toLowerCase();
  if (!/\d/.test(text)) return t('search.examples');
  // The ids of items and of persons look alike.
  if (isPerson(id)) itemOf(id).then(() => go(`#/item/${id}`), () => go(`#/person/${id}`));
  else if (isCard(text) || isCard(joined(text)) || MISTYPED.test(joined(text))) findCard(typed);
  else {
    sought.text = text;
    go('#/found');
  }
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
