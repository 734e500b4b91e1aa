// The words for a relation: its quota, what waits to be decided, and how it began and ended.
import { agencyName } from './agency.js';
import { find } from './server.js';
import { day, fen, money, second, t, word } from './words.js';

/** @typedef {Api.Relation} Relation */

/** @param {*[]} parts Those that are not empty become one line. */
const line = parts => parts.filter(Boolean).join(t('comma'));

/** @type {(key: string, amount: string) => string|false} Names an amount unless it is zero. */
const unlessZero = (key, amount) => fen(amount) > 0 && t(key, { amount: money(amount) });

/** @param {{relation: string}} relation Its id, which ends it at a counter. */
export const relationId = ({ relation }) => `${t('overview.relation')} ${relation}`;

/** @param {Relation['direct']} direct */
const limitWords = ({ limits, spent_this_month: spent }) => [t('quota.month', { amount: money(spent) }),
  limits?.payment_max && t('quota.payment_max', { amount: money(limits.payment_max) }),
  limits?.month_max && t('quota.month_max', { amount: money(limits.month_max) })];

/** @param {Relation} relation Where its money is, also after its end. The unused quota stands beside these words. */
export async function moneyWords({ relation, state, direct, historic, expires_at: until }) {
  const found = await find(`/v1/relations/${relation}`);
  if (!found) return '';
  const { granted, paid, held, frozen, frozen_until: free, returned } = found.money;
  const terms = [...direct ? limitWords(direct) : [], unlessZero('quota.historic', historic),
    until && t('quota.until', { time: second(until) })];
  return line([t(direct ? 'overview.direct' : 'quota.parts', { granted: money(granted), paid: money(paid) }),
    unlessZero('quota.held', held), unlessZero('quota.returned', returned),
    fen(frozen) > 0 && t('quota.frozen', { amount: money(frozen), time: second(free) }),
    ...state === 'RELATION_STATE_ACTIVE' ? terms : []]);
}

/** @param {Relation} relation The money that was asked for, and is no quota yet. Empty if there is none. */
export const waitingWords = ({ applications, offers }) => line([
  applications.length > 0 && t('quota.applications', { count: applications.length }),
  offers.length > 0 && t('quota.offers', { count: offers.length })]);

/** @param {Relation} relation Its id, and the counters that have acted for its parties. */
export function originWords(relation) {
  const { since, proposed_at_counter: proposed, accepted_at_counter: accepted, ended_at_counter: ended } = relation;
  return line([relationId(relation),
    proposed && t(since ? 'acted.imported' : 'acted.proposed', { office: agencyName(proposed), since }),
    accepted && !since && t('acted.accepted', { office: agencyName(accepted) }),
    ended && t('acted.ended', { office: agencyName(ended) })]);
}

/** @param {Relation} relation The state of one that is not active. */
export function stateWords({ state, donor, proposed_by: proposer, lapses_at: lapses, finished_at: end, release_cause: cause }) {
  if (state !== 'RELATION_STATE_PROPOSED') return word('relation', state, { day: end ? day(end) : '', cause: word('cause', cause) });
  return word('relation', state, { who: t(proposer === donor ? 'party.beneficiary' : 'party.donor'), time: second(lapses) });
}

/**
 * Says whether the death that has ended a relation is still registered. A relation does not record whose death it was.
 * @param {Relation} relation
 * @param {{[field: string]: any}} person One of its parties.
 */
export async function deathWords({ release_cause: cause, donor, beneficiary }, person) {
  const isDeceased = (/** @type {{[field: string]: any}} */ one) => one.status === 'INSURANCE_STATUS_DECEASED';
  if (cause !== 'RELEASE_CAUSE_DEATH' || isDeceased(person)) return '';
  const other = await find(`/v1/persons/${donor === person.person ? beneficiary : donor}`);
  if (!other) return t('deceased.unseen');
  return t(isDeceased(other.person) ? 'deceased.other' : 'deceased.revoked');
}
