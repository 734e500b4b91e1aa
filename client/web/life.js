// The steps in the life of a payment: its hold, its refunds and recoveries, its cancellations, and its clearing.
import { agencyName } from './agency.js';
import { city } from './areas.js';
import { h } from './dom.js';
import { details, facts } from './parts.js';
import { hasRole } from './server.js';
import { fen, minute, money, monthName, second, t } from './words.js';

/** @typedef {{kind: string, name: string}} Part A source that has paid. */
/** @typedef {{title: string, more?: *, at?: string, id?: string, href?: string|false, next?: boolean}} Step */

/** True for readers who have the page of the months. */
export const seesMonths = () => hasRole('national', 'auditor', 'province');

/** @type {(share: Api.ClearingShare) => Step[]} The steps of a payment's share in the clearing of a month. */
export function clearingOf({ month, payer, payee, amount, stage }) {
  const [from, to] = [payer.slice(0, 2), payee.slice(0, 2)];
  const values = { month: monthName(month), payer: city(payer), payee: city(payee), amount: money(amount.replace('-', '')) };
  const step = { more: t(fen(amount) < 0 ? 'refund.less' : 'life.owes', values),
    href: from !== to && seesMonths() && `#/months/${month}/${from}/${to}` };
  if (stage === 'CLEARING_STAGE_OPEN') return [{ ...step, title: t('life.open', values), next: true }];
  /** @type {{[stage: string]: Step[]}} */
  const later = {
    CLEARING_STAGE_UNCONFIRMED: [{ title: t('life.unconfirmed'), next: true }],
    CLEARING_STAGE_DUE: [{ title: t('life.confirmed') }, { title: t('life.due', values), next: true }],
    CLEARING_STAGE_PAID: [{ title: t('life.settled', values) }],
  };
  return [{ ...step, title: t('life.clearing', values) }, ...later[stage] || []];
}

/** @type {(refund: Api.RefundRecord, parts: Part[]) => string} The sources that have got money back, or have paid it again. */
function sharesOf({ cash, own, legs }, parts) {
  const aid = parts.filter(part => part.kind === 'aid');
  /** @type {(name: string, part: {amount: string, transit?: string}) => string} */
  const share = (name, { amount, transit }) => `${name} ${money(amount)}${transit ? t('refund.transit') : ''}`;
  const ofDonor = (/** @type {Api.RefundRecord['legs'][0]} */ leg) => share(aid[leg.leg].name, leg) + (leg.account ? t('refund.account') : '');
  const shares = [fen(cash) > 0 && share(t('part.cash'), { amount: cash }), ...legs.map(ofDonor), own && share(t('part.own'), own)];
  return shares.filter(Boolean).join(t('list.comma'));
}

/** @type {(refund: Api.RefundRecord, payment: Api.Payment) => string} Names a recovery, or its reversal. Empty for any other refund. */
export function recoveryTitle(refund, payment) {
  const { recovered_by: by, file, withdrawal } = payment.refunds.find(other => other.refund === refund.undoes) || refund;
  if (refund.undoes && withdrawal) return t('refund.withdrawal', { amount: money(refund.amount), file: withdrawal });
  return by ? t(refund.undoes ? 'refund.unrecovered' : 'refund.recovered', { amount: money(refund.amount), office: agencyName(by), file }) : '';
}

/** @param {Api.RefundRecord} refund What has become of the money of a withdrawn recovery. Empty for any other refund. */
export const withdrawalWords = ({ withdrawal, undone }) =>
  withdrawal ? t(undone ? 'refund.retaken' : 'refund.kept', { file: withdrawal }) : '';

/** @type {(refund: Api.RefundRecord, payment: Api.Payment, parts: Part[]) => Step} A refund, a recovery, or the reversal of one. */
function refundOf(refund, payment, parts) {
  const title = recoveryTitle(refund, payment) || t(refund.undoes ? 'refund.undone' : 'life.refund', { amount: money(refund.amount) });
  const more = [sharesOf(refund, parts), withdrawalWords(refund)].filter(Boolean).join(t('revised.gap'));
  return { at: refund.at, id: refund.refund, more, title: title + (refund.undone && !refund.withdrawal ? t('refund.void') : '') };
}

/** @type {(cancellation: Api.Cancellation) => Step} A cancellation at the province's platform (rule `reversal-cancellation`). */
function cancellationOf({ reference, number, booked_on: day, unanswered, confirmed, reversed }) {
  const isWaiting = !confirmed && unanswered > 0;
  const state = confirmed ? 'confirmed' : isWaiting ? 'unanswered' : reversed ? 'reversed' : 'failed';
  return { title: t(`cancellation.${state}`), next: isWaiting,
    more: [`${t('payment.reference')} ${reference}`, number && t('cancellation.number', { number }),
      day && `${t('payment.booked_on')} ${day}`].filter(Boolean).join(t('comma')) };
}

/** @param {Step} step */
const item = ({ title, more, at, href, next }) => h('li', { 'data-next': next },
  h('time', { title: at && second(at) }, at ? minute(at) : next ? t('life.next') : ''),
  h('div', h('b', href ? h('a', { href }, title) : title), more && h('p', more)));

/** @param {Step[]} steps */
export const timeline = steps => h('section.life', h('h2', t('life')), h('ol', steps.map(item)),
  details(facts(steps.map(({ title, id }) => id && [title, h('code', id)]))));

/**
 * @param {Api.Payment} payment
 * @param {Part[]} parts
 * @param {Api.Hold} [hold] The hold by which the payment was found.
 */
export function life(payment, parts, hold) {
  const names = parts.map(({ name }, at) => at ? name.toLowerCase() : name).join(t('life.then'));
  const steps = [
    payment.authorised_at !== payment.at && { at: payment.authorised_at, id: hold && hold.hold, title: t('life.hold') },
    { at: payment.at, id: payment.payment, title: t('life.paid'), more: parts[1] && t('life.order', { parts: names }) },
    payment.refunds_missing && { title: t('refund.missing'), more: t('refund.missing.more') },
    ...payment.refunds.map(refund => refundOf(refund, payment, parts)),
    ...payment.cancellations.map(cancellationOf),
    payment.reversed && { title: t('life.reversed') },
    ...payment.clearing.flatMap(clearingOf),
  ];
  return timeline(steps.filter(step => !!step));
}
