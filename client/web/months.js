// 清算: who owes whom, and what is left to do?
import { cityPage } from './city.js';
import { clearingOf, largest, lineOf, withRecalls } from './clearing.js';
import { h } from './dom.js';
import { linesOf, linesWhere } from './lines.js';
import { lineRow, list, matrix } from './matrix.js';
import { addr, answer, asOf, badge, command, copyButton, facts, section, site } from './parts.js';
import { pair } from './pair.js';
import { balance, balances, remarkList } from './progress.js';
import { placeOf } from './provinces.js';
import { find, get, hasRole, now, own, ownProvince } from './server.js';
import { about, fen, money, monthAt, monthName, monthShort, monthsUntil, nameOf, sum, t } from './words.js';

/** The pauses before a month is asked for again: while it is being closed, and while it is being paid. */
const CLOSING_MS = 4000, PAYING_MS = 60_000;
/** The number of rows of a list. */
const LISTED = 8;

/** The positions of closed months, which never change. */
const closed = new Map();
async function positionsOf(month) {
  const found = closed.get(month) || await get(`/v1/months/${month}/positions`);
  if (found.closed_at) closed.set(month, found);
  return found;
}

/** The last twelve months, from the one before the first payment on. */
async function calendar(present) {
  const months = monthsUntil(present, 12), answers = await Promise.all(months.map(positionsOf));
  const known = answers.map(({ positions, closed_at }, at) =>
    ({ month: months[at], closed: !!closed_at, total: sum(positions, position => fen(position.owes)) }));
  const first = known.findIndex(one => one.closed || one.total);
  return first < 0 ? known.slice(-2) : known.slice(Math.max(0, first - 1));
}

const link = (month, { from, to }) => `#/months/${month}/${from.code}/${to.code}`;

/** The months, with the same provinces. */
function strip(known, open, provinces) {
  const top = Math.max(1, ...known.map(one => one.total));
  return h('nav.calendar', { 'aria-label': t('months.all') }, known.map(one =>
    h('a', { href: ['#/months', one.month, ...provinces.map(place => place.code)].join('/'), 'aria-current': one.month === open && 'true',
      'data-stage': one.closed ? 'closed' : 'open' },
    h('i', { css: { height: `${Math.max(0, one.total) / top * 28}px` } }), h('span', monthShort(one.month)))));
}

/** The thing that a province must do about a line, if any. */
function todo(line, home) {
  const confirmed = line.from === home ? line.payer_confirmed : line.payee_confirmed;
  if (line.state === 'recall') return line.to === home ? line.state : null;
  if (line.state === 'disputed' || line.state === 'due' && line.from === home) return line.state;
  return line.state === 'unconfirmed' && confirmed < line.lines ? 'unconfirmed' : null;
}

/** The prepayment fund (预付金), if the province has one. */
function fundBox(fund) {
  if (!fund) return null;
  if (fen(fund.size) === 0) return section(t('fund'), h('p', t('fund.none')));
  const level = { FUND_LEVEL_YELLOW: 'due', FUND_LEVEL_RED: 'disputed' }[fund.level];
  return section(t('fund'), facts([
    [t('fund.balance'), t('fund.of', { balance: money(fund.balance), size: money(fund.size) })],
    fund.percent != null && [t('fund.used'), level ? badge(level, `${fund.percent}%`) : `${fund.percent}%`],
  ]));
}

/** A month of a province: what is left to do, then whom it owes most. */
function province({ month, closed: isClosed, lines, details, home }, fund) {
  const name = nameOf(home), isOwn = home.code === ownProvince();
  const owed = lines.filter(line => line.from === home), due = lines.filter(line => line.to === home);
  const row = line => lineRow(line, link(month, line),
    line.from === home ? t('months.to', { name: nameOf(line.to) }) : t('months.from', { name: nameOf(line.from) }));
  const rows = (title, found) => found.length > 0 &&
    section(title, h('table', h('tbody', largest(found, LISTED).map(row))));
  const tasks = [...owed, ...due].filter(line => todo(line, home)), open = isClosed ? '' : 'open';
  const remarked = remarkList(details);
  const statement = `gongji statement build ${month} --province ${home.code} --out statements` +
    `${open && ' --open'}${addr()}`;
  return [
    !isOwn && h('p.back', h('a', { href: `#/months/${month}` }, t('pair.back'))),
    section(t('months.home', { name }), isClosed ? balances(details, home.code)
      : [balance(t('months.owes'), sum(owed)), balance(t('months.gets'), sum(due))]),
    tasks.length ? rows(t('months.todo', { name, count: tasks.length }), tasks) : rows(t('months.most'), owed),
    remarked && section(t('months.remarks'), remarked),
    fundBox(fund),
    isOwn && site.hasCommands && section(t('months.statement'), h('div.next',
      h('span.muted', t('months.files', { file: `gongji-${month}-${home.code}${open && '-open'}.xlsx` })),
      h('code', statement), copyButton(statement))),
  ];
}

/** The answer for the province, or for a pair of provinces. */
function sentence({ month, closed: isClosed, lines, details, home }, chosen) {
  const when = monthName(month);
  if (chosen) {
    const { from, to, amount, state } = lineOf(lines, ...chosen);
    const values = { when, from: nameOf(from), to: nameOf(to), amount: about(amount) };
    return answer(t('pair.first', values), t(state === 'open' ? 'months.open' : `pair.${state}`, values));
  }
  if (!sum(lines)) return answer(t('flow.none', { when }));
  const of = key => about(sum(lines.filter(line => line[key] === home)));
  const left = sum(lines, 'outstanding'), values = { total: about(sum(lines)), left: about(left) };
  const progress = left ? 'months.clearing' : sum(details, 'recall') ? 'months.recalled' : 'months.cleared';
  return answer(t('months.first', { when, name: nameOf(home), owes: of('from'), gets: of('to') }),
    t(isClosed ? progress : 'months.open', values));
}

/** The arguments of `gongji query` for what the page shows. */
function question({ month, closed: isClosed, home }, chosen) {
  const filter = chosen && ` --payer ${chosen[0].code} --payee ${chosen[1].code}`;
  if (isClosed) return `clearing ${month}${filter || ` --province ${home.code}`}`;
  return filter ? `obligations ${month}${filter}` : `positions ${month}`;
}

/** The lines between areas that the page shows: those of a pair of provinces, or else those of one province. */
async function detailsOf(month, home, chosen) {
  if (!chosen) return linesOf(month, home.code);
  const owed = (from, to) => linesWhere(month, `payer_province=${from.code}&payee_province=${to.code}`);
  return (await Promise.all([owed(chosen[0], chosen[1]), owed(chosen[1], chosen[0])])).flat();
}

export async function monthsPage([given, payer, payee], { again }) {
  const present = monthAt(now()), known = await calendar(present);
  const usual = known.filter(one => one.closed).pop() || known[known.length - 1];
  const month = /^\d{4}-\d\d$/.test(given || '') ? given : usual.month;
  const [first, second] = [payer, payee].map(code => placeOf(code || ''));
  const chosen = first && second && first !== second ? [first, second] : null;
  const home = !chosen && first || placeOf(ownProvince());
  const provinces = chosen || (first ? [first] : []);
  const isClosed = !!(await positionsOf(month)).closed_at;
  if (!isClosed && month < present && await find(`/v1/months/${month}`)) {
    again(CLOSING_MS);
    return h('div.months', answer(t('months.closing', { when: monthName(month) }), t('months.closing.more')),
      strip(known, month, provinces), command(`gongji query period ${month}${addr()}`));
  }

  if (!hasRole('national', 'auditor', 'province')) {
    const [, code] = own.names.find(([role]) => role === 'agency');
    again(PAYING_MS);
    return cityPage({ month, closed: isClosed, code }, strip(known, month, []));
  }

  const [{ header, lines: sums }, details, reply] = await Promise.all([clearingOf(month, isClosed),
    isClosed ? detailsOf(month, home, chosen) : [],
    home.code === ownProvince() && find(`/v1/provinces/${home.code}/fund?month=${month}`)]);
  const lines = withRecalls(sums, details);
  const view = { month, closed: isClosed, lines, details, home };
  const listed = first && !chosen ? lines.filter(({ from, to }) => from === home || to === home) : lines;
  if (!isClosed || sum(lines, 'outstanding') || sum(details, 'recall')) again(PAYING_MS);
  const go = ([from, to]) => { location.hash = link(month, { from, to }); };
  return h('div.months', sentence(view, chosen), strip(known, month, provinces),
    h('section.sheet', h('div.scroll', matrix(lines, chosen, home, go)),
      h('ul.key', h('li', h('i.shade'), t('months.shade')), h('li', h('i.due'), t('line.due')),
        h('li', h('i.unconfirmed'), t('line.unconfirmed')), h('li', h('i.disputed', '×'), t('line.disputed'))),
      list(listed, line => link(month, line))),
    h('aside', chosen ? await pair(view, chosen) : province(view, reply && reply.fund), asOf(header)),
    command(`gongji query ${question(view, chosen)}${addr()}`));
}
