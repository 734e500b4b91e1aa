// The clearing of a pooling area, which sees only its own lines.
import { area, city } from './areas.js';
import { h } from './dom.js';
import { directionOf, linesOf, preliminaryLines, stateOf, totalOf } from './lines.js';
import { addr, answer, badge, command, section } from './parts.js';
import { balance, balances, remarks } from './progress.js';
import { getAll } from './server.js';
import { about, monthName, t, yuan } from './words.js';

/** @typedef {import('./lines.js').AreaLine} AreaLine */

/**
 * The lines of one direction. A payer still owes what the fund has advanced, and a payee does not wait for it.
 * @param {AreaLine[]} lines
 * @param {'payable'|'receivable'} direction
 * @param {boolean} isClosed
 */
function table(lines, direction, isClosed) {
  const pays = direction === 'payable';
  /** @type {(line: AreaLine) => Element} */
  const row = line => {
    const state = isClosed ? stateOf(line) : 'open';
    return h('tr', h('td', area(pays ? line.payee : line.payer), remarks(line)), h('td.number', yuan(line.amount)),
      isClosed && h('td.number', yuan(pays ? line.outstanding : line.toPayee)), h('td', badge(state, t(`line.${state}`))));
  };
  const head = h('tr', h('th', t('city.other')), h('th.number', t('money')),
    isClosed && h('th.number', t(pays ? 'city.unpaid' : 'city.awaited')), h('th', t('state')));
  return lines.length > 0 &&
    section(t(pays ? 'months.owes' : 'months.gets'), h('table', h('thead', head), h('tbody', lines.map(row))));
}

/**
 * @param {{month: string, closed: boolean, code: string}} view `code` has the six digits of the area.
 * @param {Element} calendar
 */
export async function cityPage({ month, closed: isClosed, code }, calendar) {
  const lines = isClosed ? await linesOf(month, code)
    : preliminaryLines(await getAll(`/v1/months/${month}/obligations?area=${code}`, 'obligations'));
  const owed = lines.filter(line => directionOf(line, code) === 'payable');
  const due = lines.filter(line => directionOf(line, code) === 'receivable');
  const owes = totalOf(owed).amount;
  const gets = totalOf(due).amount;
  const values = { when: monthName(month), name: city(code), owes: about(owes), gets: about(gets) };
  return h('div.months.city', answer(t('months.first', values), t(isClosed ? 'city.closed' : 'months.open')), calendar,
    h('div.records', lines.length === 0 && h('p', t('pair.none')),
      table(owed, 'payable', isClosed), table(due, 'receivable', isClosed)),
    h('aside', section(t('city.home', values),
      isClosed ? balances(lines, code) : [balance(t('months.owes'), owes), balance(t('months.gets'), gets)])),
    command(`gongji query ${isClosed ? 'clearing' : 'obligations'} ${month} --area ${code}${addr()}`));
}
