// The forms against abuse and mistakes: suspend a party, lift that, recover a payment or a premium, and withdraw that.
import { isRecovery } from '../bill.js';
import { h } from '../dom.js';
import { paymentPage } from '../payment.js';
import { isInstitution } from '../target.js';
import { plain } from '../typed.js';
import { money, t } from '../words.js';
import { me, worksAs } from './api.js';
import { cardField } from './card.js';
import { amountField, choiceField, fileField, Mistake, noteField, textField } from './fields.js';
import { reasonOf } from './refusals.js';
import { chosenIn, isOurs } from './tasks.js';

/** @typedef {(subject?: string) => import('./tasks.js').Work | Promise<import('./tasks.js').Work>} Measure */

const REASONS = ['FALSE_SETTLEMENT', 'IMPERSONATION', 'OTHER'];

/** @type {(type: string) => Measure} Its subject is a person's id or an institution's code. */
const aboutParty = type => (subject = '') => {
  const isCode = isInstitution(subject);
  const kind = choiceField({ name: 'kind', label: t('measure.party'), value: isCode ? 'institution' : 'person',
    options: [{ value: 'person', label: t('fact.person') }, { value: 'institution', label: t('column.institution') }] });
  const person = cardField({ name: 'person', label: t('measure.person'), value: isCode ? '' : subject });
  const institution = textField({ name: 'institution', label: t('measure.institution'), value: isCode ? subject : '',
    parse: text => plain(text).toUpperCase() });
  const reason = type === 'suspend' && choiceField({ name: 'reason', label: t('measure.reason'),
    options: REASONS.map(name => ({ value: `SUSPENSION_REASON_${name}`, label: t(`measure.${name}`) })) });
  return {
    intro: t('measure.suspend.intro'), fields: [kind, person, institution, reason, fileField(), noteField()],
    changed: form => [person, institution].forEach(field => { field.element.hidden = chosenIn(form, 'kind') !== field.name; }),
    transactions: values => [{ [type]: { party: { [values.kind]: values[values.kind] }, reason: values.reason, file: values.file } }],
  };
};

/** @type {Measure} */
function recover(id) {
  return {
    intro: t('measure.recover.intro'),
    fields: [textField({ name: 'payment', label: t('payment.payment'), value: id, parse: plain, attributes: { class: 'short' } }),
      amountField({ name: 'amount', label: t('measure.amount'), hint: t('measure.amount.hint'), isOptional: true }),
      fileField(), noteField()],
    transactions: ({ payment, amount, file }) => [{ recover: { payment, amount, file } }],
    fieldOf: { REFUND_EXCEEDS_PAYMENT: 'amount', PAYMENT_UNKNOWN: 'payment' },
  };
}

/** @type {Measure} */
const withdraw = id => ({
  intro: t('measure.withdraw.intro'),
  fields: [textField({ name: 'recovery', label: t('measure.recovery'), hint: t('measure.recovery.hint'), value: id, parse: plain,
    attributes: { class: 'short' } }), fileField(), noteField()],
  transactions: ({ recovery, file }) => [{ withdraw_recovery: { recovery, file } }],
  fieldOf: { RECOVERY_UNKNOWN: 'recovery' },
  refused: forecast => reasonOf(forecast) === 'STATUS_UNCHANGED' ? new Mistake('recovery', t('measure.withdrawn')) : undefined,
});

/** @type {Record<string, Measure>} */
export const measures = { suspend: aboutParty('suspend'), lift_suspension: aboutParty('lift_suspension'), recover, withdraw_recovery: withdraw };

/** @param {string} type The nation is paid nothing, so it recovers nothing. */
export const mayTake = type => worksAs('counter', 'finance', 'approver') && (!type.includes('recover') || me.office !== 'national');

/** @type {(type: string, subject: string, label?: string) => Element|false} Leads to a form that is filled in. */
export const measureLink = (type, subject, label) =>
  mayTake(type) && h('a.link', { href: `#/other/${type}/${subject}` }, label || t(`type.${type}`));

/** @type {(last: Api.Payment, all: Api.Payment[]) => *} A recovery may belong to an earlier payment of the bill. */
function actionsOf({ payment, area, own, legs }, all) {
  const standing = all.flatMap(({ refunds }) => refunds).filter(refund => isRecovery(refund) && !refund.withdrawal);
  const links = [[own, ...legs].some(part => part && part.amount !== part.refunded) && measureLink('recover', payment),
    ...standing.map(({ refund, amount, file }) => measureLink('withdraw_recovery', refund, t('measure.withdraw', { amount: money(amount), file })))];
  return isOurs(area) && links.map(link => link && h('p', link));
}

/** @type {import('../frame.js').Page} The console's page of a payment, with what the office that was paid can do about it. */
export const deskPaymentPage = address => paymentPage(/** @type {any} */ (address), null, actionsOf);
