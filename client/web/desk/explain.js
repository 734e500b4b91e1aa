// Puts an item into words: before it is sent, for its approver, and on its slip.
import { h } from '../dom.js';
import { facts } from '../parts.js';
import { money, short, t } from '../words.js';
import { counterTypes } from './counter-words.js';
import { generalType } from './general-words.js';
import { measureTypes } from './measure-words.js';
import { clearingTypes } from './month-item.js';
import { runTypes } from './month-run.js';
import { settingType } from './setting-words.js';
import { typeOf } from './steps.js';

/** @typedef {import('./api.js').Item} Item */
/**
 * @typedef {Object} Explanation
 * @property {Array<string|Element|false>} will What will happen, in whole sentences. They are shown until the item is decided.
 * @property {Array<any[]|false>} facts Terms and values: for whom, and which amounts. They are always shown.
 * @property {Element|false} [details] Follows the facts, such as a table of lines.
 * @property {Array<string|false>} [notes] What the slip says below the facts.
 * @property {{href: string, label: string}[]} [next] What to do when it is done, the likeliest first.
 * @property {{href: string, label: string}} [back] The page of the item's subject.
 * @property {string} [headline] Stands for "done" if that would promise too much.
 * @property {boolean} [isPending] True while the slip waits for something. It is then explained again and again.
 * @property {string[]} [persons] Whom it concerns. An approver can compare their cards, and they sign the slip.
 */
/**
 * The words for the items that begin with one transaction type. Its name is the text `type.NAME`.
 * @typedef {Object} TypeWords
 * @property {(item: Item) => string} subject A few words for lists. It asks nobody.
 * @property {(item: Item) => Explanation | Promise<Explanation>} explain
 * @property {(item: Item) => string} [title] Stands for the transaction type's name.
 */

/** @type {Record<string, TypeWords>} */
const types = { ...counterTypes, ...clearingTypes, ...runTypes, ...measureTypes };

/** The transaction types whose results never have events. */
const WITHOUT_EVENTS = [...Object.keys(runTypes), 'adjust_disbursement', 'name_institution'];

/** @param {Item} item */
const wordsOf = item => item.replacement ? settingType : types[typeOf(item.steps[0])] || generalType;

/** @param {Item} item */
export const titleOf = item => wordsOf(item).title?.(item) || t(`type.${typeOf(item.steps[0])}`);

/** @param {Item} item */
export const subjectOf = item => wordsOf(item).subject(item);

/** @type {(item: Item) => Promise<Explanation>} */
export async function explain(item) {
  const words = await wordsOf(item).explain(item);
  // After a long outage or a restore, the desk learns that a transaction was done, but not with which amounts.
  const isBare = item.state === 'done' && !item.application &&
    item.steps.some(step => !step.result?.events.length && !WITHOUT_EVENTS.includes(typeOf(step)));
  return isBare ? { ...words, headline: undefined, notes: [t('slip.bare')] } : words;
}

/** @param {Item} item Why work that one clerk may usually finish needs a second person. */
function concernWords({ concern, masks }) {
  if (!concern) return false;
  const { kind, person = '', sum = '0', threshold = '0' } = concern;
  return h('li', h('b', t(`concern.${kind}`, { person: masks[person] || short(person), sum: money(sum), threshold: money(threshold) })));
}

/** @param {Item} item */
const referenceWarnings = item => Object.entries(item.same_references).map(([reference, other]) =>
  h('li', h('strong.warning', t('form.reference', { reference })), ' ', h('a', { href: `#/item/${other}` }, t('form.other'))));

/** @type {(item: Item, words: Explanation) => HTMLElement} What will happen. The maker and the approver read the same. */
export const preview = (item, words) => h('div.preview', { tabindex: -1, role: 'group', 'aria-label': t('form.will') },
  h('h2', t('form.will')),
  h('ul', referenceWarnings(item), words.will.filter(Boolean).map(sentence => h('li', sentence)), concernWords(item)),
  facts(words.facts), words.details,
  item.state === 'draft' && h('p.muted', t(item.needs_approval ? 'form.eyes' : 'form.once')));
