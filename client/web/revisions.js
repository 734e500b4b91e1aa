// A bill that was sent as revisions. They state only the aid, so nothing here says what the till has done.
import { h } from './dom.js';
import { clearingOf, recoveryTitle, timeline, withdrawalWords } from './life.js';
import { reasonsFor } from './obstacle.js';
import { donorOf, fen, money, t } from './words.js';

/** @typedef {Map<string, Api.Relation>} Relations Those that the reader may see, by their ids. */

/** @param {Api.BillRecord} bill */
export const billHeadline = ({ aid, recovered }) =>
  t(fen(recovered) ? 'revised.recovered' : fen(aid) ? 'revised.aid' : 'revised.none', {
    aid: money(aid),
    recovered: money(recovered),
  });

/** @param {Api.BillRecord} bill What the area owes the institution for withdrawn recoveries. */
export const debtNotice = ({ debt }) =>
  fen(debt) > 0 && h('section.notices', h('p.why', t('refund.debt', { amount: money(debt) })));

/** @param {Api.BillRecord} bill What the last revision has asked for, and why the aid is not more than it is. */
export function rest({ asked = '0.00', unaided, recovered, obstacles }) {
  const values = { asked: money(asked), unaided: money(unaided) };
  const kind = !fen(asked) ? 'zero' : fen(unaided) ? 'short' : fen(recovered) ? 'asks' : 'whole';
  const reasons = reasonsFor(obstacles, true);
  return h(
    'section.passed',
    h('h2', t(`revised.${kind}`, values)),
    reasons.length > 0 &&
      h(
        'ul',
        reasons.map(words => h('li', words)),
      ),
    kind === 'short' && !reasons.length && h('p', t('revised.unexplained')),
    h('p.muted', t(kind === 'zero' ? 'revised.zero.more' : 'revised.till')),
  );
}

/** @type {(change: Api.BillChange, bill: Api.BillRecord, relations: Relations) => import('./life.js').Step} */
function stepOf({ decision, at, paying }, { payments }, relations) {
  /** @type {(key: string, leg: Api.Leg, amount: string) => string} */
  const share = (key, { relation }, amount) =>
    t(key, { donor: donorOf(relations.get(relation)), amount: money(amount) });
  const paid = payments.find(({ payment }) => payment === decision);
  const owner = payments.find(({ refunds }) => refunds.some(({ refund }) => refund === decision));
  const refund = owner?.refunds.find(one => one.refund === decision);
  const words = [];
  if (owner && refund && paid) words.push(t('revised.replaces'));
  else if (owner && refund) {
    const key = refund.undoes ? 'revised.again' : 'revised.back';
    words.push(...refund.legs.map(part => share(key, owner.legs[part.leg], part.amount)));
  }
  if (paid) {
    words.push(
      t('revised.asked', { amount: money(paid.amount) }),
      ...paid.legs.map(leg => share('revised.leg', leg, leg.amount)),
      ...(fen(paid.cash) ? [t('revised.then', { cash: money(paid.cash) }), ...reasonsFor(paid.obstacles, true)] : []),
    );
  }
  const recovery = owner && refund && recoveryTitle(refund, owner);
  const standing = t(paid && !refund ? 'revised.paid' : 'revised.changed', { amount: money(paying) });
  return {
    at,
    id: decision,
    title: recovery || standing,
    more: [...words, ...(recovery ? [standing, withdrawalWords(refund)] : [])].filter(Boolean).join(t('revised.gap')),
  };
}

/** @type {(bill: Api.BillRecord, relations: Relations) => Element|false} All that has moved its money, and its clearing. */
export const billLife = (bill, relations) =>
  bill.changes.length > 0 &&
  timeline([
    ...bill.changes.map(change => stepOf(change, bill, relations)),
    ...[...bill.payments].reverse().flatMap(({ clearing }) => clearing.flatMap(clearingOf)),
  ]);
