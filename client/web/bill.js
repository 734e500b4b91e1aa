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

/** @param {Api.RefundRecord} refund True for a recovery whose money the payers still have. */
export const isRecovery = refund => Boolean(refund.recovered_by) && !refund.undoes && !refund.undone;

/** @param {Api.Payment} payment The fen that an agency has recovered of it. Reversed recoveries do not count. */
export const recovered = ({ refunds }) => refunds.filter(isRecovery).reduce((all, refund) => all + fen(refund.amount), 0);

/**
 * The fen that have gone back of a payment. Of a bill with revisions, the ledger knows that only of the aid.
 * @param {Api.Payment} payment
 */
export const wentBack = ({ revised, refunded, legs }) => revised ? legs.reduce((all, leg) => all + fen(leg.refunded), 0) : fen(refunded);

/** @param {Api.Payment} payment Says what has gone back of it. Empty if nothing has. */
export function backWords(payment) {
  if (payment.reversed) return t('part.reversed');
  const byAgency = recovered(payment);
  const byInstitution = wentBack(payment) - byAgency;
  const words = [byInstitution > 0 && t(payment.revised ? 'revised.lowered' : 'part.back', { amount: yuan(byInstitution) }),
    byAgency > 0 && t('part.recovered', { amount: yuan(byAgency) })];
  return words.filter(Boolean).join(t('comma'));
}

/** @param {Api.Payment} payment The same as a line below an amount in a list. */
export function refunded(payment) {
  const words = backWords(payment);
  return words !== '' && h('p.muted', words);
}
