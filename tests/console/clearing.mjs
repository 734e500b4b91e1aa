// Made-up clearing in the shapes of the API: eleven closed months, of which October is being paid, and an open one.
import { places } from '../../client/web/provinces.js';
import { chance, now, share, yuan } from './world.mjs';

const MONTHS = {
  '2025-12': 18.2,
  '2026-01': 19.6,
  '2026-02': 17.1,
  '2026-03': 21.4,
  '2026-04': 22.0,
  '2026-05': 23.8,
  '2026-06': 24.1,
  '2026-07': 25.9,
  '2026-08': 27.3,
  '2026-09': 29.8,
  '2026-10': 33.6,
  '2026-11': 12.9,
};
const OPEN = '2026-11',
  PAID_LATE = '2026-10';
const DISPUTED = ['31-42', '33-36', '35-32'],
  SLOW = ['15', '42', '53', '62'],
  OWED_BY_32 = ['34', '41', '42'];

const header = () => ({
  index: '48218456',
  age_ms: '12',
  node: '32000001',
  ledger_time: new Date(now()).toISOString(),
});
const closedAt = month => (month < OPEN ? `${month.slice(0, 7)}-28T16:10:00Z` : null);

/** The lines of a month: payer, payee, amounts in fen, and the counts of lines. */
function lines(month) {
  const at = Object.keys(MONTHS).indexOf(month),
    draw = chance(at * 977 + 5);
  if (at < 0) return [];
  return places.flatMap(from =>
    places
      .filter(to => to !== from)
      .map(to => {
        const amount = Math.round(share(from, to) * MONTHS[month] * 1e10 * (0.7 + draw() * 0.6)),
          luck = draw();
        const open = month === OPEN,
          late = month === PAID_LATE,
          count = 3 + ((from.at + to.at) % 20);
        const disputed = late && DISPUTED.includes(`${from.code}-${to.code}`);
        const payer = open ? 0 : late && luck > 0.988 ? count - 2 : count;
        const payee = open ? 0 : disputed || (late && luck > 0.98 && luck < 0.994) ? count - 1 : count;
        const slow = late && (SLOW.includes(from.code) || (from.code === '32' && OWED_BY_32.includes(to.code)));
        const paid = open || payer < count || payee < count || slow ? 0 : amount;
        return {
          payer: from.code,
          payee: to.code,
          amount,
          paid,
          outstanding: amount - paid,
          lines: count,
          payer_confirmed: payer,
          payee_confirmed: payee,
          disputed: disputed ? 1 : 0,
        };
      }),
  );
}

/** gongji.v1.ClearingLine: the whole amount of two provinces, between their capitals. */
const areaLine = (month, line) => ({
  month,
  payer: `${line.payer}0100`,
  payee: `${line.payee}0100`,
  amount: yuan(line.amount),
  payer_confirmed: line.payer_confirmed === line.lines,
  payee_confirmed: line.payee_confirmed === line.lines,
  advanced: '0.00',
  paid: yuan(line.paid),
  refilled: '0.00',
  outstanding: yuan(line.outstanding),
  disputes: line.disputed
    ? [{ at: closedAt(month), province: line.payee, reason: 'DISPUTE_REASON_SUM_DIFFERS', file: 'QS-2026-3' }]
    : [],
});

/** Answers for `/v1/months/{month}` and what lies below it. Returns null if there is no such record. */
export function months(scene, [month, list], query) {
  const found = lines(month),
    total = found.reduce((all, line) => all + line.amount, 0),
    closing = scene.closing && month === PAID_LATE;
  const closed_at = closing ? null : closedAt(month);
  if (!list) {
    if (month >= OPEN || !found.length) return null;
    return {
      header: header(),
      period: {
        month,
        begun: '47998004-0',
        closed_at,
        obligations: 9000,
        lines: 4000,
        total: yuan(total),
        digest: 'ab'.repeat(32),
      },
    };
  }
  if (list === 'provinces')
    return {
      header: header(),
      lines: found.map(line => ({
        ...line,
        amount: yuan(line.amount),
        paid: yuan(line.paid),
        outstanding: yuan(line.outstanding),
      })),
    };
  if (list === 'positions') {
    const sum = (key, code) => found.filter(line => line[key] === code).reduce((all, line) => all + line.amount, 0);
    return {
      header: header(),
      closed_at,
      positions: found.length
        ? places.map(({ code }) => ({
            province: code,
            owes: yuan(sum('payer', code)),
            is_owed: yuan(sum('payee', code)),
            net: yuan(sum('payee', code) - sum('payer', code)),
          }))
        : [],
    };
  }
  const pair = found.find(
    line =>
      query.has('area')
        ? query.get('area') === `${line.payer}0100`
        : line.payer === query.get('payer_province') && line.payee === query.get('payee_province'),
  );
  if (list === 'obligations') {
    const uses = [
      ['USE_INSTITUTION', 0.71],
      ['USE_PHARMACY', 0.19],
      ['USE_RESIDENT_PREMIUM', 0.07],
      ['USE_CARE_PREMIUM', 0.03],
    ];
    return {
      header: header(),
      next_page_token: '',
      obligations: pair
        ? uses.map(([usage, part]) => ({
            month,
            payer: `${pair.payer}0100`,
            payee: `${pair.payee}0100`,
            usage,
            charged: yuan(Math.round(pair.amount * part)),
            refunded: '0.00',
            owed: yuan(Math.round(pair.amount * part)),
          }))
        : [],
    };
  }
  if (list === 'clearing') {
    const wanted = line =>
      query.has('province') ? [line.payer, line.payee].includes(query.get('province')) : line === pair;
    return {
      header: header(),
      next_page_token: '',
      lines: closed_at ? found.filter(wanted).map(line => areaLine(month, line)) : [],
    };
  }
  return null;
}

/** gongji.v1.GetFundResponse */
export const fund = (province, month) => ({
  header: header(),
  fund: {
    province,
    size: '700000000.00',
    balance: '352646543.57',
    drawn: '347353456.43',
    funded: '700000000.00',
    returned: '0.00',
    month: month || OPEN,
    used: '347353456.43',
    percent: '49',
    level: 'FUND_LEVEL_NORMAL',
    recommended: '690000000.00',
    recommended_months: 11,
  },
});
export { header };
