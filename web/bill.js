// What the sums of a payment do not tell: the part of its bill that the ledger has not seen, and who has taken money back.
import { h } from './dom.js';
import { fen, t, yuan } from './words.js';

/**
 * The fen of a fee that neither the insurance fund has paid, nor the ledger has seen. Behind a gateway, the province's
 * platform pays from the own account first, and the ledger gets only the rest.
 * @param {Api.Payment} payment
 */
export function paidOutside({ partial, revised, total, fund, amount }) {
  if (partial || revised || total == null || fund == null) return 0;
  return Math.max(0, fen(total) - fen(fund) - fen(amount));
}

/**
 * The fen that an agency has recovered of a payment, or of one of its legs. Reversed recoveries do not count.
 * @param {Api.Payment} payment
 * @param {number} [leg]
 */
export function recovered(payment, leg) {
  const refunds = payment.refunds;
  const recoveries = refunds.filter(refund => refund.recovered_by && !refund.undoes && !refund.undone);
  const parts = leg === undefined ? recoveries : recoveries.flatMap(refund => refund.legs).filter(part => part.leg === leg);
  return parts.reduce((all, part) => all + fen(part.amount), 0);
}

/**
 * The fen that have gone back of a payment. Of a bill with revisions, the ledger knows that only of the aid.
 * @param {Api.Payment} payment
 */
export const wentBack = ({ revised, refunded, legs }) => revised ? legs.reduce((all, leg) => all + fen(leg.refunded), 0) : fen(refunded);

/**
 * Says what has gone back of a payment, or of one of its legs. Empty if nothing has.
 * @param {Api.Payment} payment
 * @param {number} [leg]
 */
export function backWords(payment, leg) {
  if (payment.reversed) return t('part.reversed');
  const byAgency = recovered(payment, leg);
  const byInstitution = (leg === undefined ? wentBack(payment) : fen(payment.legs[leg].refunded)) - byAgency;
  const words = [byInstitution > 0 && t(payment.revised ? 'revised.lowered' : 'part.back', { amount: yuan(byInstitution) }),
    byAgency > 0 && t('part.recovered', { amount: yuan(byAgency) })];
  return words.filter(Boolean).join(t('comma'));
}

/**
 * The same as a line below an amount in a list.
 * @param {Api.Payment} payment
 * @param {number} [leg]
 */
export function refunded(payment, leg) {
  const words = backWords(payment, leg);
  return words !== '' && h('p.muted', words);
}
