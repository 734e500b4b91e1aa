// Made-up records with what seldom happens, in the shapes of the API. family.mjs has the usual ones.
import { header } from './clearing.mjs';
import { account, billRow, moneyOf, payment, person, relation } from './family.mjs';

/** @typedef {{[field: string]: any}} Message A message of the API. */

/** @param {number} number */
const id = number => `5a000000-0000-4000-8000-00000000000${number}`;
/** A donor whose province keeps her account, a dead man, somebody who moves, somebody who is suspended, and a former id. */
export const [KEPT, DEAD, MOVING, SUSPENDED, FORMER] = [1, 2, 3, 4, 5].map(id);
export const RECOVERED = '47500000-0', REVISED = '47500003-0', TRANSFER = '47600000-0';

const AT = '2026-11-02T02:00:00Z', SUZHOU = { agency: '320500' };
const own = account('1500.00', '0.00', '410100');

/** @type {{[person: string]: Message}} */
const persons = {
  [KEPT]: person(KEPT, '320500', { former_ids: [FORMER], returning: [{ returns_at: '2026-12-31T16:00:00Z', amount: '30.00' }],
    retained: [{ relation: '', returns_at: '2026-12-20T16:00:00Z', amount: '12.00' }],
    account: { ...account('4500.00', '530.00', '320500'), outside: true, uncovered: true } }),
  [DEAD]: person(DEAD, '410100', { account: own, status: 'INSURANCE_STATUS_DECEASED', died_on: '2026-11-01' }),
  [MOVING]: person(MOVING, '410100', { account: account('0.00', '0.00', '410300'), transfer: TRANSFER,
    releasing: 'RELEASE_CAUSE_TRANSFER' }),
  [SUSPENDED]: person(SUSPENDED, '410100', { account: own,
    suspension: { reason: 'SUSPENSION_REASON_IMPERSONATION', file: 'JC-2026-4', since: AT, imposed_by: { province: '41' } } }),
};

/** @type {(id: string, donor: string, beneficiary: string, rest: Message) => Message} */
const between = (id, donor, beneficiary, rest) => ({ ...relation(id, donor, '500.00', '0.00', '0.00', '500.00'), beneficiary, ...rest });
const relations = [
  between('47400001-0', KEPT, SUSPENDED, { returned: '4500.00', historic: '200.00', applications: ['47400009-0'], since: '2025-03-01',
    proposed_at_counter: SUZHOU, expires_at: '2027-12-31T16:00:00Z' }),
  between('47400002-0', MOVING, KEPT, { accepted_at_counter: { national: {} },
    direct: { limits: { payment_max: '300.00', month_max: '900.00' }, spent_this_month: '45.00' } }),
  between('47400003-0', KEPT, MOVING, { state: 'RELATION_STATE_PROPOSED', proposed_by: KEPT, lapses_at: '2026-11-19T02:00:00Z' }),
  between('47400004-0', KEPT, DEAD, { state: 'RELATION_STATE_RELEASED', release_cause: 'RELEASE_CAUSE_DEATH', finished_at: AT }),
];

/** @type {(reason: string) => Message} */
const rule = reason => ({ relation: '', kinship: 'KINSHIP_UNSPECIFIED', kind: 'OBSTACLE_KIND_RULE', reason });
const recovery = { refund: '47500001-0', payment: RECOVERED, at: AT, amount: '100.00', cash: '0.00', own: { leg: 0, amount: '20.00' },
  legs: [{ leg: 0, amount: '80.00', account: '320500' }], undoes: '', undone: false, recovered_by: { agency: '410100' }, file: 'YB-2026-12' };
const recovered = payment(RECOVERED, AT, 'USE_INSTITUTION', '20.00', '80.00', '0.00', {
  beneficiary: KEPT, refunded: '100.00', state: 'PAYMENT_STATE_REFUNDED', refunds: [recovery], treated_on: '2026-11-01',
  skipped: [{ relation: '47400002-0', reason: 'REASON_OF_A_LATER_VERSION', reason_text: { zh: '新规则', en: 'A new rule' } }],
  cancellations: [{ reference: 'CX-1', number: '', booked_on: null, unanswered: 1, confirmed: false, reversed: false }],
});
Object.assign(recovered.legs[0], { donor: KEPT, refunded: '80.00' });
const inCash = payment('47500002-0', AT, 'USE_PHARMACY', '0.00', '0.00', '30.00', { beneficiary: KEPT,
  obstacles: [{ ...rule(''), kind: 'OBSTACLE_KIND_ENDED', relation: '47400005-0', release_cause: 'RELEASE_CAUSE_DONOR', finished_at: AT }] });

const revised = payment(REVISED, AT, 'USE_INSTITUTION', '0.00', '500.00', '300.00', { beneficiary: KEPT, revised: true, bill: 'F',
  obstacles: [{ ...rule('REASON_QUOTA_USED_UP'), relation: '47400002-0' }], refunds: [{ ...recovery, own: undefined, withdrawal: 'SS-2026-3' }] });
const bill = { revision: 1, asked: '800.00', aid: '500.00', unaided: '300.00', recovered: '80.00', debt: '80.00', payments: [revised],
  obstacles: revised.obstacles,
  changes: [{ decision: REVISED, at: AT, paying: '500.00' }, { decision: recovery.refund, at: AT, paying: '420.00' }] };

/** @type {Message} The lists of KEPT. */
const lists = {
  bills: [billRow(recovered, { recovered: '80.00', state: 'BILL_STATE_RECOVERED' }), billRow(inCash),
    billRow(revised, { revision: 1, recovered: '80.00', debt: '80.00', state: 'BILL_STATE_RECOVERED' }),
    billRow(inCash, { institution: '', premium: 'PREMIUM_RESIDENT', premium_year: 2027, obstacles: [] })],
  grants: [{ relation: '47400001-0', beneficiary: SUSPENDED, kinship: 'KINSHIP_PARENT', amount: '5000.00', at: AT, agency: SUZHOU }],
  applications: [{ application: '47400009-0', relation: '47400001-0', amount: '200.00', made_at: AT, lapses_at: '2026-11-12T02:30:00Z',
    state: 'APPLICATION_STATE_OPEN', reason: 'DECLINE_REASON_UNSPECIFIED', agency: null }],
  bookings: [['FUNDING', 'UNSPECIFIED'], ['DEBIT', 'RETURNED']].map(([kind, reason]) => ({ kind: `BOOKING_KIND_${kind}`, amount: '50.00',
    credit_kind: 'CREDIT_KIND_UNSPECIFIED', debit_reason: `DEBIT_REASON_${reason}`, reference: `DJ-${reason.length}`, at: AT })),
};

/** @param {Message} owner */
function spendable({ person: id, area, account: { outside } }) {
  const active = relations.filter(one => one.state === 'RELATION_STATE_ACTIVE');
  const aid = active.filter(one => one.beneficiary === id).map(one => ({ relation: one, amount: '300.00' }));
  const given = active.filter(one => one.donor === id).map(one => ({ relation: one, amount: '0.00', obstacle: rule('REASON_AREA_CLOSED') }));
  if (!outside) return { person: id, area, amount: '0.00', refusal: 'REASON_CASE_OPEN', sources: [{ amount: '0.00' }], given };
  return { person: id, area, amount: '300.00', sources: [{ amount: '0.00', obstacle: rule('REASON_ACCOUNT_OUTSIDE') }, ...aid], given };
}

/** @type {(owner: Message, list: string|undefined, query: URLSearchParams) => Message} */
function ofPerson(owner, list, query) {
  if (!list) return { person: owner };
  if (list === 'spendable') return { spendable: spendable(owner) };
  if (list !== 'relations') return { [list]: owner.person === KEPT ? lists[list] : [], next_page_token: '' };
  const side = query.get('side') === 'SIDE_DONOR' ? 'donor' : 'beneficiary';
  const found = relations.filter(one => one[side] === owner.person && Boolean(one.finished_at) === query.has('ended'));
  return { relations: found, next_page_token: '' };
}

/** @type {{[path: string]: Message}} */
const records = {
  policy: { policy: { last_bill_days: 20 } },
  ...Object.fromEntries(relations.map(one => [`relations/${one.relation}`, { relation: one,
    money: { ...moneyOf(one), ...one.finished_at && { unused: '0.00', frozen: '500.00', frozen_until: '2026-12-31T16:00:00Z' } } }])),
  [`payments/${RECOVERED}`]: { payment: recovered },
  [`payments/${REVISED}`]: { payment: revised },
  [`bills/${revised.institution}/F`]: { bill },
  [`cases/${TRANSFER}`]: { case: { case: TRANSFER, from: '410100', to: '440300', state: 'CASE_STATE_SENT', balance: '812.00',
    due: '2026-11-10', overdue: ['CASE_STEP_COMPLETE'] } },
};

/**
 * Answers a path below `/v1/`. Returns null if it is about none of these records.
 * @param {string[]} path
 * @param {URLSearchParams} query
 */
export function rare(path, query) {
  const [kind, asked, list] = path, owner = kind === 'persons' && persons[asked === FORMER ? KEPT : asked];
  const found = owner ? ofPerson(owner, list, query) : records[path.join('/')];
  return found ? { header: header(), ...found } : null;
}
