// The last task of a month: paying hospitals and pharmacies. The ledger does not learn when it is done.
import { h, put } from '../dom.js';
import { section } from '../parts.js';
import { request } from '../server.js';
import { fen, money, t } from '../words.js';
import { mistakeOf } from './form.js';
import { monthWords } from './month-calendar.js';
import { downloads } from './month-files.js';

/** The first question for a month's total scans that month. */
const TOTAL_MS = 1800_000;

/** @param {string} month A closed one. Its total follows when the desk has it. */
export function payeesTask(month) {
  const words = h('output', t('payees.counting'));
  request(`/desk/payees/${month}`, {}, TOTAL_MS).then(
    ({ due, to_collect: debts }) =>
      put(words, t(fen(debts) > 0 ? 'payees.both' : 'payees.due', { amount: money(due), debts: money(debts) })),
    failure => put(words, mistakeOf(failure).message),
  );
  return h(
    'div.payees',
    section(
      t('payees.title'),
      h('div.tasks', h('p', h('span.muted', monthWords(month)), words), downloads(month, { payees: 'statement.xlsx' })),
      h('p.muted', t('payees.more')),
    ),
  );
}
