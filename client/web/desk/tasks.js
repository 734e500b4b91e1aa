// What the tasks on a person's page share: who may do them, and how a relation is chosen.
import { h } from '../dom.js';
import { directionWords, isActive, marksOf } from '../relatives.js';
import { money, t } from '../words.js';
import { me } from './api.js';
import { cardField } from './card.js';
import { choiceField, Mistake } from './fields.js';

/** @typedef {import('../relatives.js').Relative} Relative */
/** @typedef {{id: string, person: ?Api.Person, relatives: Relative[]}} Subject `person` is null if the ledger shows none. */
/** @typedef {Omit<import('./work.js').Work, 'key'|'title'>} Work */
/**
 * Something that a clerk does for a person. Its name is the text `task.NAME`.
 * @typedef {Object} Task
 * @property {(subject: Subject) => boolean} applies
 * @property {(relative: Relative, subject: Subject) => boolean} [fits] The relatives that it is for, if it needs one.
 * @property {(subject: Subject, chosen?: string) => Work | Promise<Work>} work The subject has only the fitting relatives.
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

/** @type {(relative: Relative) => import('./fields.js').Option} */
function relationOption(relative) {
  const { relation, direct, unused } = relative.relation;
  return { value: relation, label: [directionWords(relative), marksOf(relative)],
    hint: isActive(relative) && !direct && t('overview.unused', { amount: money(unused) }) };
}

/**
 * One of the subject's relations. The ledger has no names, so two parents look alike: the relative's card tells them apart.
 * @param {Subject} subject
 * @param {string} [chosen]
 * @returns {import('./fields.js').Field}
 */
export function relationField({ relatives }, chosen) {
  const choice = choiceField({ name: 'relation', label: t('field.relation'), value: chosen, options: relatives.map(relationOption) });
  if (relatives.length === 1) return choice;
  const card = cardField({ name: 'relative', label: t('field.relative'), isOptional: true });
  const buttons = [...choice.element.querySelectorAll('input')];
  async function read() {
    const relative = await card.read();
    if (!relative) return choice.read();
    const theirs = buttons.filter((_, at) => relatives[at].id === relative);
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
