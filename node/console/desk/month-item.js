// The words for the items of a month's end.

/** @type {Record<string, import('./explain.js').Verb>} */
export const clearingVerbs = {};
