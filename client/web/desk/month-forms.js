// The forms of the month's end. Each makes an item for a second person.
import { h } from '../dom.js';
import { byProvince, totalOf } from '../lines.js';
import { answer } from '../parts.js';
import { count, fen, t, word, yuan } from '../words.js';
import { me } from './api.js';
import { approvedForm } from './approval.js';
import { amountField, choiceField, fileField, Mistake, noteField } from './fields.js';
import { ALL, allows, between, coveredBy } from './month-book.js';
import { monthLink, monthWords } from './month-calendar.js';
import { groupName, lineName } from './month-tables.js';
import { referenceField, transfersField } from './month-transfers.js';
import { go } from './orders.js';

/** @typedef {import('./month-book.js').Line} Line */
/** @typedef {import('./month-book.js').Action} Action */
/** @typedef {import('./form.js').Values} Values */
/**
 * @typedef {object} Plan What an action asks for, and what it sends for each line.
 * @property {string} type
 * @property {import('./work.js').Work['fields']} fields
 * @property {(line: Line, values: Values) => object} values The transaction type's fields beside the month and the two areas.
 */

/** The most transactions of an item. */
const MAX_STEPS = 5000;
const REASONS = ['SUM_DIFFERS', 'SETTLEMENT_UNKNOWN', 'COUNTED_TWICE', 'OTHER'].map(name => `DISPUTE_REASON_${name}`);
/** The field that a refusal concerns. */
const FIELD_OF = { LINE_EXCEEDED: 'amount', CORRECTION_TOO_LARGE: 'amount' };

/** @param {number} amount Writes fen as the API takes them. */
const plainYuan = amount => yuan(amount).replace(/,/g, '');

/** @type {(name: string, most: number) => import('./fields.js').Field} An amount up to a limit, which is filled in. */
function limitedAmount(name, most) {
  const field = amountField({ name: 'amount', label: t(`ask.${name}`), hint: t(`ask.${name}.hint`), value: plainYuan(most) });
  return { ...field, read() {
    const amount = field.read();
    if (fen(amount) > most) throw new Mistake('amount', t(`ask.${name}.most`, { amount: yuan(most) }));
    return amount;
  } };
}

const reasonField = () => choiceField({ name: 'reason', label: t('ask.reason'),
  options: REASONS.map(value => ({ value, label: word('dispute', value, {}) })) });

/** @type {Record<Action, (single: Line|undefined, batch: Line[]) => Plan>} Only confirmations and whole payments take more than a single line. */
const PLANS = {
  confirm: () => ({ type: 'confirm_clearing', fields: [], values: line => ({ amount: plainYuan(line.amount) }) }),
  pay: (single, batch) => ({
    type: 'pay_clearing',
    fields: single ? [limitedAmount('paid', single.outstanding), referenceField(single)] : [transfersField(batch)],
    values: (line, { amount }) => ({ amount: amount || plainYuan(line.outstanding) }),
  }),
  dispute: () => ({
    type: 'dispute_clearing', fields: [reasonField(), fileField(), noteField()], values: (_, { reason, file }) => ({ reason, file }),
  }),
  recall: single => ({
    type: 'recall_clearing', fields: [limitedAmount('recalled', single?.paid || 0), fileField(), noteField()],
    values: (_, { amount, file }) => ({ amount, file }),
  }),
  withdraw: () => ({ type: 'recall_clearing', fields: [fileField(), noteField()], values: (_, { file }) => ({ amount: '0.00', file }) }),
  accept: () => ({ type: 'confirm_recall', fields: [], values: line => ({ amount: plainYuan(line.recall) }) }),
};

/** @param {Line[]} lines Those that fit into one item. A province is divided only if it is too large by itself. */
function firstBatch(lines) {
  /** @type {Line[]} */
  const batch = [];
  for (const group of byProvince(lines, me.office)) {
    if (batch.length && batch.length + group.lines.length > MAX_STEPS) break;
    batch.push(...group.lines.slice(0, MAX_STEPS));
  }
  return batch;
}

/** @type {(action: Action, all: Line[], covered: Line[], batch: Line[]) => string[]} Says which lines an action leaves out. */
function omissions(action, all, covered, batch) {
  const fitting = all.filter(line => allows(action, line)).length;
  const numbers = {
    disputed: fitting - covered.length,
    unconfirmed: action === 'pay' ? all.filter(line => !line.item && line.outstanding > 0).length - fitting : 0,
    held: all.filter(line => line.item).length,
    later: covered.length - batch.length,
  };
  return Object.entries(numbers).filter(([, number]) => number > 0)
    .map(([cause, number]) => t(`omitted.${cause}`, { count: count(number), most: count(MAX_STEPS) }));
}

/** @type {(action: Action, line: Line) => string[]} */
const lineWords = (action, { amount, paid, outstanding, toPayee, toFund }) => [
  t('month.line', { amount: yuan(amount), paid: yuan(paid), outstanding: yuan(outstanding) }),
  ...action === 'pay' && toFund > 0 ? [t('effect.pay.fund', { toPayee: yuan(toPayee), toFund: yuan(toFund) })] : [],
];

/** @type {(month: string, subject: string, back: string, ...rest: unknown[]) => Element} */
const formPage = (month, subject, back, ...rest) => h('div.month.acting',
  h('p.back', h('a', { href: back }, t('month.back'))), answer(`${monthWords(month)}${t('month.colon')}${subject}`), rest);

/** @param {import('./work.js').Work} work The form, with the focus on its first field. Checking many lines takes a while. */
function focusedForm(work) {
  const panel = approvedForm(work);
  panel.querySelector('form')?.after(h('p.checking', t('ask.checking')));
  panel.querySelector('input')?.setAttribute('data-focus', '');
  return panel;
}

/**
 * The form of an action for one line, for a province, or for all.
 * @param {import('./month-book.js').Book} book
 * @param {Action} action
 * @param {string} payer
 * @param {string} payee
 */
export function actionPage({ month, lines }, action, payer, payee) {
  const all = between(lines, payer, payee);
  const single = payer.length === 6 && payee.length === 6 ? all[0] : undefined;
  const [group] = byProvince(all, me.office);
  const subject = single ? lineName(single) : payee === ALL || !group ? t('group.all') : groupName(group);
  const back = single ? monthLink(month, 'lines', payer.slice(0, 2), payee.slice(0, 2)) : monthLink(month);
  const takesMany = action === 'confirm' || action === 'pay';
  const covered = single ? all.filter(line => allows(action, line)) : takesMany ? coveredBy(action, all) : [];
  if (covered.length === 0) return formPage(month, subject, back, h('p', t('month.nothing')));

  const batch = firstBatch(covered);
  const { type, fields, values } = PLANS[action](single, batch);
  /** @param {Values} typed A payment leaves out the provinces without a reference. */
  const transactions = typed => batch.filter(line => action !== 'pay' || typed.references[line.payee.slice(0, 2)])
    .map(line => ({ [type]: { month, payer: line.payer, payee: line.payee, ...values(line, typed) } }));
  const intro = single ? lineWords(action, single) : omissions(action, all, covered, batch);
  const isTransfer = !single && action === 'pay';
  if (isTransfer) intro.unshift(t('ask.whole', { count: count(batch.length), amount: yuan(totalOf(batch).outstanding) }));
  const disputed = batch.filter(line => line.disputes.length > 0).length;
  if (!single && disputed) intro.push(t('ask.disputed', { count: count(disputed) }));
  if (isTransfer && byProvince(batch, me.office).length > 1) intro.push(t('ask.transfers'));
  return formPage(month, subject, back, focusedForm({
    key: action, title: t(`act.${action}`), intro: intro.join(t('reader.gap')) || undefined, fields, fieldOf: FIELD_OF,
    close: () => go(back), transactions, references: typed => typed.references,
  }));
}

/** @param {string} month The nation's form that closes a month. */
export const closePage = month => formPage(month, t('month.closable'), monthLink(month), focusedForm({
  key: 'close', title: t('type.close_period'), fields: [], close: () => go(monthLink(month)),
  transactions: () => [{ close_period: { month } }],
}));
