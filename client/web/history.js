// The lists on the page of a person. Each has the newest rows, and a button for older ones.
import { agencyName } from './agency.js';
import { billList } from './bill-list.js';
import { h } from './dom.js';
import { obstacleWords } from './obstacle.js';
import { link, pagedTable } from './paged.js';
import { section, site } from './parts.js';
import { deathWords, moneyWords, originWords, relationId, stateWords, waitingWords } from './relation.js';
import { isOutside } from './standing.js';
import { donorOf, money, second, t, word } from './words.js';

/** @typedef {{person: Api.Person, spendable: Api.Spendable}} Records What the page of a person has loaded. */

/**
 * A row: a title, lines below it, and a figure.
 * @param {*} title
 * @param {*[]} lines Texts, or whole paragraphs. Empty ones are left out.
 * @param {*} figure
 * @param {*} [actions]
 */
const row = (title, lines, figure, actions) =>
  h('tr', h('td', title, lines.filter(Boolean).map(line => typeof line === 'string' ? h('p.muted', line) : line), actions), h('td.number', figure));

/** @param {string} text A line that asks for attention, unless it is empty. */
const warning = text => text && h('p.why', text);

/** @param {{agency?: Api.Grant['agency']}} record Names the agency that has acted for the person, if one has. */
const counter = ({ agency }) => agency && t('acted', { office: agencyName(agency) });

/** @type {(one: Api.Relation, spendable: Api.Spendable) => Promise<*[]>} The sums of an active relation, and what stops or awaits its quota. */
async function activeLines(one, { given }) {
  const obstacle = given.find(source => source.relation.relation === one.relation)?.obstacle;
  return [await moneyWords(one), obstacle && warning(t('overview.stopped', { why: obstacleWords(obstacle) })), warning(waitingWords(one))];
}

/** @type {(one: Api.Relation, person: Api.Person) => Promise<*[]>} The state of a relation that is proposed, or has ended. */
async function inactiveLines(one, person) {
  if (one.state === 'RELATION_STATE_PROPOSED') return [warning(stateWords(one))];
  return [stateWords(one), warning(await deathWords(one, person)), one.state === 'RELATION_STATE_RELEASED' && await moneyWords(one)];
}

/** @type {(one: Api.Relation, records: Records, actions: *) => Promise<Element>} A relation, seen from one of its parties. */
async function relation(one, { person, spendable }, actions) {
  const gives = one.donor === person.person, isActive = one.state === 'RELATION_STATE_ACTIVE';
  const title = gives ? t('overview.to', { kin: word('kin', one.kinship) }) : t('overview.from', { kin: donorOf(one) });
  const lines = await (isActive ? activeLines(one, spendable) : inactiveLines(one, person));
  return row([title, ' ', link(gives ? one.beneficiary : one.donor)], [...lines, originWords(one), one.proposed_at_counter && site.senderOf?.(one.relation)],
    isActive && (one.direct ? t('quota.direct') : t('overview.unused', { amount: money(one.unused) })), actions);
}

/** @param {Api.Grant} one */
const grant = one => row([t('overview.to', { kin: word('kin', one.kinship) }), ' ', link(one.beneficiary)],
  [[second(one.at), counter(one)].filter(Boolean).join(t('comma')), one.agency && site.senderOf?.(one.decision)], money(one.amount));

/** @param {Api.Application} one */
const application = one => row(word('application', one.state, { reason: word('declined', one.reason) }),
  [one.state === 'APPLICATION_STATE_OPEN' && warning(t('application.lapses', { time: second(one.lapses_at) })),
    [second(one.made_at), t('application.id', { id: one.application }), relationId(one), counter(one)].filter(Boolean).join(t('comma')),
    one.agency && site.senderOf?.(one.application)],
  money(one.amount));

/** @param {Api.Booking} one */
function booking(one) {
  const isDebit = one.kind === 'BOOKING_KIND_DEBIT';
  const why = word('booking', isDebit ? one.debit_reason : one.credit_kind);
  return row(word('booking', one.kind, { why }), [`${second(one.at)} ${one.reference}`, site.senderOf?.(one.position)],
    `${isDebit ? '−' : '+'}${money(one.amount)}`);
}

/**
 * A list of a person. It is left out if it is empty.
 * @template Row
 * @param {string} title
 * @param {string} path
 * @param {(one: Row) => *} rowOf
 */
async function list(title, path, rowOf) {
  const table = await pagedTable(path, rowOf);
  return table && section(title, table);
}

/**
 * All lists of a person.
 * @param {Records} records
 * @param {(relation: Api.Relation) => *} actionsOf What can be done with a relation.
 */
export async function histories(records, actionsOf) {
  const { person } = records.person, outside = isOutside(records.person);
  const of = `/v1/persons/${person}`, related = (/** @type {Api.Relation} */ one) => relation(one, records, actionsOf(one));
  // The ledger has only a part of the history of an account that is kept outside, and the titles say so.
  const payments = t(outside ? 'own.payments' : 'person.payments');
  const [paid, ...others] = await Promise.all([
    billList(payments, person, 'SIDE_BENEFICIARY'),
    billList(t('overview.aid'), person, 'SIDE_DONOR'),
    list(t('person.given'), `${of}/relations?side=SIDE_DONOR`, related),
    // The active ones are sources of money, and stand above.
    list(t('overview.proposed'), `${of}/relations?side=SIDE_BENEFICIARY`,
      one => one.state === 'RELATION_STATE_ACTIVE' ? [] : related(one)),
    list(t('overview.ended.received'), `${of}/relations?side=SIDE_BENEFICIARY&ended=true`, related),
    list(t('overview.ended.given'), `${of}/relations?side=SIDE_DONOR&ended=true`, related),
    list(t('overview.grants'), `${of}/grants?`, grant),
    list(t('application'), `${of}/applications?`, application),
    list(t(outside ? 'own.bookings' : 'booking'), `${of}/bookings?`, booking),
  ]);
  return [paid || h('section.list', h('h2', payments), h('p.muted', t('overview.unpaid'))), ...others];
}
