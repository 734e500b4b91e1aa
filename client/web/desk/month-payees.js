// The last task of a month: paying hospitals and pharmacies. The ledger does not learn when it is done.
import { h, put } from '../dom.js';
import { section } from '../parts.js';
import { request } from '../server.js';
import { fen, money, t } from '../words.js';
import { downloads } from './files.js';
import { mistakeOf } from './form.js';
import { monthWords } from './month-calendar.js';

/** @typedef {{institution: string, due: string, recovered_since: string, suspension: ?string}} Warning */

/** The first question for a month's total scans that month. */
const TOTAL_MS = 1800_000;
/** The latest closed months that are listed at once. */
const LISTED = 3;

/** @param {Warning} warning An institution that should not simply be paid. */
function warningOf({ institution, due, recovered_since: recovered, suspension }) {
  const causes = [
    fen(recovered) > 0 && t('payees.recovered', { amount: money(recovered) }),
    fen(recovered) < 0 && t('payees.withdrawn', { amount: money(recovered.slice(1)) }),
    suspension && t('payees.suspended', { file: suspension }),
  ];
  return h(
    'li',
    t('payees.one', { institution, amount: money(due) }),
    h('b.warning', causes.filter(Boolean).join(t('comma'))),
  );
}

/** @param {string} month A closed one. Its total follows when the desk has it. */
function monthOf(month) {
  const words = h('output', t('payees.counting'));
  const list = h('ul');
  request(`/desk/payees/${month}`, {}, TOTAL_MS).then(
    ({ due, to_collect: debts, warnings }) => {
      put(words, t(fen(debts) > 0 ? 'payees.both' : 'payees.due', { amount: money(due), debts: money(debts) }));
      list.append(...warnings.map(warningOf));
    },
    failure => put(words, mistakeOf(failure).message),
  );
  const total = h('p', h('span.muted', monthWords(month)), words);
  return h('div', h('div.tasks', total, downloads(month, { payees: 'statement.xlsx' })), list);
}

/** @type {(closed: string[], shown: string) => Element} The latest closed months, the one that is shown, and a button for the others. */
export function payeesTask(closed, shown) {
  const listed = closed.filter((month, at) => month === shown || at >= closed.length - LISTED);
  const older = closed.filter(month => !listed.includes(month));
  const months = h('div', listed.map(monthOf));
  const more = h(
    'button.link',
    {
      type: 'button',
      hidden: !older.length,
      onclick() {
        months.prepend(...older.splice(-LISTED).map(monthOf));
        more.hidden = !older.length;
      },
    },
    t('payees.older'),
  );
  return h(
    'div.payees',
    section(t('payees.title'), more, months, h('p.muted', t('payees.more'), t('reader.gap'), t('payees.debt'))),
  );
}
