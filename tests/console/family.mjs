// A made-up family in the shapes of the API: a father in Zhengzhou, and his children in Suzhou and Shenzhen.
import { header } from './clearing.mjs';

export const FATHER = '6f9619ff-8b86-4011-b42d-00c04fc964ff';
const DAUGHTER = '0d3e8a52-61c4-4f0e-9a7c-2b8f5d1e7740',
  SON = '7b1c2d3e-4f50-4a6b-8c7d-9e0f1a2b3c4d';

export const account = (available, reserved, area) => ({
  available,
  reserved,
  credited: '9000.00',
  area,
  held: '0.00',
  paid_out: '0.00',
  debited: '0.00',
  raised_on: '2026-10-03',
  raises: 1,
  offers: 0,
  outside: false,
  uncovered: false,
});
export const person = (id, area, rest) => ({
  person: id,
  insurance: 'INSURANCE_EMPLOYEE',
  area,
  wallet_active: true,
  donors: [],
  status: 'INSURANCE_STATUS_NORMAL',
  retired: false,
  suspension: null,
  transfer: '',
  failed_transfer: '',
  releasing: 'RELEASE_CAUSE_UNSPECIFIED',
  holds: 0,
  returning: [],
  former_ids: [],
  ...rest,
});
export const persons = {
  [FATHER]: person(FATHER, '410100', {
    account: account('212.40', '0.00', '410100'),
    retired: true,
    donors: [DAUGHTER, SON],
  }),
  [DAUGHTER]: person(DAUGHTER, '320500', { account: account('3120.00', '760.00', '320500') }),
  [SON]: person(SON, '440300', { account: account('905.10', '1200.00', '440300') }),
};

export const relation = (id, donor, limit, used, held, unused) => ({
  relation: id,
  donor,
  beneficiary: FATHER,
  kinship: 'KINSHIP_PARENT',
  state: 'RELATION_STATE_ACTIVE',
  proposed_by: '',
  lapses_at: null,
  sequence: '812',
  limit,
  used,
  unused,
  raised_at: '2026-09-01T02:00:00Z',
  held,
  expires_at: null,
  offers: [],
  release_cause: 'RELEASE_CAUSE_UNSPECIFIED',
  historic: '0.00',
  direct: null,
  returned: '0.00',
  applications: [],
  since: '',
});
export const relations = {
  '39200417-0': relation('39200417-0', DAUGHTER, '2000.00', '1240.00', '0.00', '760.00'),
  '41877230-5': relation('41877230-5', SON, '1500.00', '300.00', '120.00', '1080.00'),
};

export function payment(id, at, usage, own, aid, cash, rest = {}) {
  const fen = text => Math.round(text * 100),
    amount = ((fen(own) + fen(aid) + fen(cash)) / 100).toFixed(2);
  return {
    payment: id,
    beneficiary: FATHER,
    institution: usage === 'USE_PHARMACY' ? 'P41010000007' : 'H41010000001',
    area: '410100',
    at,
    usage,
    amount,
    own: own === '0.00' ? null : { area: '410100', amount: own, refunded: '0.00' },
    legs:
      aid === '0.00'
        ? []
        : [{ relation: '39200417-0', donor: DAUGHTER, area: '320500', amount: aid, refunded: '0.00' }],
    cash,
    cash_refunded: '0.00',
    own_first: true,
    med_type: '11',
    premium: 'PREMIUM_UNSPECIFIED',
    premium_year: 0,
    insurance: 'INSURANCE_EMPLOYEE',
    home: '410100',
    authorised_at: at,
    reinstated: false,
    refunded: '0.00',
    reversed: false,
    reference: '',
    bill: '',
    total: null,
    fund: null,
    state: 'PAYMENT_STATE_PAID',
    aid,
    skipped: [],
    obstacles: [],
    refunds: [],
    cancellations: [],
    clearing: [],
    ...rest,
  };
}
const main = payment('47311206-2', '2026-10-03T02:22:09Z', 'USE_INSTITUTION', '86.20', '350.00', '50.00', {
  authorised_at: '2026-10-03T02:21:44Z',
  refunded: '60.00',
  cash_refunded: '50.00',
  reference: 'T7/2026-17',
  bill: 'B-2026-17',
  total: '1280.00',
  fund: '793.80',
  state: 'PAYMENT_STATE_PARTLY_REFUNDED',
  obstacles: [
    { relation: '41877230-5', kinship: 'KINSHIP_PARENT', kind: 'OBSTACLE_KIND_RULE', reason: 'REASON_DIRECT_LIMIT_REACHED' },
  ],
  clearing: [{ month: '2026-10', payer: '320500', payee: '410100', amount: '340.00', stage: 'CLEARING_STAGE_DUE' }],
});
main.legs[0].refunded = '10.00';
export const payments = [
  payment('47902118-4', '2026-10-29T01:05:00Z', 'USE_PHARMACY', '68.50', '0.00', '0.00'),
  main,
  payment('46120933-1', '2026-09-11T06:47:00Z', 'USE_INSTITUTION', '0.00', '312.00', '0.00'),
  payment('45008761-0', '2026-08-20T00:31:00Z', 'USE_INSTITUTION', '162.30', '778.00', '0.00'),
  payment('44297015-3', '2026-08-02T08:12:00Z', 'USE_PHARMACY', '41.80', '0.00', '0.00'),
];
export const refund = {
  refund: '47390517-1',
  payment: main.payment,
  at: '2026-10-05T07:40:31Z',
  amount: '60.00',
  cash: '50.00',
  own: null,
  legs: [{ leg: 0, amount: '10.00', quota: '320500' }],
  undoes: '',
  undone: false,
};
main.refunds = [refund];
export const hold = {
  hold: '48210011-0',
  beneficiary: FATHER,
  institution: 'H41010000001',
  med_type: '11',
  area: '410100',
  usage: 'USE_INSTITUTION',
  at: '2026-11-12T02:20:00Z',
  expires_at: '2026-11-12T02:50:00Z',
  amount: '150.00',
  own: '0.00',
  legs: [{ relation: '41877230-5', donor: SON, amount: '120.00' }],
  cash: '30.00',
  own_first: true,
  state: 'HOLD_STATE_HELD',
  payment: '',
  reference: '',
  bill: '',
  total: null,
  fund: null,
};

/** The row of a payment's bill. */
export function billRow({ payment: id, at, beneficiary, institution, area, premium, premium_year, bill, amount, aid, own, legs, obstacles }, rest = {}) {
  const standing = id === main.payment && { amount: '426.20', aid: '340.00' };
  return { payment: id, at, beneficiary, institution, area, premium, premium_year, bill, revision: 0, amount, aid, recovered: '0.00',
    own: own?.amount || '0.00', debt: '0.00', state: 'BILL_STATE_SETTLED', obstacles, partial: false, payers: legs, ...standing, ...rest };
}

/** @param {{[field: string]: any}} relation Where its money is. */
export const moneyOf = ({ limit, used, returned, unused, held }) =>
  ({ granted: (Number(limit) + Number(returned)).toFixed(2), paid: used, returned, unused, held, frozen: '0.00' });

/** Answers for `/v1/persons/{person}` and its lists. */
export function persona([id, list], query) {
  const found = persons[id],
    mine = query.get('side') === 'SIDE_BENEFICIARY' ? 'beneficiary' : 'donor',
    page = { header: header(), next_page_token: '' };
  if (!found) return null;
  if (list === 'spendable') {
    const quotas = Object.values(relations).filter(one => one.beneficiary === id);
    const sources = [{ amount: found.account.available }, ...quotas.map(one => ({ relation: one, amount: one.unused }))];
    const amount = sources.reduce((all, source) => all + Number(source.amount), 0).toFixed(2);
    return { header: header(), spendable: { person: id, area: found.area, amount, sources, given: [] } };
  }
  if (query.get('ended') || ['grants', 'applications', 'bookings'].includes(list)) return { ...page, [list]: [] };
  if (list === 'relations') return { ...page, relations: Object.values(relations).filter(one => one[mine] === id) };
  if (list === 'bills') return { ...page, bills: mine === 'beneficiary' && id === FATHER ? payments.map(one => billRow(one)) : [] };
  return list ? null : { header: header(), person: found };
}
