// What the tasks on a person's page share: who may do them, and how a relation is chosen.
import { h } from '../dom.js';
import { donorOf, money, short, t, word } from '../words.js';
import { me } from './api.js';
import { cardField, maskOf } from './card.js';
import { choiceField, Mistake } from './fields.js';

/** @typedef {{id: string, person: ?Api.Person, relations: Api.Relation[]}} Subject `person` is null if the ledger shows none. */
/** @typedef {Omit<import('./work.js').Work, 'key'|'title'>} Work */
/**
 * Something that a clerk does for a person. Its name is the text `task.NAME`.
 * @typedef {Object} Task
 * @property {(subject: Subject) => boolean} applies
 * @property {(relation: Api.Relation, subject: Subject) => boolean} [fits] The relations that it is for, if it needs one.
 * @property {(subject: Subject, chosen?: string) => Work | Promise<Work>} work The subject has only the fitting relations.
 * @property {boolean} [isRare] Its button stands back.
 */

/** The person whose page was opened last. A slip leads back there. */
export const served = { person: '' };

/** @param {string} [area] True if the clerk's office acts for it. */
export const isOurs = (area = '') => area.startsWith(me.office);

/** @param {{area?: string, office?: string} | null} [record] A person or an account. A city goes on serving it after a merger. */
export const weServe = record => isOurs(record?.area) || isOurs(record?.office);

/** @param {Subject} subject */
export const isDead = ({ person }) => person?.status === 'INSURANCE_STATUS_DECEASED';

/** @param {Subject} subject True for a living person whom the clerk's office insures. */
export const isInsured = subject => weServe(subject.person) && !isDead(subject);

/** @type {(relation: Api.Relation, person: string) => string} */
const otherParty = ({ donor, beneficiary }, person) => donor === person ? beneficiary : donor;

/** @type {(relation: Api.Relation, person: string) => import('./fields.js').Option} */
function relationOption(relation, person) {
  const gives = relation.donor === person, other = otherParty(relation, person);
  const title = gives ? t('overview.to', { kin: word('kin', relation.kinship) }) : t('overview.from', { kin: donorOf(relation) });
  const hasQuota = relation.state === 'RELATION_STATE_ACTIVE' && !relation.direct;
  return { value: relation.relation, label: [title, ' ', h('code', maskOf(other) || short(other))],
    hint: `${hasQuota ? t('overview.unused', { amount: money(relation.unused) }) + t('comma') : ''}${t('overview.relation')} ${relation.relation}` };
}

/**
 * One of the subject's relations. The ledger has no names, so two parents look alike: the relative's card tells them apart.
 * @param {Subject} subject
 * @param {string} [chosen]
 * @returns {import('./fields.js').Field}
 */
export function relationField({ id, relations }, chosen) {
  const choice = choiceField({ name: 'relation', label: t('field.relation'), value: chosen,
    options: relations.map(relation => relationOption(relation, id)) });
  if (relations.length === 1) return choice;
  const card = cardField({ name: 'relative', label: t('field.relative'), isOptional: true });
  const buttons = [...choice.element.querySelectorAll('input')];
  async function read() {
    const relative = await card.read();
    if (!relative) return choice.read();
    const theirs = buttons.filter((_, at) => otherParty(relations[at], id) === relative);
    if (!theirs.length) throw new Mistake('relative', t('field.relative.none'));
    if (theirs.length === 1 && !buttons.some(button => button.checked)) theirs[0].checked = true;
    const relation = choice.read();
    if (!theirs.some(button => button.checked)) throw new Mistake('relation', t('field.relative.other'));
    return relation;
  }
  return { name: 'relation', element: h('div.fields', choice.element, card.element), read, arrange: card.arrange };
}

/** @type {(form: HTMLFormElement, name: string) => string} The present value of a choice. */
export const chosenIn = (form, name) => String(new FormData(form).get(name) || '');
