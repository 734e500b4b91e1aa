// The lists on the page of a person. Each has the newest rows, and a button for older ones.
import { agencyName } from './agency.js';
import { city } from './areas.js';
import { paidOutside, refunded } from './bill.js';
import { h } from './dom.js';
import { obstacleWords, whyCash } from './obstacle.js';
import { deathWords, originWords, quotaWords, relationId, releasedWords, stateWords, waitingWords } from './relation.js';
import { site } from './parts.js';
import { relativesReasons } from './revisions.js';
import { get } from './server.js';
import { isOutside } from './standing.js';
import { donorOf, fen, minute, money, second, short, t, word, yuan } from './words.js';

/** @typedef {{person: Api.Person, spendable: Api.Spendable}} Records What the page of a person has loaded. */

/** The number of rows that are asked for at a time. */
const ROWS = 20;

/** @param {string} person */
export const link = person => h('a', { href: `#/person/${person}`, title: person }, h('code', short(person)));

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

/** @param {Api.Payment} payment */
const when = ({ payment, at }) => h('a', { href: `#/payment/${payment}`, title: second(at) }, minute(at));

/** @param {Api.Payment} payment */
const where = ({ area, usage, institution, revised, bill }) =>
  `${city(area)}${t('comma')}${word('use', usage)} ${institution}${revised ? `${t('comma')}${t('payment.bill')} ${bill}` : ''}`;

/** @param {Api.Payment} one A payment for the person. */
function payment(one) {
  const cell = (/** @type {string} */ amount, none = '–') => h('td.number', fen(amount) ? money(amount) : h('span.muted', none));
  const reasons = one.revised ? relativesReasons(one) : one.obstacles.map(obstacle => whyCash(obstacle, one));
  return h('tr', h('td', when(one)),
    h('td', where(one), paidOutside(one) > 0 && h('p.muted', t('payment.besides', { amount: yuan(paidOutside(one)) })),
      reasons.length > 0 && h('p.why', t(one.revised ? 'revised.then' : 'overview.cash', { cash: money(one.cash) })),
      reasons.map(words => h('p.muted', words))),
    h('td.number', money(one.amount), refunded(one)),
    cell(one.own ? one.own.amount : '0', paidOutside(one) || one.revised ? t('own.unseen') : '–'), cell(one.aid),
    one.revised ? cell('0', t('own.unseen')) : cell(one.cash));
}

/** @type {(one: Api.Payment, donor: string) => Element[]} The donor's parts of a payment. */
const aid = (one, donor) => one.legs.flatMap((leg, at) => leg.donor !== donor ? [] :
  [row([when(one), ' ', link(one.beneficiary)], [where(one)], [money(leg.amount), refunded(one, at)])]);

/** @type {(one: Api.Relation, spendable: Api.Spendable) => *[]} The sums of an active relation, and what stops or awaits its quota. */
function activeLines(one, { given }) {
  const obstacle = given.find(source => source.relation.relation === one.relation)?.obstacle;
  return [quotaWords(one), obstacle && warning(t('overview.stopped', { why: obstacleWords(obstacle) })), warning(waitingWords(one))];
}

/** @type {(one: Api.Relation, person: Api.Person) => Promise<*[]>} The state of a relation that is proposed, or has ended. */
async function inactiveLines(one, person) {
  if (one.state === 'RELATION_STATE_PROPOSED') return [warning(stateWords(one))];
  return [stateWords(one), warning(await deathWords(one, person)), one.state === 'RELATION_STATE_RELEASED' && releasedWords(one)];
}

/** @type {(one: Api.Relation, records: Records, actions: *) => Promise<Element>} A relation, seen from one of its parties. */
async function relation(one, { person, spendable }, actions) {
  const gives = one.donor === person.person, isActive = one.state === 'RELATION_STATE_ACTIVE';
  const title = gives ? t('overview.to', { kin: word('kin', one.kinship) }) : t('overview.from', { kin: donorOf(one) });
  const lines = isActive ? activeLines(one, spendable) : await inactiveLines(one, person);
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
 * @param {Element} [head]
 */
async function list(title, path, rowOf, head) {
  const [, field] = /(\w+)\?/.exec(path) || [], body = h('tbody');
  let token = '';
  const more = h('button', { type: 'button', onclick: add }, t('person.more'));
  async function add() {
    more.toggleAttribute('disabled', true);
    try {
      const page = await get(`${path}&page_size=${ROWS}&page_token=${encodeURIComponent(token)}`);
      body.append(...(await Promise.all(page[field].map(rowOf))).flat());
      token = page.next_page_token;
      more.toggleAttribute('hidden', !token);
    } finally {
      more.toggleAttribute('disabled', false);
    }
  }
  await add();
  return (body.childElementCount > 0 || token !== '') &&
    h(head ? 'section.list' : 'section', h('h2', title), h('table', head && h('thead', head), body), more);
}

/**
 * All lists of a person.
 * @param {Records} records
 * @param {(relation: Api.Relation) => *} actionsOf What can be done with a relation.
 */
export async function histories(records, actionsOf) {
  const { person } = records.person, outside = isOutside(records.person);
  const of = `/v1/persons/${person}`, related = (/** @type {Api.Relation} */ one) => relation(one, records, actionsOf(one));
  const head = h('tr', ['time', 'place', 'amount', 'own', 'family', 'cash'].map((key, at) =>
    h(at > 1 ? 'th.number' : 'th', t(`column.${key}`))));
  // The ledger has only a part of the history of an account that is kept outside, and the titles say so.
  const payments = t(outside ? 'own.payments' : 'person.payments');
  const [paid, ...others] = await Promise.all([
    list(payments, `${of}/payments?side=SIDE_BENEFICIARY`, payment, head),
    list(t('overview.aid'), `${of}/payments?side=SIDE_DONOR`, one => aid(one, person)),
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
