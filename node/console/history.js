// The lists on the page of a person. Each has the newest rows, and a button for older ones.
import { city } from './areas.js';
import { h } from './dom.js';
import { obstacleWords, whoseObstacle } from './obstacle.js';
import { refunded } from './parts.js';
import { get } from './server.js';
import { day, donorOf, fen, minute, money, second, short, t, word } from './words.js';

/** @typedef {{[field: string]: any}} Message A message of the API. */

/** The number of rows that are asked for at a time. */
const ROWS = 20;

/** @param {string} person */
export const link = person => h('a', { href: `#/person/${person}`, title: person }, h('code', short(person)));

/** @param {Message} relation Its id, which ends it at a counter. */
export const relationId = ({ relation }) => `${t('overview.relation')} ${relation}`;

/** @param {Message} relation */
export const quotaWords = ({ direct, limit, used, held, expires_at: until }) =>
  (direct ? t('overview.direct', { used: money(used) }) : t('quota.parts', { limit: money(limit), used: money(used) })) +
  (fen(held) ? t('quota.held', { held: money(held) }) : '') + (until ? t('overview.until', { time: second(until) }) : '');

/**
 * A row: a title, lines below it, and a figure.
 * @param {*} title
 * @param {Array<string|false>} lines
 * @param {*} figure
 * @param {*} [actions]
 */
const row = (title, lines, figure, actions) =>
  h('tr', h('td', title, lines.map(line => line && h('p.muted', line)), actions), h('td.number', figure));

/** @param {Message} payment */
const when = ({ payment, at }) => h('a', { href: `#/payment/${payment}`, title: second(at) }, minute(at));

/** @param {Message} payment */
const where = ({ area, usage, institution }) => `${city(area)}${t('comma')}${word('use', usage)} ${institution}`;

/** @param {Message} one A payment for the person. */
function payment(one) {
  const cell = (/** @type {string} */ amount) => h('td.number', fen(amount) ? money(amount) : h('span.muted', '–'));
  /** @type {Message[]} */
  const obstacles = one.obstacles;
  return h('tr', h('td', when(one)),
    h('td', where(one), obstacles.length > 0 && h('p.why', t('overview.cash', { cash: money(one.cash) })),
      obstacles.map(obstacle => h('p.muted', whoseObstacle(obstacle)))),
    h('td.number', money(one.amount), refunded(one)), cell(one.own ? one.own.amount : '0'), cell(one.aid), cell(one.cash));
}

/** @type {(one: Message, donor: string) => Element[]} The donor's parts of a payment. */
const aid = (one, donor) => /** @type {Message[]} */ (one.legs).filter(leg => leg.donor === donor).map(leg =>
  row([when(one), ' ', link(one.beneficiary)], [where(one)], [money(leg.amount), refunded({ ...leg, reversed: one.reversed })]));

/** @type {(one: Message, person: string, given: Message[], actions: *) => Element} A relation, seen from one of its parties. */
function relation(one, person, given, actions) {
  const obstacle = given.find(source => source.relation.relation === one.relation)?.obstacle;
  const gives = one.donor === person, isActive = one.state === 'RELATION_STATE_ACTIVE';
  const title = gives ? t('overview.to', { kin: word('kin', one.kinship) }) : t('overview.from', { kin: donorOf(one) });
  const values = { day: one.finished_at && day(one.finished_at), cause: word('cause', one.release_cause) };
  const isAgreed = isActive || one.state === 'RELATION_STATE_RELEASED';
  const returned = fen(one.returned) ? t('overview.returned', { amount: money(one.returned) }) : '';
  const sums = isActive ? quotaWords(one) : t('overview.used', { used: money(one.used) });
  return row([title, ' ', link(gives ? one.beneficiary : one.donor)],
    [!isActive && word('relation', one.state, values), isAgreed && sums + returned,
      obstacle && t('overview.stopped', { why: obstacleWords(obstacle) }), relationId(one)],
    isActive && (one.direct ? t('quota.direct') : t('overview.unused', { amount: money(one.unused) })), actions);
}

/** @param {Message} one */
const grant = one => row([t('overview.to', { kin: word('kin', one.kinship) }), ' ', link(one.beneficiary)],
  [second(one.at)], money(one.amount));

/** @param {Message} one */
const application = one => row(word('application', one.state, { reason: word('declined', one.reason) }),
  [`${second(one.made_at)}${t('comma')}${relationId(one)}`], money(one.amount));

/** @param {Message} one */
function booking(one) {
  const isDebit = one.kind === 'BOOKING_KIND_DEBIT';
  const why = word('booking', isDebit ? one.debit_reason : one.credit_kind);
  return row(word('booking', one.kind, { why }), [`${second(one.at)} ${one.reference}`],
    `${isDebit ? '−' : '+'}${money(one.amount)}`);
}

/**
 * A list of a person. It is left out if it is empty.
 * @param {string} title
 * @param {string} path
 * @param {(one: Message) => *} rowOf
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
      body.append(...page[field].flatMap(rowOf));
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
 * @param {string} person The present id.
 * @param {Message[]} given The person's relations as a donor, with their obstacles.
 * @param {(relation: Message) => *} actionsOf What can be done with a relation.
 */
export async function histories(person, given, actionsOf) {
  const of = `/v1/persons/${person}`, related = (/** @type {Message} */ one) => relation(one, person, given, actionsOf(one));
  const head = h('tr', ['time', 'place', 'amount', 'own', 'family', 'cash'].map((key, at) =>
    h(at > 1 ? 'th.number' : 'th', t(`column.${key}`))));
  const [paid, ...others] = await Promise.all([
    list(t('person.payments'), `${of}/payments?side=SIDE_BENEFICIARY`, payment, head),
    list(t('overview.aid'), `${of}/payments?side=SIDE_DONOR`, one => aid(one, person)),
    list(t('person.given'), `${of}/relations?side=SIDE_DONOR`, related),
    // The active ones are sources of money, and stand above.
    list(t('overview.proposed'), `${of}/relations?side=SIDE_BENEFICIARY`,
      one => one.state === 'RELATION_STATE_ACTIVE' ? [] : related(one)),
    list(t('overview.ended.received'), `${of}/relations?side=SIDE_BENEFICIARY&ended=true`, related),
    list(t('overview.ended.given'), `${of}/relations?side=SIDE_DONOR&ended=true`, related),
    list(t('overview.grants'), `${of}/grants?`, grant),
    list(t('application'), `${of}/applications?`, application),
    list(t('booking'), `${of}/bookings?`, booking),
  ]);
  return [paid || h('section.list', h('h2', t('person.payments')), h('p.muted', t('overview.unpaid'))), ...others];
}
