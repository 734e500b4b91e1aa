// The words for suspensions and recoveries.
import { h } from '../dom.js';
import { fen, money, short, t, yuan } from '../words.js';
import { maskOf } from './card.js';
import { amountRow, fileRow, lookUp, personRow } from './counter-words.js';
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

/** @type {(steps: import('./api.js').Step[]) => import('./explain.js').Explanation} The recoveries of one case. */
function explainCase(steps) {
  const refunds = steps.flatMap(step => eventsOf(step, 'refunded'));
  /** @param {'amount'|'cash'} figure */
  const total = figure => ({ amount: yuan(refunds.reduce((sum, refund) => sum + fen(refund[figure]), 0)) });
  /** @param {import('./api.js').Step} step */
  const row = ({ transaction: { recover: { payment } } }) => h('tr', h('td', h('a', { href: `#/payment/${payment}` }, payment)),
    h('td', refunds.filter(refund => refund.payment === payment).map(refund => money(refund.amount)).join() || '–'));
  return { will: [t('will.recover', total('amount'))],
    facts: [[t('payment.payment'), t('measure.count', { count: steps.length })],
      refunds.length > 0 && [t('measure.recovered'), t('fact.yuan', total('amount'))],
      refunds.length > 0 && [t('measure.cash'), t('fact.yuan', total('cash'))], fileRow(steps[0].transaction.recover)],
    details: h('div.case', h('table.changes', h('thead', h('tr', h('th', t('payment.payment')), h('th', t('measure.amount')))), h('tbody', steps.map(row)))) };
}

/** @type {Verb} */
const recover = {
  subject: ({ steps }) => steps.length > 1 ? t('measure.count', { count: steps.length }) : `${t('payment.payment')} ${fieldsOf(steps[0]).payment}`,
  async explain({ steps }) {
    if (steps.length > 1) return explainCase(steps);
    const [step] = steps;
    const fields = fieldsOf(step), [refund] = eventsOf(step, 'refunded');
    const { payment } = await lookUp(`/v1/payments/${fields.payment}`), amount = refund?.amount || fields.amount;
    return { persons: payment && [payment.beneficiary], will: [!!amount && t('will.recover', { amount: money(amount) })],
      back: { href: `#/payment/${fields.payment}`, label: t('measure.payment') },
      facts: [personRow('fact.person', payment?.beneficiary), [t('payment.payment'), fields.payment],
        !!payment?.institution && [t('measure.institution'), payment.institution], !!amount && amountRow(t('measure.recovered'), amount),
        !!refund && amountRow(t('measure.cash'), refund.cash), fileRow(fields)] };
  },
};

/** @type {Record<string, Verb>} */
export const measureVerbs = { suspend: aboutParty('suspend'), lift_suspension: aboutParty('lift'), recover };
