// The words for suspensions and recoveries.
import { day, money, short, t } from '../words.js';
import { maskOf } from './card.js';
import { amountRow, fileRow, lookUp, personRow } from './counter-words.js';
import { explainRecoveries } from './recovery-words.js';
import { eventsOf, fieldsOf } from './steps.js';

/** @typedef {import('./explain.js').Verb} Verb */

/** @type {(name: string) => Verb} */
const aboutParty = name => ({
  subject({ steps }) {
    const { person, institution } = fieldsOf(steps[0]).party;
    return institution || `${t('fact.person')} ${maskOf(person) || short(person)}`;
  },
  explain({ steps }) {
    const fields = fieldsOf(steps[0]), { party: { person, institution }, reason } = fields;
    return { persons: person && [person], will: [t(`will.${name}`)],
      facts: [personRow('fact.person', person), !!institution && [t('measure.institution'), institution],
        !!reason && [t('measure.reason'), t(`measure.${reason.replace('SUSPENSION_REASON_', '')}`)], fileRow(fields)] };
  },
});

/** @type {Verb} */
const recover = {
  title: ({ steps }) => t(steps.length > 1 ? 'risk.recover' : 'verb.recover'),
  subject: ({ steps }) => steps.length > 1 ? `${t('form.file')} ${fieldsOf(steps[0]).file}${t('comma')}${t('measure.count', { count: steps.length })}`
    : `${t('payment.payment')} ${fieldsOf(steps[0]).payment}`,
  async explain({ steps }) {
    if (steps.length > 1) return explainRecoveries(steps);
    const [step] = steps;
    const fields = fieldsOf(step), [refund] = eventsOf(step, 'refunded');
    const { payment } = await lookUp(`/v1/payments/${fields.payment}`), amount = refund?.amount || fields.amount;
    return { persons: payment && [payment.beneficiary], will: [!!amount && t('will.recover', { amount: money(amount) })],
      back: { href: `#/payment/${fields.payment}`, label: t('measure.payment') },
      facts: [personRow('fact.person', payment?.beneficiary), [t('payment.payment'), fields.payment],
        !!payment && [t('measure.day'), day(payment.at)],
        !!payment?.institution && [t('measure.institution'), payment.institution], !!amount && amountRow(t('measure.recovered'), amount),
        !!refund && amountRow(t('measure.cash'), refund.cash), fileRow(fields)] };
  },
};

/** @type {Record<string, Verb>} */
export const measureVerbs = { suspend: aboutParty('suspend'), lift_suspension: aboutParty('lift'), recover };
