// Asks the desk that serves this page. The ledger's records come through ../server.js, as in the console.
import { get, request } from '../server.js';

/** @typedef {{zh: string, en: string}} Label */
/**
 * A field of the shared form.
 * @typedef {Object} Described
 * @property {string[]} path
 * @property {Label} label
 * @property {string} comment
 * @property {string} form
 * @property {{value: string, label: Label}[]} choices
 * @property {boolean} is_list
 * @property {?string} oneof
 */
/** @typedef {{name: string, label: Label, is_offered: boolean, fields: Described[]}} Catalogued */
/** @typedef {Api.Sent<Api.SetTariff & Api.SetCalendar & Api.SetAreaOpen & Api.SetAccountKeeping>} Version One of any setting. */
/** @typedef {{login: string, name?: string}} Clerk */
/** @typedef {{transaction: Api.Transaction, forecast?: Api.Result, result?: Api.Result}} Step */
/**
 * A relation, a payment or a recovery, as it was when an item was forecast.
 * @typedef {Pick<Api.Relation, 'donor'|'beneficiary'|'kinship'|'unused'> & Pick<Api.Payment, 'institution'|'at'> & Pick<Api.RefundRecord, 'payment'|'amount'|'file'> & {waiting?: string, unused_if_funded?: string}} Particulars
 */
/** @typedef {'send'|'approve'|'reject'|'withdraw'} Action */
/**
 * One piece of work.
 * @typedef {Object} Item
 * @property {string} id
 * @property {'draft'|'waiting'|'unknown'|'applied'|'declined'|'done'|'refused'|'partly_done'|'rejected'|'withdrawn'|'outdated'|'lost'} state
 * @property {string} [lost_at] The time at which the desk has found that a restore of the ledger has undone it.
 * @property {boolean} needs_approval
 * @property {string} office
 * @property {Clerk} maker
 * @property {string} made_at
 * @property {Clerk} [checker]
 * @property {string} [checked_at]
 * @property {string} [note]
 * @property {string} [checker_note]
 * @property {'age'|'records'|'maker'} [outdated_by]
 * @property {boolean} [is_given_up] True if the desk can no longer learn the outcome.
 * @property {Record<string, string>} masks
 * @property {Record<string, string>} references The bank's, by the payees' provinces.
 * @property {{before: Version, after: Version, later: Version[]}} [replacement] What it does to a setting.
 * @property {Record<string, string>} same_references The earlier item that has each of these references, too.
 * @property {{kind: string, person?: string, sum?: string, threshold?: string}} [concern] Why a gift needs a second person.
 * @property {Record<string, Particulars>} [particulars] By the ids of the records that it names.
 * @property {Api.Application} [application] Its application for quota, once that has its answer.
 * @property {string} [recovered] The sum of its recoveries.
 * @property {Action[]} may
 * @property {Step[]} steps
 */

/** Who is signed in. `office` is an area, a province or `national`, and `inbox` the number of items to approve. */
export const me = {
  login: '', name: '', office: '', roles: /** @type {string[]} */ ([]), desk: '', has_person_key: false, inbox: 0,
  has_approver: true, has_provincial_approver: true,
};

/** @param {...string} roles True if whoever is signed in has one of them. */
export const worksAs = (...roles) => roles.some(role => me.roles.includes(role));

/** @type {Map<string, string>} The masked numbers that the desk has shown, by the persons' ids. */
export const masks = new Map();

/**
 * Learns the masks in an answer of the desk.
 * @template {{masks?: Record<string, string>}} Answer
 * @param {Answer} answer
 */
function withMasks(answer) {
  Object.entries(answer.masks || {}).forEach(([person, mask]) => masks.set(person, mask));
  return answer;
}

/** @type {Map<string, Catalogued>} The transaction types of the shared form, with their fields. */
export const catalogue = new Map();

/** Asks who is signed in. After a change of shift, nothing of the last person's work stays in the page. */
export async function askWho() {
  const found = await get('/desk/me');
  if (me.login && found.login !== me.login) location.reload();
  if (!catalogue.size) for (const type of (await get('/desk/transaction-types')).types) catalogue.set(type.name, type);
  Object.assign(me, withMasks(found));
}

/** @type {(body: object) => RequestInit} */
export const posting = body => ({ method: 'POST', headers: { 'content-type': 'application/json', 'gongji-desk': '1' }, body: JSON.stringify(body) });

/**
 * @param {string} path
 * @param {object} body
 * @param {number} [extra] Further milliseconds for the answer.
 * @returns {Promise<any>}
 */
const post = (path, body, extra) => request(path, posting(body), extra);

/** The time that the forecast of each transaction may add. The item of a month's end can have thousands. */
const FORECAST_MS = 60;

/**
 * Returns the id of the person who has a document.
 * @param {{type: string, number: string, allow_odd?: boolean}} card
 * @returns {Promise<{person: string, mask: string, is_odd: boolean}>}
 */
export const identify = card => post('/desk/identify', card);

/**
 * Has work checked and forecast. Nothing is sent to the ledger.
 * @param {{transactions: Api.Sent<Api.Transaction>[], note?: string, references?: Record<string, string>}} work
 * @returns {Promise<Item>}
 */
export const draft = work => post('/desk/items', work, work.transactions.length * FORECAST_MS);

/** @type {(id: string) => Promise<Item>} */
export const itemOf = id => get(`/desk/items/${encodeURIComponent(id)}`).then(withMasks);

/** @type {(item: Item) => Promise<Item>} An unsent item with the forecasts of this moment. */
export const forecastAgain = ({ id, steps }) => request(`/desk/items/${id}/forecast`, {}, steps.length * FORECAST_MS);

/** @type {(query: string) => Promise<Item[]>} Lists items: `list=inbox`, `list=lost`, `list=mine`, `list=person&id=ID` or `list=open&month=2026-10`. */
export const itemsOf = async query => (await get(`/desk/items?${query}`)).items.map(withMasks);

/** @typedef {{term?: string, clerk?: string, from?: number, until?: number, before?: string}} Filter Times are in seconds. */

/** @type {(filter: Filter, wanted?: number) => Promise<{items: Item[], next?: string}>} At least so many items, or all that are left. */
export async function searchItems(filter, wanted = Infinity) {
  const items = [];
  let next = filter.before;
  do {
    const page = await post('/desk/search', { ...filter, before: next });
    items.push(...page.items.map(withMasks));
    ({ next } = page);
  } while (next && items.length < wanted);
  return { items, next };
}

/** @type {(id: string, action: Action, body: object) => Promise<Item>} May be repeated without a second effect. */
export const act = (id, action, body) => post(`/desk/items/${encodeURIComponent(id)}/${action}`, body);

/** @type {(type: string, keys: object) => Promise<Version[]>} All versions of a setting, by date. */
export const versionsOf = async (type, keys) => (await post(`/desk/settings/${type}`, keys)).versions;
