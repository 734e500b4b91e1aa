// A person's bills as they stand, one row for each. Every amount is the ledger's.
import { city } from './areas.js';
import { h } from './dom.js';
import { institutionLabel } from './institutions.js';
import { reasonsFor } from './obstacle.js';
import { pagedTable } from './paged.js';
import { marksOf } from './relatives.js';
import { hasBalance } from './standing.js';
import { amountOf, plain } from './typed.js';
import { fen, minute, money, second, t, word } from './words.js';

/** @param {Api.BillRow} row Leads to the page of the bill. */
export const billLink = ({ payment, at }) => h('a', { href: `#/payment/${payment}`, title: second(at) }, minute(at));

/** @param {Api.BillRow} row */
function where({ area, institution, premium, premium_year: year, bill }) {
  const payee = institution ? institutionLabel(institution) : word('bills', premium, { year });
  return [payee, h('p.muted', city(area), bill && `${t('comma')}${t('payment.bill')} ${bill}`)];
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

/** @type {(row: Api.BillRow, relatives: import('./relatives.js').Relative[], donor?: string) => Element} */
function rowOf(row, relatives, donor) {
  const patient = donor && relatives.find(({ id }) => id === row.beneficiary);
  /** @type {(key: string, amount: string) => Element} */
  const note = (key, amount) => h('p.muted', t(key, { amount: money(amount) }));
  /** @param {string} amount */
  const figure = amount => (fen(amount) ? money(amount) : h('span.muted', '–'));
  return h(
    'tr',
    h('td', billLink(row)),
    h('td', patient && h('p', patient.kin, marksOf(patient)), where(row), !donor && why(row)),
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

/** @param {Api.Person} person The ledger has all bills of a person only if it keeps her account. */
export const ownBillsTitle = person => t(hasBalance(person) ? 'person.payments' : 'own.payments');

/**
 * The list, with a search by amount. False if it is empty.
 * @param {import('./standing.js').Records} records
 * @param {'SIDE_BENEFICIARY'|'SIDE_DONOR'} side
 */
export async function billList({ person, relatives }, side) {
  const donor = side === 'SIDE_DONOR' ? person.person : undefined;
  const title = donor ? t('overview.aid') : ownBillsTitle(person);
  const heads = ['column.time', 'column.institution', 'bills.amount', 'daily.aid', 'bills.recovered', 'person.status'];
  /** @param {string} amount */
  const tableOf = amount =>
    pagedTable(
      `/v1/persons/${person.person}/bills?side=${side}&amount=${amount}`,
      (/** @type {Api.BillRow} */ row) => rowOf(row, relatives, donor),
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
