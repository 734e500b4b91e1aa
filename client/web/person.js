// 个人查询: who gives to a person or gets from her, how much is left, and her bills. Every amount is the ledger's.
import { billList, ownBillsTitle } from './bill-list.js';
import { h } from './dom.js';
import { applicationList, bookingList, grantList } from './history.js';
import { lookup } from './lookup.js';
import { addr, another, asOf, command, copyButton, details, facts, section } from './parts.js';
import { endedRelations, liveRelations } from './relation.js';
import { relativesOf } from './relatives.js';
import { find, get } from './server.js';
import { accountSums, headline, isDeceased, mayPay, notices, personFacts } from './standing.js';
import { isInstitution, isPerson } from './target.js';
import { plain } from './typed.js';
import { t } from './words.js';

/** @typedef {import('./standing.js').Records} Records */

/** A field for the institution that would send the bill. Areas may be closed, so the answer depends on it. */
function place(id, institution) {
  const input = h('input', { value: institution, placeholder: t('payment.institution'), 'aria-label': t('overview.place'),
    autocomplete: 'off', spellcheck: 'false' });
  const hint = h('output'), submit = event => {
    event.preventDefault();
    const code = plain(input.value).toUpperCase();
    if (code && !isInstitution(code)) hint.textContent = t('overview.code');
    else location.hash = `#/person/${id}/${code}`;
  };
  return section(t('overview.place'), h('form.filter', { onsubmit: submit }, input, h('button', t('lookup.find')), hint));
}

/** @param {Api.Person} person The present id, and the former ones, which still lead to the person. */
const ids = ({ person, former_ids: former }) =>
  [[t('person.id'), h('code', person), ' ', copyButton(person)], ...former.map(id => [t('person.former'), h('code', id)])];

/**
 * Returns null if the reader sees no such person.
 * @param {string} asked An id of the person.
 * @param {string} [code] The institution that would send the bill.
 * @returns {Promise<?Records>}
 */
export async function recordsOf(asked, code = '') {
  const found = isPerson(asked) && await find(`/v1/persons/${asked}`);
  if (!found) return null;
  const { person } = found;
  const institution = isInstitution(code) ? code : '';
  const [{ header, spendable }, relatives] = await Promise.all([
    get(`/v1/persons/${person.person}/spendable?institution=${institution}`), relativesOf(person.person)]);
  return { asked, institution, header, person, spendable, relatives };
}

/**
 * @param {Records} records
 * @param {{form?: *, tasks?: *, items?: *}} [work] What the desk adds: the open form, its buttons, and earlier work.
 */
export async function personView(records, { form, tasks, items } = {}) {
  const { person, institution, header } = records;
  const id = person.person;
  const [first, warnings, live, own, others, ended, applications, grants, bookings] = await Promise.all([
    headline(records), notices(records), liveRelations(records), billList(records, 'SIDE_BENEFICIARY'), billList(records, 'SIDE_DONOR'),
    endedRelations(records), applicationList(person), grantList(person), bookingList(person)]);
  const bills = own || others ? [own, others] : h('section.list', h('h2', ownBillsTitle(person)), h('p.muted', t('overview.unpaid')));
  return h('div.person', first,
    h('div.records', form, warnings, live ? [live, bills, ended] : [ended, bills], applications),
    h('aside', tasks, personFacts(person), mayPay(records) && !isDeceased(person) && place(id, institution), another(t('person.another'))),
    h('div.earlier', items, details(facts([...ids(person), ...accountSums(person)]), grants, bookings, asOf(header))),
    command(`gongji query overview ${id}${institution && ` --institution ${institution}`}${addr()}`));
}

/** @param {string[]} address The person's id, and the institution that would send the bill. */
export async function personPage([given, code]) {
  const records = given && await recordsOf(given, code);
  return records ? personView(records) : lookup('person', given);
}
