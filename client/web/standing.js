// Where a person stands: the page's first sentence, what is under way, and the facts at its side. Of an account that its
// province keeps, the ledger knows only the money that is frozen for relatives, so nothing here names a balance for it.
import { agencyName } from './agency.js';
import { area, city } from './areas.js';
import { h } from './dom.js';
import { institutionName } from './institutions.js';
import { obstacleWords, ruleWords } from './obstacle.js';
import { answer, facts } from './parts.js';
import { placeOf } from './provinces.js';
import { directionWords, isActive, isProposed } from './relatives.js';
import { find, get, now } from './server.js';
import { day, fen, money, nameOf, t, word } from './words.js';

/**
 * What the page of a person has loaded.
 * @typedef {Object} Records
 * @property {string} asked The id that has led to the person.
 * @property {string} institution The one that would send a bill. Empty for any in the person's area.
 * @property {Api.ReplyHeader} header
 * @property {Api.Person} person
 * @property {Api.Spendable} spendable
 * @property {import('./relatives.js').Relative[]} relatives
 */

const DAY_MS = 86_400_000;
/** The days for last bills under a policy without `last_bill_days`. */
const DEFAULT_LAST_BILL_DAYS = 30;

/** @param {Api.Person} person */
export const isDeceased = ({ status }) => status === 'INSURANCE_STATUS_DECEASED';
/** @param {Api.Person} person True if the province keeps the account in its own book. */
export const isOutside = ({ account }) => Boolean(account?.outside);

/** @param {*[]} parts Those that are not empty become a paragraph. */
const sentences = parts => parts.filter(Boolean).join(t('reader.gap'));

/** @param {Api.Person} person */
const keeper = ({ account }) => ({ province: nameOf(placeOf(account.area)) });

/** @param {Api.Person} person What the account of a person who has died may still pay (rule `death-last-bills`). */
async function estateWords(person) {
  if (!person.account) return t('deceased.no_account');
  if (isOutside(person)) return t('own.outside.more', keeper(person));
  if (!person.died_on || !person.wallet_active || person.suspension || person.account_stop) return t('deceased.heirs');
  const { policy } = await get('/v1/policy');
  const last = day(Date.parse(`${person.died_on}T00:00:00+08:00`) + (policy.last_bill_days ?? DEFAULT_LAST_BILL_DAYS) * DAY_MS);
  return day(now()) <= last ? t('deceased.bills', { last }) : sentences([t('deceased.late', { last }), t('deceased.heirs')]);
}

/** @param {Api.Suspension} suspension */
function suspensionWords({ since, file, reason, imposed_by: by }) {
  return sentences([t('person.suspended.more', { since: day(since), file, reason: word('suspension', reason) }),
    by && t('person.suspended.by', { office: agencyName(by) })]);
}

/** @param {Api.Person} person True if the ledger pays from the own account. */
export const hasBalance = person => Boolean(person.account) && !isOutside(person);

/** @param {Records} records True if the ledger has anything from which the person's own bills could be paid. */
export const mayPay = ({ person, relatives }) => hasBalance(person) || relatives.some(one => one.isDonor && isActive(one));

/** @param {Records} records The bill for which the amount is computed, and what stops the own account. */
async function billWords({ person, spendable, institution }) {
  const own = hasBalance(person) ? spendable.sources.find(({ relation }) => !relation)?.obstacle : undefined;
  const name = institution && await institutionName(institution);
  return sentences([
    spendable.refusal ? name : t(name ? 'overview.at' : 'overview.in', { area: area(spendable.area), institution: name }),
    own?.reason && t('obstacle', { who: t('part.own'), why: obstacleWords(own) }) + t('stop'),
  ]);
}

/** @param {Records} records What the person can spend, or else what her only relative can. */
function leftWords(records) {
  const { person, spendable, relatives } = records;
  if (!mayPay(records)) {
    const [first, second] = relatives.filter(isActive);
    return first && !second && !first.relation.direct && t('overview.unused', { amount: money(first.relation.unused) });
  }
  if (spendable.refusal) return t('overview.refused', { why: ruleWords(spendable.refusal, spendable) });
  return t(hasBalance(person) ? 'person.first' : 'own.aid', { total: money(spendable.amount) });
}

/** @param {Records} records The first sentence: who gives or gets, and how much is left. */
export async function headline(records) {
  const { person, relatives } = records;
  if (isDeceased(person)) {
    return answer(person.died_on ? t('deceased.dated', { day: person.died_on }) : t('deceased'), await estateWords(person));
  }
  if (person.suspension) return answer(t('person.suspended'), suspensionWords(person.suspension));
  const who = [true, false].flatMap(isDonor => {
    const side = relatives.filter(one => isActive(one) && one.isDonor === isDonor);
    return side.length > 1 ? t(isDonor ? 'family.from.many' : 'family.to.many', { count: side.length }) : side.map(directionWords);
  });
  const parts = [...who.length ? who : [t(relatives.some(isProposed) ? 'family.proposed' : 'family.none')], leftWords(records)];
  return answer(parts.filter(Boolean).join(' · '), mayPay(records) && await billWords(records));
}

/** @param {string} id A transfer of the insurance. Its balance is not in the account while it is on its way. */
async function transferWords(id) {
  const found = await find(`/v1/cases/${id}`);
  if (!found) return t('transfer.unseen', { id });
  const { from, to, state, balance, due, overdue } = found.case;
  const isOpen = state !== 'CASE_STATE_FAILED';
  return sentences([t('transfer', { id, from: city(from), to: city(to), state: word('transfer', state) }),
    isOpen && fen(balance) > 0 && t('transfer.balance', { amount: money(balance) }),
    isOpen && due && t(overdue.length > 0 ? 'transfer.overdue' : 'transfer.due', { due })]);
}

/** @param {Records} records What a clerk must know before she reads the figures. */
export async function notices({ person, asked }) {
  const transfer = person.transfer || person.failed_transfer;
  const lines = [
    asked.toLowerCase() !== person.person && t('person.former.asked'),
    isDeceased(person) && person.suspension && `${t('person.suspended')}${t('stop')} ${suspensionWords(person.suspension)}`,
    person.account_stop && `${t('person.stopped')}${t('stop')} ${suspensionWords(person.account_stop)}`,
    transfer && await transferWords(transfer),
    person.releasing !== 'RELEASE_CAUSE_UNSPECIFIED' && t('person.releasing', { cause: word('cause', person.releasing) }),
  ].filter(Boolean);
  return lines.length > 0 && h('section.notices', lines.map(line => h('p.why', line)));
}

/** @type {(label: string, amount: string) => string[]|false} A row of the facts, unless its amount is zero. */
const unlessZero = (label, amount) => fen(amount) > 0 && [label, money(amount)];

/** @param {Api.Person} person The sums of the account. Retained refunds are a part of them, so they get no sum of their own. */
export function accountSums({ account, returning, retained = [] }) {
  if (!account) return [];
  const frozen = [unlessZero(t('person.reserved'), account.reserved),
    ...returning.map(({ returns_at: at, amount }) => [t('overview.returning', { day: day(at) }), money(amount)]),
    unlessZero(t('person.held'), account.held)];
  const last = retained.map(one => day(one.returns_at)).sort().pop();
  const retention = last && [t('overview.retained'), t('overview.retained.until', { day: last })];
  if (account.outside) return [...frozen, unlessZero(t('own.returns'), account.available), retention];
  return [...frozen, retention,
    .../** @type {const} */ (['credited', 'debited', 'paid_out']).map(key => unlessZero(t(`overview.${key}`), account[key]))];
}

/** @param {Api.Person} person */
export function personFacts(person) {
  const { account, insurance, retired, provisional, wallet_active: hasWallet } = person;
  return facts([
    [t('person.insured'), area(person.area)],
    [t('person.insurance'), word('insurance', insurance), retired && t('person.retired'), provisional && t('person.provisional')],
    [t('person.status'), word('insured', person.status)],
    [t('person.wallet'), t(hasWallet ? 'person.open' : 'person.closed')],
    account && account.area !== person.area && [t('own.area'), area(account.area)],
    isOutside(person) && [t('own.balance'), t('own.unknown', keeper(person))],
    hasBalance(person) && [t('overview.available'), money(account.available)],
    account?.uncovered && [t('person.quotas'), t('person.uncovered')],
  ]);
}
