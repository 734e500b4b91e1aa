// The tables of a person's relations: who gives or gets, and where the money is. Every amount is the ledger's.
import { agencyName } from './agency.js';
import { h } from './dom.js';
import { obstacleWords } from './obstacle.js';
import { details, section, site } from './parts.js';
import { directionWords, isActive, isProposed, marksOf } from './relatives.js';
import { find } from './server.js';
import { isDeceased, isOutside } from './standing.js';
import { day, fen, money, second, t, word } from './words.js';

/** @typedef {Api.Relation} Relation */
/** @typedef {import('./relatives.js').Relative} Relative */
/** @typedef {import('./standing.js').Records} Records */

/** @type {(tag: string, parts: *[]) => Element|false} Those that are not empty become one paragraph. */
const line = (tag, parts) => parts.some(Boolean) && h(tag, parts.filter(Boolean).join(t('comma')));

/** @type {(key: string, amount: string) => string|false} Names an amount unless it is zero. */
const unlessZero = (key, amount) => fen(amount) > 0 && t(key, { amount: money(amount) });

/** @param {Relation} relation The conditions of one that is active. */
const terms = ({ direct, historic, expires_at: until }) => [
  direct && t('quota.month', { amount: money(direct.spent_this_month) }),
  direct?.limits?.payment_max && t('quota.payment_max', { amount: money(direct.limits.payment_max) }),
  direct?.limits?.month_max && t('quota.month_max', { amount: money(direct.limits.month_max) }),
  unlessZero('quota.historic', historic),
  until && t('quota.until', { time: second(until) }),
];

/** @param {Relation} relation The money that was asked for, and is no quota yet. */
const waiting = ({ applications, offers }) => [
  applications.length > 0 && t('quota.applications', { count: applications.length }),
  offers.length > 0 && t('quota.offers', { count: offers.length }),
];

/** @param {Relation} relation Its id, and the counters that have acted for its parties. */
function origin(relation) {
  const { since, proposed_at_counter: proposed, accepted_at_counter: accepted, ended_at_counter: ended } = relation;
  const words = [
    `${t('overview.relation')} ${relation.relation}`,
    proposed && t(since ? 'acted.imported' : 'acted.proposed', { office: agencyName(proposed), since }),
    accepted && !since && t('acted.accepted', { office: agencyName(accepted) }),
    ended && t('acted.ended', { office: agencyName(ended) }),
  ];
  return details(line('p.muted', words), proposed && site.senderOf?.(relation.relation));
}

/** @param {Relation} relation The state of one that is not active. */
function stateWords({ state, donor, proposed_by: proposer, lapses_at: lapses, finished_at: end, release_cause: cause }) {
  if (state !== 'RELATION_STATE_PROPOSED') return word('relation', state, { day: end ? day(end) : '', cause: word('cause', cause) });
  return word('relation', state, { who: t(proposer === donor ? 'party.beneficiary' : 'party.donor'), time: second(lapses) });
}

/** @type {(relative: Relative, person: Api.Person) => string} A relation does not record whose death has ended it. */
function deathWords({ relation, record }, person) {
  if (relation.release_cause !== 'RELEASE_CAUSE_DEATH' || isDeceased(person)) return '';
  if (!record) return t('deceased.unseen');
  return t(isDeceased(record) ? 'deceased.other' : 'deceased.revoked');
}

/** @type {(sources: Api.Source[], source?: Api.Source) => string|false} */
const turnWords = (sources, source) =>
  !!source && sources.length > 1 && sources.includes(source) && t('family.turn', { number: sources.indexOf(source) + 1 });

/** @param {Records} records What pays the person's bills, in order. An account that its province keeps pays at home. */
const sourcesOf = ({ person, spendable }) => spendable.sources.filter(({ relation }) => relation || !isOutside(person));

/** @type {(first: *[], sums: *[], left: *) => Element} */
const row = (first, sums, left) =>
  h('tr', h('td', first), sums.map(sum => h('td.number', sum || '–')), h('td.number', left || '–'));

/** @type {(relative: Relative, records: Records) => Promise<Element>} */
async function rowOf(relative, records) {
  const { relation, id, record } = relative;
  const { person, spendable } = records;
  const hasMoney = isActive(relative) || relation.state === 'RELATION_STATE_RELEASED';
  const sums = hasMoney ? (await find(`/v1/relations/${relation.relation}`))?.money : undefined;
  const source = [...spendable.sources, ...spendable.given].find(one => one.relation?.relation === relation.relation);
  const notes = isActive(relative)
    ? [line('p.why', [source?.obstacle && t('overview.stopped', { why: obstacleWords(source.obstacle) })]),
      line('p.why', waiting(relation)),
      line('p.muted', [turnWords(sourcesOf(records), source), sums && unlessZero('quota.held', sums.held), ...terms(relation)])]
    : [line(isProposed(relative) ? 'p.why' : 'p.muted', [stateWords(relation)]), line('p.why', [deathWords(relative, person)])];
  const frozen = sums && fen(sums.frozen) > 0 && t('quota.frozen', { amount: money(sums.frozen), time: second(sums.frozen_until) });
  const title = record ? h('a', { href: `#/person/${id}` }, directionWords(relative)) : h('b', directionWords(relative));
  // No source is asked for a bill that would be refused, so its zeros are no balances.
  const isLess = relative.isDonor && source && !spendable.refusal && source.amount !== relation.unused;
  const left = isActive(relative) && [h('strong', relation.direct ? t('quota.direct') : money(relation.unused)),
    isLess && h('p.muted', t('quota.now', { amount: money(source.amount) }))];
  return row([title, marksOf(relative), notes, line('p.why', [frozen]), origin(relation)],
    [sums && !relation.direct && money(sums.granted), sums && money(sums.paid), sums && fen(sums.returned) > 0 && money(sums.returned)], left);
}

/** @type {(title: string, rows: Array<Element|Promise<Element>>) => Promise<Element|false>} */
async function table(title, rows) {
  const heads = ['family.granted', 'family.paid', 'family.returned', 'family.left'].map(key => h('th.number', t(key)));
  return rows.length > 0 && section(title,
    h('table.family', h('thead', h('tr', h('th', t('kin.UNSPECIFIED')), heads)), h('tbody', await Promise.all(rows))));
}

/** @param {Records} records The relations that are active or proposed. Donors come first, in the order in which they pay. */
export function liveRelations(records) {
  const live = records.relatives.filter(one => isActive(one) || isProposed(one));
  const sources = sourcesOf(records).some(({ relation }) => relation) ? sourcesOf(records) : [];
  const paying = sources.map(({ relation }) => live.find(one => one.relation.relation === relation?.relation));
  /** @param {Api.Source} source */
  const ownRow = source => row([h('b', t('part.own')), line('p.muted', [turnWords(sources, source)])], ['', '', ''],
    !records.spendable.refusal && h('strong', money(source.amount)));
  return table(t('family'), [
    ...paying.flatMap((relative, at) => relative ? rowOf(relative, records) : sources[at].relation ? [] : ownRow(sources[at])),
    ...live.filter(one => !paying.includes(one)).map(one => rowOf(one, records)),
  ]);
}

/** @param {Records} records */
export const endedRelations = records =>
  table(t('family.ended'), records.relatives.filter(one => !isActive(one) && !isProposed(one)).map(one => rowOf(one, records)));
