// The tables of a month, with the columns of the signed sheets: a row for each province, or for each line.
import { area } from '../areas.js';
import { h } from '../dom.js';
import { byProvince, directionOf, DIRECTIONS, orderOf, stateOf, totalOf } from '../lines.js';
import { badge, section } from '../parts.js';
import { remarks } from '../progress.js';
import { placeOf } from '../provinces.js';
import { count, nameOf, sum, t, yuan } from '../words.js';
import { me } from './api.js';
import { ACTIONS, allows, coveredBy, mayPrepare, partiesOf, weHaveConfirmed } from './month-book.js';
import { monthLink } from './month-calendar.js';
import { go } from './orders.js';

/** @typedef {import('./month-book.js').Line} Line */
/** @typedef {import('../lines.js').Direction} Direction */

/** @type {Record<string, (lines: Line[]) => number>} The figure of each column. */
const FIGURES = {
  amount: lines => totalOf(lines).amount,
  advanced: lines => totalOf(lines).advanced,
  paid: lines => totalOf(lines).paid,
  outstanding: lines => totalOf(lines).outstanding,
  received: lines => totalOf(lines).received,
  awaited: lines => totalOf(lines).toPayee,
  unconfirmed: lines => orderOf(lines).unconfirmed,
  toPayee: lines => orderOf(lines).toPayee,
  toFund: lines => orderOf(lines).toFund,
  leftToPayee: lines => totalOf(lines).toPayee,
  leftToFund: lines => totalOf(lines).toFund,
};
const RECEIVABLE = ['amount', 'advanced', 'received', 'awaited'];
/** The columns for provinces, as in 对账单 and 付款单. */
const BY_PROVINCE = {
  payable: ['amount', 'advanced', 'paid', 'outstanding', 'unconfirmed', 'toPayee', 'toFund'],
  receivable: RECEIVABLE,
  inside: ['amount', 'paid', 'outstanding', 'unconfirmed', 'toPayee'],
};
/** The columns for single lines, as in 清算. */
const BY_LINE = {
  payable: ['amount', 'advanced', 'paid', 'leftToPayee', 'leftToFund'],
  receivable: RECEIVABLE,
  inside: ['amount', 'paid', 'outstanding'],
};
/** The stages of lines, the most urgent first. */
const STAGES = ['recall', 'disputed', 'unconfirmed', 'theirs', 'due'];

/** @type {(amount: number, name?: string) => Element} A zero is pale, so that the other figures stand out. */
export const figureCell = (amount, name) => h(amount ? 'td.number' : 'td.number.zero', { 'data-figure': name }, yuan(amount));

/** @type {(columns: string[], lines: Line[]) => Element[]} */
const figureCells = (columns, lines) => columns.map(name => figureCell(FIGURES[name](lines), name));

/** @type {(first: string, columns: string[], ...last: Array<string|false>) => Element} Takes the names of columns. */
export function headings(first, columns, ...last) {
  /** @type {(tag: string, name: string) => Element} */
  const heading = (tag, name) => h(tag, { 'data-column': name }, t(`heading.${name}`));
  return h('thead', h('tr', heading('th', first), columns.map(name => heading('th.number', name)),
    last.map(name => name && heading('th', name))));
}

/** @type {(direction: Direction, columns: string[], first: string, rows: Element[], lines: Line[]) => Element} */
function table(direction, columns, first, rows, lines) {
  const total = h('tr', h('th', { scope: 'row' }, t('heading.total')), figureCells(columns, lines), h('td'), mayPrepare() && h('td'));
  return section(t(`direction.${direction}`), h('div.scroll', h(`table.figures.${direction}`,
    headings(first, columns, 'state', mayPrepare() && 'actions'), h('tbody', rows), rows.length > 1 && h('tfoot', total))));
}

/** @type {(action: string, month: string, parties: string[], subject: string) => Element} */
export const actionButton = (action, month, parties, subject) => h('button', {
  type: 'button', 'data-action': action, 'aria-label': `${t(`act.${action}`)}${t('month.colon')}${subject}`,
  onclick: () => go(monthLink(month, action, ...parties)),
}, t(`act.${action}`));

/** @param {Line} line Its state, or `theirs` if only the other side has yet to confirm it. */
const stageOf = line => stateOf(line) === 'unconfirmed' && weHaveConfirmed(line) ? 'theirs' : stateOf(line);

/** @type {(stage: string, words?: (name: string) => string) => Element} */
const stageBadge = (stage, words = name => name) =>
  stage === 'theirs' ? badge('open', words(t('month.theirs'))) : badge(stage, words(t(`line.${stage}`)));

/** @param {Line[]} lines Counts the lines at each stage, those with earlier disputes, and those in open items. */
function states(lines) {
  const counted = STAGES.map(stage => ({ stage, number: lines.filter(line => stageOf(line) === stage).length }));
  const disputed = lines.filter(line => line.disputes.length > 0 && stateOf(line) !== 'disputed').length;
  const found = counted.filter(({ number }) => number > 0);
  const held = lines.filter(line => line.item).length;
  return [
    found.map(({ stage, number }) => h('p', stageBadge(stage, state => t('month.state', { state, count: count(number) })))),
    found.length === 0 && badge('paid', t('line.paid')),
    disputed > 0 && h('p.muted', t('pair.disputes', { count: count(disputed) })),
    held > 0 && h('p.muted', t('month.held', { count: count(held) })),
  ];
}

/** @type {(group: {direction: Direction, province: string}) => string} `应付河南`. */
export const groupName = ({ direction, province }) => t(`group.${direction}`, { name: nameOf(placeOf(province)) });

/** @type {(lines: Array<{payer: string, payee: string, amount: number}>, office: string) => string} A sum for each direction. */
export const sumsByDirection = (lines, office) => DIRECTIONS.flatMap(direction => {
  const own = lines.filter(line => directionOf(line, office) === direction);
  return own.length ? [t(`direction.${direction}.sum`, { amount: yuan(sum(own)) })] : [];
}).join(t('comma'));

/** @type {(month: string, group: {direction: Direction, province: string, lines: Line[]}) => Element[]} */
export const groupButtons = (month, group) => /** @type {const} */ (['confirm', 'pay'])
  .filter(action => coveredBy(action, group.lines).length > 0)
  .map(action => actionButton(action, month, partiesOf(group), groupName(group)));

/** @param {import('./month-book.js').Book} book A table for each direction, with a row for each province. */
export function provinceTables({ month, lines }) {
  const groups = byProvince(lines, me.office);
  return DIRECTIONS.map(direction => {
    const own = groups.filter(group => group.direction === direction);
    const rows = own.map(group => h('tr',
      h('td', h('a', { href: monthLink(month, 'lines', ...partiesOf(group)), title: groupName(group) },
        nameOf(placeOf(group.province)))),
      figureCells(BY_PROVINCE[direction], group.lines), h('td', states(group.lines)),
      mayPrepare() && h('td.actions', groupButtons(month, group))));
    return own.length > 0 && table(direction, BY_PROVINCE[direction], 'province', rows, own.flatMap(group => group.lines));
  });
}

/** @param {{[field: string]: any}} line `江苏苏州 → 河南郑州`. */
export const lineName = ({ payer, payee }) => `${area(payer)} → ${area(payee)}`;

/** @param {Line} line Its state, who has confirmed it, and the open item that has it. */
function lineState(line) {
  const side = line.payerConfirmed ? 'payer' : 'payee';
  return [
    stageBadge(stageOf(line)),
    line.payerConfirmed !== line.payeeConfirmed && stageOf(line) !== 'theirs' && h('p.muted', t(`month.confirmed.${side}`)),
    line.paidBy?.map(({ id, references, note }) =>
      h('p.links', h('a', { href: `#/item/${id}`, title: t('ask.reference') }, references[line.payee.slice(0, 2)] || note || t('form.other')))),
    line.item && h('p.links', h('a', { href: `#/item/${line.item.id}` }, t(`month.item.${line.item.state}`))),
  ];
}

/** @type {(month: string, lines: Line[]) => Array<Element|false>} A table for each direction, with a row for each line. */
export const lineTables = (month, lines) => DIRECTIONS.map(direction => {
  const own = lines.filter(line => directionOf(line, me.office) === direction);
  const rows = own.map(line => h('tr', h('td.parties', lineName(line), remarks(line)),
    figureCells(BY_LINE[direction], [line]), h('td', lineState(line)),
    mayPrepare() && h('td.actions', ACTIONS.filter(action => allows(action, line))
      .map(action => actionButton(action, month, [line.payer, line.payee], lineName(line))))));
  return own.length > 0 && table(direction, BY_LINE[direction], 'line', rows, own);
});
