// A person's bills as they stand, one row for each. Every amount is the ledger's.
import { city } from './areas.js';
import { h } from './dom.js';
import { reasonsFor } from './obstacle.js';
import { link, pagedTable } from './paged.js';
import { amountOf, plain } from './typed.js';
import { fen, minute, money, second, t, word } from './words.js';

/** @param {Api.BillRow} row Leads to the page of the bill. */
export const billLink = ({ payment, at }) => h('a', { href: `#/payment/${payment}`, title: second(at) }, minute(at));

/** @param {Api.BillRow} row */
function where({ area, institution, premium, premium_year: year, bill }) {
  const payee = institution || word('bills', premium, { year });
  return [city(area), payee, bill && `${t('payment.bill')} ${bill}`].filter(Boolean).join(t('comma'));
}

/** @param {Api.BillRow} row Why a part of the patient's bill is left to pay. */
function why({ obstacles, revision, own }) {
  const reasons = reasonsFor(obstacles, revision > 0, own);
  return reasons.length > 0 && [h('p.why', t('bills.why')), reasons.map(words => h('p.muted', words))];
}

/** @type {(row: Api.BillRow, donor: string) => string[]} What she is paying, unless that is all the aid. */
function partsOf({ payers, aid }, donor) {
  const amounts = payers.filter(payer => payer.donor === donor).map(payer => payer.amount);
  return fen(aid) > 0 && amounts[0] !== aid ? (amounts.length ? amounts : ['0.00']) : [];
}

/** @type {(row: Api.BillRow, donor?: string) => Element} */
function rowOf(row, donor) {
  /** @type {(key: string, amount: string) => Element} */
  const note = (key, amount) => h('p.muted', t(key, { amount: money(amount) }));
  /** @param {string} amount */
  const figure = amount => (fen(amount) ? money(amount) : h('span.muted', '–'));
  return h(
    'tr',
    h('td', billLink(row)),
    h('td', donor && [link(row.beneficiary), ' '], where(row), !donor && why(row)),
    // The office of a donor does not see the amount of the bill.
    h(
      'td.number',
      row.partial ? h('span.muted', '–') : money(row.amount),
      fen(row.own) > 0 && note('bills.own', row.own),
    ),
    h('td.number', figure(row.aid), donor && partsOf(row, donor).map(amount => note('bills.part', amount))),
    h('td.number', figure(row.recovered), fen(row.debt) > 0 && note('bills.debt', row.debt)),
    h('td', word('bills', row.state)),
  );
}

/**
 * The list, with a search by amount. False if it is empty.
 * @param {string} title
 * @param {string} person
 * @param {'SIDE_BENEFICIARY'|'SIDE_DONOR'} side
 */
export async function billList(title, person, side) {
  const donor = side === 'SIDE_DONOR' ? person : undefined;
  const heads = ['column.time', 'column.place', 'bills.amount', 'daily.aid', 'bills.recovered', 'person.status'];
  /** @param {string} amount */
  const tableOf = amount =>
    pagedTable(
      `/v1/persons/${person}/bills?side=${side}&amount=${amount}`,
      (/** @type {Api.BillRow} */ row) => rowOf(row, donor),
      h(
        'tr',
        heads.map((key, at) => h(at > 1 && at < 5 ? 'th.number' : 'th', t(key))),
      ),
    );
  const all = await tableOf('');
  if (!all) return false;

  const place = h('div', all);
  const hint = h('output');
  const words = t('bills.find');
  const input = h('input', { inputmode: 'decimal', autocomplete: 'off', placeholder: words, 'aria-label': words });
  let turn = 0;
  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    const mine = ++turn;
    const text = plain(input.value);
    const amount = amountOf(text);
    const found = text ? amount && (await tableOf(amount).catch(() => null)) : all;
    if (mine !== turn) return;
    place.replaceChildren(found || '');
    const key = found === null ? 'bills.failed' : amount ? 'bills.none' : 'bills.odd';
    hint.textContent = found ? '' : t(key, { amount });
  }
  const form = h('form.filter', { onsubmit }, input, h('button', t('daily.show')), hint);
  return h('section.list', h('header', h('h2', title), form), place);
}
