// Reads the steps of an item.

/** @typedef {import('./api.js').Step} Step */

/** @param {Step} step Its transaction type, such as `set_quota`. */
export const typeOf = step => Object.keys(step.transaction).find(key => key !== 'caller' && key !== 'request_id') || '';

/** @typedef {Api.AnyOf<Api.Transaction[keyof Api.Transaction]>} Fields */
/** @type {(step: Step) => Fields} The fields of its transaction type. */
export const fieldsOf = step => Object(step.transaction)[typeOf(step)];

/** @type {<Kind extends keyof Api.Event>(step: Step, kind: Kind) => Api.Event[Kind][]} Its events of a kind: those of the result, or else of the forecast. */
export const eventsOf = (step, kind) =>
  ((step.result || step.forecast)?.events || []).map(event => event[kind]).filter(Boolean);

/** Whether the ledger has done a transaction, by its outcome. An application for quota is done, and its item says how it ends. */
const IS_DONE = {
  OUTCOME_DONE: true, OUTCOME_PENDING: true,
  OUTCOME_REFUSED: false, OUTCOME_REVERSED: false, OUTCOME_MALFORMED: false, OUTCOME_UNKNOWN: false,
};

/** @type {(result?: Api.Result) => boolean} */
export const isDone = result => Object(IS_DONE)[result?.outcome || ''] === true;

/** @param {Step} step Its result, or else its forecast, if that is a refusal. */
export const refusalOf = step => [step.result || step.forecast].find(one => one && !isDone(one));

/** @type {(item: import('./api.js').Item, id: string) => Partial<import('./api.js').Particulars>} Empty if its maker could not read the record. */
export const particularsOf = (item, id) => item.particulars?.[id] || {};
