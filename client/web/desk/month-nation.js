// The month's end of the nation: it closes a month, and then follows who has confirmed and paid.
import { clearingOf } from '../clearing.js';
import { h } from '../dom.js';
import { badge } from '../parts.js';
import { places } from '../provinces.js';
import { count, list, nameOf, sum, t, yuan } from '../words.js';
import { mayPrepare, openItems } from './month-book.js';
import { monthLink } from './month-calendar.js';
import { figureCell, headings } from './month-tables.js';
import { itemTask } from './month-tasks.js';

/** @typedef {import('./month-tasks.js').Task} Task */
/**
 * @typedef {object} Standing How far a province has come with its lines to and from other provinces.
 * @property {{code: string}} place
 * @property {number} payable
 * @property {number} paid
 * @property {number} outstanding
 * @property {number} receivable
 * @property {number} lines
 * @property {number} confirmed The number of lines that the province itself has confirmed.
 * @property {number} disputed The number of lines that either side has disputed.
 */

/** @type {Array<'payable'|'paid'|'outstanding'|'receivable'>} */
const COLUMNS = ['payable', 'paid', 'outstanding', 'receivable'];

/** @type {(month: string) => Promise<Standing[]>} The provinces that have lines in a closed month. */
export async function standingsOf(month) {
  const { lines } = await clearingOf(month, true);
  return places.map(place => {
    const owed = lines.filter(line => line.from === place);
    const due = lines.filter(line => line.to === place);
    return {
      place, payable: sum(owed), paid: sum(owed, 'paid'), outstanding: sum(owed, 'outstanding'), receivable: sum(due),
      lines: sum([...owed, ...due], 'lines'), disputed: sum([...owed, ...due], 'disputed'),
      confirmed: sum(owed, 'payer_confirmed') + sum(due, 'payee_confirmed'),
    };
  }).filter(standing => standing.lines > 0);
}

/** @type {(month: string, standings: Standing[]) => Task[]} The provinces for which a closed month still waits. */
export function nationTasks(month, standings) {
  const late = {
    unconfirmed: standings.filter(standing => standing.confirmed < standing.lines),
    unpaid: standings.filter(standing => standing.outstanding > 0),
  };
  return Object.entries(late).filter(([, found]) => found.length > 0).map(([kind, found]) => {
    const values = { names: list(found.map(({ place }) => nameOf(place))), amount: yuan(sum(found, 'outstanding')) };
    return { kind, month, words: t(`todo.${kind}.nation`, values), href: monthLink(month, 'figures'), label: t('go.look') };
  });
}

/** @type {(calendar: import('./month-calendar.js').Calendar) => Promise<Task[]>} The closing of the next month, once it is over. */
export async function closingTasks({ next: month, stage }) {
  if (stage !== 'over') return [];
  const items = await openItems(month);
  if (items.length) return items.map(item => itemTask(month, item));
  const step = mayPrepare() ? { href: monthLink(month, 'close'), label: t('type.close_period') }
    : { href: monthLink(month, 'figures'), label: t('go.look') };
  return [{ kind: 'close', month, words: t('todo.close'), ...step }];
}

/** @param {Standing} standing */
function state({ confirmed, lines, outstanding, payable }) {
  if (confirmed < lines) return badge('unconfirmed', t('line.unconfirmed'));
  if (outstanding) return badge('due', t('line.due'));
  return badge('paid', t(payable ? 'line.paid' : 'month.confirmed'));
}

/** @type {(month: string, standings: Standing[]) => Element|Element[]} */
export function nationMonth(month, standings) {
  if (standings.length === 0) return h('p', t('pair.none'));
  const rows = standings.map(standing => h('tr',
    h('td', h('a', { href: `#/months/${month}/${standing.place.code}` }, nameOf(standing.place))),
    COLUMNS.map(name => figureCell(standing[name], name)),
    h('td.number', `${count(standing.confirmed)} / ${count(standing.lines)}`),
    h(standing.disputed ? 'td.number' : 'td.number.zero', count(standing.disputed)), h('td', state(standing))));
  const total = h('tr', h('th', { scope: 'row' }, t('heading.total')), COLUMNS.map(name => figureCell(sum(standings, name), name)),
    h('td', { colspan: 3 }));
  return [
    h('div.scroll', h('table.figures', headings('own', [...COLUMNS, 'confirmed', 'disputed'], 'state'), h('tbody', rows), h('tfoot', total))),
    h('p.muted', t('month.legend.nation')),
  ];
}
