// The relatives of a person. The ledger has no names, so each is known by kinship, area and card.
import { area } from './areas.js';
import { h } from './dom.js';
import { site } from './parts.js';
import { find, getAll } from './server.js';
import { donorOf, t, word } from './words.js';

/**
 * The other party of one relation.
 * @typedef {Object} Relative
 * @property {string} id
 * @property {Api.Relation} relation
 * @property {boolean} isDonor
 * @property {string} kin What the relative is to the person.
 * @property {string} [area]
 * @property {Api.Person} [record] Absent if the reader may not see it.
 */

/** @type {(relation: Api.Relation, person: string) => Promise<Relative>} */
async function relativeOf(relation, person) {
  const isDonor = relation.donor !== person;
  const id = isDonor ? relation.donor : relation.beneficiary;
  const record = (await find(`/v1/persons/${id}`))?.person;
  const kin = isDonor ? donorOf(relation) : word('kin', relation.kinship);
  const code = record?.area || (isDonor ? relation.donor_area : relation.beneficiary_area);
  return { id, relation, isDonor, kin, area: code, record };
}

/** @param {string} person Those of all relations, also of proposed and ended ones. */
export async function relativesOf(person) {
  const queries = ['BENEFICIARY', 'DONOR', 'BENEFICIARY&ended=true', 'DONOR&ended=true'];
  const lists = await Promise.all(
    queries.map(query => getAll(`/v1/persons/${person}/relations?side=SIDE_${query}`, 'relations')),
  );
  return Promise.all(lists.flat().map(relation => relativeOf(relation, person)));
}

/** @param {Relative} relative */
export const isActive = ({ relation }) => relation.state === 'RELATION_STATE_ACTIVE';

/** @param {Relative} relative */
export const isProposed = ({ relation }) => relation.state === 'RELATION_STATE_PROPOSED';

/** @param {Relative} relative Says who gives to whom. */
export const directionWords = ({ isDonor, kin }) => t(isDonor ? 'family.from' : 'family.to', { kin });

/** @param {Relative} relative What tells two parents apart. It follows the kinship. */
export const marksOf = ({ id, area: code }) => [
  ' ',
  h('span.marks', code ? area(code) : t('family.elsewhere'), ' ', site.maskOf(id)),
];
