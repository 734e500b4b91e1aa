// Where a person stands: the page's first sentence, what is under way, and the facts at its side. Of an account that its
// province keeps, the ledger knows only the money that is frozen for relatives, so nothing here names a balance for it.
import { agencyName } from './agency.js';
import { area, city } from './areas.js';
import { h } from './dom.js';
import { ruleWords } from './obstacle.js';
import { answer, facts } from './parts.js';
import { placeOf } from './provinces.js';
import { find, get, now } from './server.js';
import { day, fen, money, nameOf, t, word } from './words.js';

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

/** @type {(spendable: Api.Spendable, institution: string) => string} The bill for which the amount is computed. */
function billWords({ area: code, sources }, institution) {
  const all = sources;
  // An account that is kept outside pays at home, so it is not called barred.
  const barred = all.filter(({ relation, obstacle }) => obstacle?.reason && (relation || obstacle.reason !== 'REASON_ACCOUNT_OUTSIDE'));
  return sentences([t(institution ? 'overview.at' : 'overview.in', { area: area(code), institution }),
    barred.length > 0 && t('overview.barred', { count: barred.length }), all.length === 0 && t('overview.nothing')]);
}

/** @type {(person: Api.Person, spendable: Api.Spendable, institution: string) => Element} */
function outsideHeadline(person, spendable, institution) {
  const hasDonors = spendable.sources.some(source => source.relation);
  const more = t('own.outside.more', keeper(person));
  if (!hasDonors) return answer(t('own.outside.first', keeper(person)), t('own.outside.ask'));
  if (spendable.refusal) return answer(t('own.aid.refused', { why: ruleWords(spendable.refusal, spendable) }), more);
  return answer(t('own.aid', { total: money(spendable.amount) }), sentences([more, billWords(spendable, institution)]));
}

/**
 * The first sentence: what would pay a bill.
 * @param {Api.Person} person
 * @param {Api.Spendable} spendable
 * @param {string} institution
 */
export async function headline(person, spendable, institution) {
  if (isDeceased(person)) {
    return answer(person.died_on ? t('deceased.dated', { day: person.died_on }) : t('deceased'), await estateWords(person));
  }
  if (person.suspension) return answer(t('person.suspended'), suspensionWords(person.suspension));
  if (isOutside(person)) return outsideHeadline(person, spendable, institution);
  if (spendable.refusal) return answer(t('overview.refused', { why: ruleWords(spendable.refusal, spendable) }), institution);
  return answer(t('person.first', { total: money(spendable.amount) }), billWords(spendable, institution));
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

/**
 * What a clerk must know before she reads the figures.
 * @param {Api.Person} person
 * @param {string} asked The id that has led to the person.
 */
export async function notices(person, asked) {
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
function sums({ account, returning, retained = [] }) {
  const frozen = [unlessZero(t('person.reserved'), account.reserved),
    ...returning.map(({ returns_at: at, amount }) => [t('overview.returning', { day: day(at) }), money(amount)]),
    unlessZero(t('person.held'), account.held)];
  const last = retained.map(one => day(one.returns_at)).sort().pop();
  const retention = last && [t('overview.retained'), t('overview.retained.until', { day: last })];
  if (account.outside) {
    return [[t('own.balance'), t('own.unknown')], account.uncovered && [t('person.quotas'), t('person.uncovered')], ...frozen,
      unlessZero(t('own.returns'), account.available), retention];
  }
  return [[t('overview.available'), money(account.available)], ...frozen, retention,
    .../** @type {const} */ (['credited', 'debited', 'paid_out']).map(key => unlessZero(t(`overview.${key}`), account[key]))];
}

/** @param {Api.Person} person */
export function personFacts(person) {
  const { account, insurance, retired, provisional, wallet_active: isActive } = person;
  return facts([
    [t('person.insured'), area(person.area)],
    [t('person.insurance'), word('insurance', insurance), retired && t('person.retired'), provisional && t('person.provisional')],
    [t('person.status'), word('insured', person.status)],
    [t('person.wallet'), t(isActive ? 'person.open' : 'person.closed')],
    account && account.area !== person.area && [t('own.area'), area(account.area)],
    ...account ? sums(person) : [],
  ]);
}
