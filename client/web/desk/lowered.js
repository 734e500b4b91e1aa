// The bills that their institutions have lowered or cancelled after a recovery. A later bill may be for the same treatment.
import { billLink } from '../bill-list.js';
import { h } from '../dom.js';
import { link } from '../paged.js';
import { section } from '../parts.js';
import { getAll } from '../server.js';
import { day, money, t, word } from '../words.js';

/** @param {Api.BillRow} row */
function billWords(row) {
  const words = [
    row.bill && `${t('payment.bill')} ${row.bill}`,
    t('fact.yuan', { amount: money(row.amount) }),
    word('bills', row.state),
  ];
  return h('p', billLink(row), ' ', words.filter(Boolean).join(t('comma')));
}

/** @param {Api.LoweredBill} lowered */
function rowOf({ recovery: { at, amount, file }, bill, later }) {
  const cells = [
    [bill.institution, h('p', link(bill.beneficiary))],
    [t('fact.yuan', { amount: money(amount) }), h('p.muted', `${day(at)}${t('comma')}${t('form.file')} ${file}`)],
    billWords(bill),
    later.length ? later.map(billWords) : t('setting.none'),
  ];
  return h(
    'tr',
    cells.map(content => h('td', content)),
  );
}

/** @param {string} month That of the recoveries. */
export async function loweredBills(month) {
  const rows = await getAll(`/v1/months/${month}/lowered-bills`, 'lowered');
  const heads = ['lowered.who', 'measure.recovered', 'lowered.bill', 'lowered.later'].map(key => h('th', t(key)));
  const table = h('div.scroll', h('table.items.lowered', h('thead', h('tr', heads)), h('tbody', rows.map(rowOf))));
  return section(
    t('lowered'),
    h('p.muted', t(rows.length ? 'lowered.more' : 'lowered.none')),
    rows.length > 0 && table,
  );
}
