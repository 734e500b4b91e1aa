// The names of hospitals and pharmacies. A code stands for itself where the ledger has no name, or does not answer.
import { h, put } from './dom.js';
import { get } from './server.js';

/** @type {Map<string, Promise<string>>} By the codes. */
const names = new Map();

/** @param {string} code */
async function ask(code) {
  try {
    /** @type {{institution: Api.Institution & {name?: string}}} */
    const { institution } = await get(`/v1/institutions/${code}`);
    return institution.name || code;
  } catch {
    names.delete(code);
    return code;
  }
}

/** @param {string} code */
export function institutionName(code) {
  const name = names.get(code) || ask(code);
  names.set(code, name);
  return name;
}

/** @param {string} code An element that has the code at once, and the name as soon as it is known. */
export function institutionLabel(code) {
  const label = h('span', { title: code }, code);
  institutionName(code).then(name => put(label, name));
  return label;
}
