// The payments of a day that the reader may see, by their state. It is the first page of a city and of an institution.
import { paidOutside, recovered, wentBack } from './bill.js';
import { h } from './dom.js';
import { field, latest, recent, scope } from './lookup.js';
import { addr, answer, command } from './parts.js';
import { csv, saveButton } from './save.js';
import { now, own } from './server.js';
import { isDay } from './target.js';
import { day, second, t, word, yuan } from './words.js';

/** @typedef {Api.Payment} Payment */

const STATES = ['PAID', 'PARTLY_REFUNDED', 'REFUNDED', 'REVERSED'];

/** @type {(payment: Payment, amount: string) => string} A sum of the whole bill is empty for a donor's agency. */
const known = ({ partial }, amount) => partial ? '' : amount;

/** @param {number} amount Fen, as yuan without separators. */
const decimal = amount => yuan(amount).replace(/,/g, '');

/** @type {Array<[string, (payment: Payment) => string]>} The headings of the csv file, with their values. */
const COLUMNS = [
  ['payment.payment', one => one.payment], ['column.time', one => second(one.at)],
  ['payment.institution', one => one.institution], ['payment.use', one => word('use', one.usage)],
  ['payment.reference', one => one.reference], ['payment.bill', one => one.bill], ['daily.share', one => known(one, one.amount)],
  ['part.own', one => known(one, one.own ? one.own.amount : '0.00')], ['daily.aid', one => one.aid],
  ['part.cash', one => one.revised ? '' : known(one, one.cash)],
  ['daily.refunded', one => decimal(wentBack(one))], ['state', one => word('daily', one.state)],
  ['daily.recovered', one => decimal(recovered(one))], ['payment.outside', one => paidOutside(one) ? decimal(paidOutside(one)) : ''],
];

/**
 * All payments that fit a filter, the oldest first.
 * @param {string} filter
 */
async function file(filter) {
  /** @type {Payment[]} */
  const payments = (await latest(filter, '', Infinity, Infinity)).latest;
  const rows = payments.reverse().map(one => COLUMNS.map(([, value]) => value(one)));
  return csv([COLUMNS.map(([heading]) => t(heading)), ...rows]);
}

/** @param {string[]} address The day and the state. Without them, it shows all payments of today. */
export async function dailyPage([given = '', named = '']) {
  const today = day(now()), chosen = isDay(given) ? given : today, state = STATES.includes(named) ? named : '';
  const filter = `&day=${chosen}${state && `&state=PAYMENT_STATE_${state}`}`, found = await latest(filter);
  const date = /** @type {HTMLInputElement} */ (
    h('input', { type: 'date', value: chosen, max: today, required: true, 'aria-label': t('daily.day') }));
  const states = /** @type {HTMLSelectElement} */ (h('select', { 'aria-label': t('state') }, ['', ...STATES].map(value =>
    h('option', { value, selected: value === state }, value ? word('daily', value) : t('daily.all')))));
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    location.hash = `#/payment/day/${date.value}/${states.value}`;
  };
  const isEmpty = !found.latest.length && !found.older;
  const [role, code] = own.names.length === 1 ? own.names[0] : [];
  const who = role === 'agency' ? `--area ${code}` : `--institution ${role === 'institution' ? code : 'CODE'}`;
  return h('div.lookup', answer(t('daily.of', { day: chosen }), scope() || t('lookup.of.more')),
    h('section', h('form.filter', { onsubmit: submit }, date, states, h('button', t('daily.show')),
      !isEmpty && saveButton(t('daily.save'), `gongji-${chosen}${state && `-${state.toLowerCase()}`}.csv`, () => file(filter)))),
    isEmpty ? h('p.muted', t('daily.none')) : recent('payment', found, filter, state ? word('daily', state) : t('daily.all')),
    field('payment'), command(`gongji reconcile ${who} --day ${chosen}${addr()}`, t('daily.reconcile')));
}
