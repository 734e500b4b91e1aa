// Reads the steps of an item.

/** @typedef {import('./api.js').Message} Message */
/** @typedef {import('./api.js').Step} Step */

/** @param {Step} step Its verb, such as `set_quota`. */
export const verbOf = step => Object.keys(step.transaction).find(key => key !== 'caller' && key !== 'request_id') || '';

/** @type {(step: Step) => Message} The fields of its verb. */
export const fieldsOf = step => step.transaction[verbOf(step)];

/** @type {(step: Step, kind: string) => Message[]} Its events of a kind: those of the result, or else of the forecast. */
export const eventsOf = (step, kind) =>
  /** @type {Message[]} */ ((step.result || step.forecast)?.events || []).map(event => event[kind]).filter(Boolean);
