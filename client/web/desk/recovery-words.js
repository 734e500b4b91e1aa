// The words for an item that recovers several payments. One that has changed is left out, and the others go on.
import { h } from '../dom.js';
import { day, fen, money, short, t } from '../words.js';
import { amountRow, fileRow } from './counter-words.js';
import { eventsOf, particularsOf, refusalOf } from './steps.js';

/** @typedef {Partial<import('./api.js').Particulars> & {id: string, amount?: string, isLeftOut: boolean}} Recovery */

/** The institutions, and the payments that are left out, that the summary names. The table has all. */
const NAMED = 3;
/** The most payments that are in view beside the buttons of an unsent item. More are behind a summary. */
const SHOWN = 4;

/** A recovery is deducted from whatever the bill states. */
export const twiceWarning = () => h('b', t('will.twice'));

/** @type {(names: string[], key: string) => string} */
function some(names, key) {
  const first = names.slice(0, NAMED).join(t('list.comma'));
  return names.length > NAMED ? t(key, { first, count: names.length }) : first || '–';
}

/** @param {Recovery[]} recoveries Those that lose the most come first. */
function institutionsOf(recoveries) {
  /** @type {Map<string, number>} */
  const sums = new Map();
  for (const { institution, amount = '0' } of recoveries) {
    if (institution) sums.set(institution, (sums.get(institution) || 0) + fen(amount));
  }
  return [...sums].sort((one, other) => other[1] - one[1]).map(([code]) => code);
}

/** @param {Recovery[]} recoveries Their number, that of their patients, and their days. */
function extentWords(recoveries) {
  const days = recoveries.flatMap(({ at }) => (at ? day(at) : [])).sort();
  const first = days[0];
  const last = days[days.length - 1];
  const words = [
    t('measure.count', { count: recoveries.length }),
    t('measure.patients', { count: new Set(recoveries.map(({ beneficiary }) => beneficiary)).size }),
    first === last ? first : t('measure.days', { first, last }),
  ];
  return first ? words.join(t('comma')) : words[0];
}

/** @type {(recovery: Recovery, masks: Record<string, string>) => Element} */
function rowOf({ id, at, beneficiary, institution, amount, isLeftOut }, masks) {
  const cells = [
    h('a', { href: `#/payment/${id}` }, id),
    at && day(at),
    beneficiary && h('code', { title: beneficiary }, masks[beneficiary] || short(beneficiary)),
    institution,
    isLeftOut ? h('span.warning', t('measure.left')) : amount && money(amount),
  ];
  return h(
    'tr',
    cells.map(content => h('td', content || '–')),
  );
}

/** @type {(item: import('./api.js').Item) => import('./explain.js').Explanation} */
export function explainRecoveries(item) {
  /** @type {Recovery[]} */
  const all = item.steps.map(step => {
    const id = step.transaction.recover.payment;
    return {
      ...particularsOf(item, id),
      id,
      amount: eventsOf(step, 'refunded')[0]?.amount,
      isLeftOut: !!refusalOf(step),
    };
  });
  const taken = all.filter(({ isLeftOut }) => !isLeftOut);
  const left = all.filter(({ isLeftOut }) => isLeftOut);
  const total = taken.some(({ amount }) => amount) && item.recovered;
  const hasBills = taken.some(({ institution }) => institution);
  const heads = ['payment.payment', 'measure.day', 'fact.person', 'column.institution', 'measure.recovered'];
  const head = h(
    'tr',
    heads.map(key => h('th', t(key))),
  );
  const rows = [...left, ...taken].map(recovery => rowOf(recovery, item.masks));
  const table = h('div.scroll.case', h('table.recoveries', h('thead', head), h('tbody', rows)));
  const isFolded = all.length > SHOWN && (item.state === 'draft' || item.state === 'waiting');
  return {
    will: [!!total && t('will.recover', { amount: money(total) }), hasBills && twiceWarning()],
    notes: [hasBills && t('will.twice')],
    facts: [
      fileRow(item.steps[0].transaction.recover),
      [t('column.institution'), some(institutionsOf(taken), 'measure.institutions')],
      [t('measure.payments'), extentWords(taken)],
      !!total && amountRow(t('measure.recovered'), total),
      left.length > 0 && [
        t('measure.left'),
        h(
          'b.warning',
          some(
            left.map(({ id }) => id),
            'measure.several',
          ),
        ),
      ],
    ],
    details: isFolded ? h('details', h('summary', t('measure.all', { count: all.length })), table) : table,
  };
}
