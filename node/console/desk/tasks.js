// What the tasks on a person's page share: who may do them, and how a relation is chosen.
import { h } from '../dom.js';
import { donorOf, money, short, t, word } from '../words.js';
import { me } from './api.js';
import { maskOf } from './card.js';
import { choiceField } from './fields.js';

/** @typedef {import('./api.js').Message} Message */
/** @typedef {{id: string, person: ?Message, relations: Message[]}} Subject `person` is null if the ledger shows none. */
/** @typedef {Omit<import('./work.js').Work, 'key'|'title'>} Work */
/**
 * Something that a clerk does for a person. Its name is the text `task.NAME`.
 * @typedef {Object} Task
 * @property {(subject: Subject) => boolean} applies
 * @property {(relation: Message, subject: Subject) => boolean} [fits] The relations that it is for, if it needs one.
 * @property {(subject: Subject, chosen?: string) => Work | Promise<Work>} work The subject has only the fitting relations.
 * @property {boolean} [isRare] Its button stands back.
 */

/** The person whose page was opened last. A slip leads back there. */
export const served = { person: '' };

/** @param {string} [area] True if the clerk's office acts for it. */
export const isOurs = (area = '') => area.startsWith(me.office);

/** @param {Subject} subject */
export const isDead = ({ person }) => person?.status === 'INSURANCE_STATUS_DECEASED';

/** @param {Subject} subject True for a living person whom the clerk's office insures. */
export const isInsured = subject => isOurs(subject.person?.area) && !isDead(subject);

/** @type {(relation: Message, person: string) => import('./fields.js').Option} */
function relationOption(relation, person) {
  const gives = relation.donor === person, other = gives ? relation.beneficiary : relation.donor;
  const title = gives ? t('overview.to', { kin: word('kin', relation.kinship) }) : t('overview.from', { kin: donorOf(relation) });
  const hasQuota = relation.state === 'RELATION_STATE_ACTIVE' && !relation.direct;
  return { value: relation.relation, label: [title, ' ', h('code', maskOf(other) || short(other))],
    hint: `${hasQuota ? t('overview.unused', { amount: money(relation.unused) }) + t('comma') : ''}${t('overview.relation')} ${relation.relation}` };
}

/** @type {(subject: Subject, chosen?: string) => import('./fields.js').Field} */
export const relationField = ({ id, relations }, chosen) => choiceField({ name: 'relation', label: t('field.relation'),
  value: chosen, options: relations.map(relation => relationOption(relation, id)) });

/** @type {(form: HTMLFormElement, name: string) => string} The present value of a choice. */
export const chosenIn = (form, name) => String(new FormData(form).get(name) || '');
