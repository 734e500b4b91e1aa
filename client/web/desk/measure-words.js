// The words for suspensions and recoveries.
import { day, fen, money, short, t } from '../words.js';
import { maskOf } from './card.js';
import { amountRow, fileRow, personRow } from './counter-words.js';
import { explainRecoveries, twiceWarning } from './recovery-words.js';
import { eventsOf, fieldsOf, particularsOf, refusalOf } from './steps.js';

/** @typedef {import('./explain.js').TypeWords} TypeWords */

/** @type {(name: string) => TypeWords} */
const aboutParty = name => ({
  subject({ steps }) {
    const { person, institution } = fieldsOf(steps[0]).party;
    return institution || `${t('fact.person')} ${maskOf(person) || short(person)}`;
  },
  explain(item) {
    const fields = fieldsOf(item.steps[0]), { party: { person, institution }, reason } = fields;
    return { persons: person && [person], will: [t(`will.${name}`)],
      facts: [personRow(item, 'fact.person', person), !!institution && [t('measure.institution'), institution],
        !!reason && [t('measure.reason'), t(`measure.${reason.replace('SUSPENSION_REASON_', '')}`)], fileRow(fields)] };
  },
});

/** @type {TypeWords} */
const recover = {
  title: ({ steps }) => t(steps.length > 1 ? 'risk.recover' : 'type.recover'),
  subject: ({ steps, recovered }) => [`${t('form.file')} ${fieldsOf(steps[0]).file}`,
    steps.length > 1 ? t('measure.count', { count: steps.filter(step => !step.result || !refusalOf(step)).length || steps.length }) : `${t('payment.payment')} ${fieldsOf(steps[0]).payment}`,
    recovered && t('fact.yuan', { amount: money(recovered) })].filter(Boolean).join(t('comma')),
  explain(item) {
    if (item.steps.length > 1) return explainRecoveries(item);
    const [step] = item.steps;
    const fields = fieldsOf(step), [refund] = eventsOf(step, 'refunded'), amount = refund?.amount || fields.amount;
    const { beneficiary, institution, at } = particularsOf(item, fields.payment);
    return { persons: beneficiary ? [beneficiary] : undefined, will: [!!amount && t('will.recover', { amount: money(amount) }), !!institution && twiceWarning()],
      notes: [!!institution && t('will.twice')],
      back: { href: `#/payment/${fields.payment}`, label: t('measure.payment') },
      facts: [personRow(item, 'fact.person', beneficiary), [t('payment.payment'), fields.payment], !!at && [t('measure.day'), day(at)],
        !!institution && [t('measure.institution'), institution], !!amount && amountRow(t('measure.recovered'), amount),
        !!refund && fen(refund.cash) > 0 && amountRow(t('measure.cash'), refund.cash), fileRow(fields)] };
  },
};

/** @param {import('./api.js').Step} step Whose money the institution gets. False if the ledger has not said so. */
function withdrawalOutcome(step) {
  const [undone] = eventsOf(step, 'refund_undone'), [set] = eventsOf(step, 'debt_set');
  if (undone) return t('will.retake', { amount: money(undone.amount) });
  return !!set && t(fen(set.debt) ? 'will.owe' : 'will.owe.nothing', { amount: money(set.debt) });
}

/** @type {TypeWords} */
const withdrawal = {
  subject(item) {
    const { recovery, file } = fieldsOf(item.steps[0]), { amount } = particularsOf(item, recovery);
    return [`${t('form.file')} ${file}`, `${t('measure.recovery')} ${recovery}`, amount && t('fact.yuan', { amount: money(amount) })]
      .filter(Boolean).join(t('comma'));
  },
  explain(item) {
    const [step] = item.steps, fields = fieldsOf(step), outcome = withdrawalOutcome(step);
    const { beneficiary, institution, payment, amount, file } = particularsOf(item, fields.recovery);
    return { persons: beneficiary ? [beneficiary] : undefined, will: [outcome], notes: [outcome],
      back: { href: `#/payment/${fields.recovery}`, label: t('measure.payment') },
      facts: [personRow(item, 'fact.person', beneficiary), !!payment && [t('payment.payment'), payment],
        !!institution && [t('measure.institution'), institution], [t('measure.recovery'), fields.recovery],
        !!amount && amountRow(t('measure.recovered'), amount), !!file && [t('measure.recovery.file'), file], fileRow(fields)] };
  },
};

/** @type {Record<string, TypeWords>} */
export const measureTypes = { suspend: aboutParty('suspend'), lift_suspension: aboutParty('lift'), recover, withdraw_recovery: withdrawal };
