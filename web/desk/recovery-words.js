// The words for an item that recovers several payments. It names only their ids, so the rest is read from the ledger.
import { h } from '../dom.js';
import { get } from '../server.js';
import { day, fen, short, t, yuan } from '../words.js';
import { maskOf } from './card.js';
import { fileRow, PATIENCE_MS } from './counter-words.js';
import { eventsOf } from './steps.js';

/** @typedef {import('./api.js').Step} Step */
/** @typedef {{id: string, amount: number, cash: number}} Recovery In fen. Zero without a forecast or a result that has them. */

/** The payments that are asked for at a time. An item can have a thousand. */
const PARALLEL_READS = 4;
/** The institutions that the summary names. The table has all. */
const NAMED_INSTITUTIONS = 3;

/** @type {Map<string, Api.Payment>} Only the day, the patient and the institution are read from these. */
const payments = new Map();

/**
 * Reads the payments that are not known yet. The first failure ends it, so that a silent ledger is not asked for each.
 * @type {(ids: string[], isWanted: () => boolean) => Promise<unknown>}
 */
function readPayments(ids, isWanted) {
  const queue = ids.filter(id => !payments.has(id));
  async function work() {
    for (let id = queue.shift(); id && isWanted(); id = queue.shift()) {
      const found = await get(`/v1/payments/${id}`).catch(() => null);
      if (found) payments.set(id, found.payment);
      else queue.length = 0;
    }
  }
  return Promise.all(Array.from({ length: PARALLEL_READS }, work));
}

/** @type {(step: Step) => Recovery} */
function recoveryOf(step) {
  const [refund] = eventsOf(step, 'refunded');
  return {
    id: step.transaction.recover.payment,
    amount: refund ? fen(refund.amount) : 0,
    cash: refund ? fen(refund.cash) : 0,
  };
}

/** @param {Recovery[]} recoveries Those that lose the most come first. */
function institutionWords(recoveries) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const { id, amount } of recoveries) {
    const code = payments.get(id)?.institution;
    if (code) sums.set(code, (sums.get(code) || 0) + amount);
  }
  const codes = [...sums].sort((one, other) => other[1] - one[1]).map(([code]) => code);
  const first = codes.slice(0, NAMED_INSTITUTIONS).join(t('list.comma'));
  return codes.length > NAMED_INSTITUTIONS ? t('measure.institutions', { first, count: codes.length }) : first || '–';
}

/** @param {Api.Payment[]} read The number of their patients, and their days. */
function extentWords(read) {
  const days = read.map(payment => day(payment.at)).sort();
  const first = days[0];
  const last = days[days.length - 1];
  return [
    t('measure.patients', { count: new Set(read.map(payment => payment.beneficiary)).size }),
    first === last ? first : t('measure.days', { first, last }),
  ];
}

/** @param {Recovery} recovery */
function rowOf({ id, amount }) {
  const payment = payments.get(id);
  const cells = [
    h('a', { href: `#/payment/${id}` }, id),
    payment && day(payment.at),
    payment && h('code', { title: payment.beneficiary }, maskOf(payment.beneficiary) || short(payment.beneficiary)),
    payment?.institution,
    amount > 0 && yuan(amount),
  ];
  return h(
    'tr',
    cells.map(content => h('td', content || '–')),
  );
}

/** @type {(steps: Step[]) => Promise<import('./explain.js').Explanation>} If the ledger is slow, the details follow later. */
export async function explainRecoveries(steps) {
  const recoveries = steps.map(recoveryOf);
  const ids = recoveries.map(({ id }) => id);
  const institutions = h('span', { role: 'status' });
  const extent = h('span');
  const rows = h('tbody');

  /** @param {boolean} isOver A summary of only some payments would mislead, so it waits for all. */
  function show(isOver) {
    const read = ids.flatMap(id => payments.get(id) || []);
    const count = ids.length - read.length;
    const gap = isOver ? h('span.warning', t('measure.unread', { count })) : t('measure.reading');
    institutions.replaceChildren(count ? gap : institutionWords(recoveries));
    extent.textContent = [t('measure.count', { count: ids.length }), ...(count ? [] : extentWords(read))].join(
      t('comma'),
    );
    rows.replaceChildren(...recoveries.map(rowOf));
  }
  let isShown = false;
  const reading = readPayments(ids, () => !isShown || rows.isConnected).then(() => show(true));
  const isLate = await Promise.race([reading, new Promise(done => setTimeout(done, PATIENCE_MS, true))]);
  if (isLate) show(false);
  isShown = true;

  /** @param {'amount'|'cash'} figure */
  const total = figure => ({ amount: yuan(recoveries.reduce((sum, recovery) => sum + recovery[figure], 0)) });
  const hasAmounts = recoveries.some(({ amount }) => amount > 0);
  const heads = ['payment.payment', 'measure.day', 'fact.person', 'column.institution', 'measure.amount'];
  return {
    will: [t('will.recover', total('amount'))],
    facts: [
      fileRow(steps[0].transaction.recover),
      [t('column.institution'), institutions],
      [t('measure.payments'), extent],
      hasAmounts && [
        t('measure.recovered'),
        h('b', t('fact.yuan', total('amount'))),
        t('measure.with.cash', total('cash')),
      ],
    ],
    details: h(
      'div.case',
      h(
        'table.recoveries',
        h(
          'thead',
          h(
            'tr',
            heads.map(key => h('th', t(key))),
          ),
        ),
        rows,
      ),
    ),
  };
}
