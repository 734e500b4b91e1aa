// 风险线索: the month's aid in rankings, beside that of the month before. Each row leads to its case.
import { h } from '../dom.js';
import { answer, section } from '../parts.js';
import { now, request } from '../server.js';
import { count, fen, money, monthAt, monthsUntil, t } from '../words.js';
import { loweredBills } from './lowered.js';
import { monthWords } from './month-calendar.js';
import { casePage, partyName, REPORT_MS } from './risk-case.js';

/** @typedef {{name: string, amount: string, previous: string, payments: number, institutions: number, beneficiaries: number, donors: number}} Row */
/** @typedef {{amount: string, previous: string, days: Record<string, string>, rankings: Record<string, Row[]>}} Report */

/** The rows of a ranking that are in view at first. */
const FIRST_ROWS = 5;
/** @type {Record<string, 'institutions'|'beneficiaries'|'donors'>} The count that says most about the rows of each ranking. */
const RANKINGS = { growth: 'beneficiaries', beneficiary: 'donors', donor: 'beneficiaries', clerk: 'donors', deceased: 'institutions', institution: 'beneficiaries' };

/** @type {(month: string, days: Report['days']) => Element} A bar for each day. */
function chart(month, days) {
  const length = new Date(Number(month.slice(0, 4)), Number(month.slice(5)), 0).getDate();
  const [day, amount] = Object.entries(days).reduce((most, one) => fen(one[1]) > fen(most[1]) ? one : most);
  const bars = Array.from({ length }, (_, at) => {
    const date = `${month}-${String(at + 1).padStart(2, '0')}`;
    const paid = days[date] || '0.00';
    return h('span', { title: `${date} ${money(paid)}`, css: { height: `${100 * fen(paid) / fen(amount)}%` } });
  });
  return h('figure.days', h('div', { 'aria-hidden': 'true' }, bars), h('figcaption.muted', t('risk.days', { day, amount: money(amount) })));
}

/** @type {(month: string, ranking: string, rows: Row[]) => Element} */
function rankingOf(month, ranking, rows) {
  const title = t(`risk.by.${ranking}`);
  if (!rows.length) return section(title, h('p.muted', t('setting.none')));
  const lines = rows.map((row, at) => h('tr', { hidden: at >= FIRST_ROWS },
    h('td', h('a', { href: `#/risks/${month}/${ranking}/${row.name}` }, partyName(row.name))),
    [money(row.amount), money(row.previous), count(row[RANKINGS[ranking]])].map(figure => h('td', figure))));
  const more = h('button.link', { type: 'button', onclick() {
    lines.forEach(line => line.removeAttribute('hidden'));
    lines[FIRST_ROWS].querySelector('a')?.focus();
    more.remove();
  } }, t('risk.all', { count: rows.length }));
  const heads = ['risk.who', 'risk.now', 'risk.before', `risk.count.${RANKINGS[ranking]}`];
  return section(title, h('table.ranking', h('thead', h('tr', heads.map(key => h('th', t(key))))), h('tbody', lines)), rows.length > FIRST_ROWS && more);
}

/** @type {import('../frame.js').Page} It opens on the last whole month. The address of a case has its ranking and its name after the month. */
export async function risksPage([given, ranking, ...name]) {
  const recent = monthsUntil(monthAt(now()), 6);
  const [last, running] = recent.slice(-2);
  const month = /^\d{4}-\d\d$/.test(given) ? given : last;
  if (name.length) return casePage(month, ranking, name.join('/'));
  /** @type {Report} */
  const { amount, previous, days, rankings } = await request(`/desk/risks/${month}`, {}, REPORT_MS);
  const months = recent.map(one => h(one === month ? 'a.button.primary' : 'a.button', { href: `#/risks/${one}` },
    one === running ? t('risk.running', { month: one }) : one));
  return h('div.listing', answer(t('risk.title', { month: monthWords(month), amount: money(amount), previous: money(previous) }), t('risk.more')),
    h('div.tasks', h('p.buttons', months), fen(amount) > 0 && chart(month, days)),
    fen(amount) > 0 && h('div.cards', Object.keys(RANKINGS).map(one => rankingOf(month, one, rankings[one]))),
    await loweredBills(month));
}
