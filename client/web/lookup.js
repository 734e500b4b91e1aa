// The page of a record before its id is given, with a field and the latest payments, and the page of one that was not
// found. It also lists the payments that were found.
import { area, city } from './areas.js';
import { refunded } from './bill.js';
import { h } from './dom.js';
import { institutionLabel } from './institutions.js';
import { addr, another, answer, command, section, site } from './parts.js';
import { placeOf } from './provinces.js';
import { find, hasRole, ifAllowed, own } from './server.js';
import { follow } from './target.js';
import { minute, money, nameOf, second, short, t, word } from './words.js';

/** The number of payments that are listed at a time. */
const LISTED = 20;
/** The most requests for them, and the number of payments that each one searches and lists at most. */
const REQUESTS = 100, SEARCHED = 10_000, ANSWERED = 100;
/** The most requests for a list that nobody has asked for. */
const FEW = 5;

/**
 * The latest payments that the reader may see, and `older`, from which on there may be more. Up to `searched` payments
 * of the ledger were compared.
 * @param {string} [filter] Such as `&amount=650.00`.
 */
export async function latest(filter = '', before = '', wanted = LISTED, requests = REQUESTS) {
  const found = { latest: [], older: before, searched: 0 };
  for (let asked = 0; asked < requests && found.latest.length < wanted; asked++) {
    const number = Math.min(ANSWERED, wanted - found.latest.length);
    const reply = await find(`/v1/activity?latest=${number}${filter}&before=${found.older}`);
    if (!reply) break;
    found.latest.push(...reply.latest);
    found.older = reply.older;
    found.searched += SEARCHED;
    if (!reply.older) break;
  }
  return found;
}

/** A table of payments, or of their beneficiaries (`person`). Its rows lead to a page, and a button adds older ones. */
export function recent(page, { latest: payments, older }, filter = '', title = '') {
  const isPerson = page === 'person', known = new Set();
  const isNew = ({ beneficiary, partial }) => !isPerson || !partial && !known.has(beneficiary) && known.add(beneficiary);
  const row = one => h('tr', isPerson
    ? [h('td', h('a', { href: `#/person/${one.beneficiary}` }, h('code', short(one.beneficiary)))),
      h('td', area(one.home)), h('td.number', minute(one.at))]
    : [h('td', h('a', { href: `#/${page}/${one.payment}`, title: one.payment }, second(one.at).slice(5))),
      h('td', one.institution ? institutionLabel(one.institution) : word('use', one.usage)),
      h('td.number', money(one.amount), refunded(one), one.partial && h('p.muted', t('partial')))]);
  const heads = isPerson ? ['person', 'person.insured', 'column.time']
    : ['column.time', 'column.institution', 'column.amount'];
  const rows = found => found.filter(isNew).map(row), body = h('tbody', rows(payments));
  const more = h('button', { type: 'button', hidden: !older, onclick: async () => {
    more.disabled = true;
    const found = await latest(filter, older);
    body.append(...rows(found.latest));
    ({ older } = found);
    more.disabled = false;
    more.hidden = !older;
  } }, t('lookup.older'));
  return (payments.length > 0 || !!older) && section(title || t(isPerson ? 'lookup.people' : 'lookup.latest'), h('table',
    h('thead', h('tr', heads.map((key, at) => h(at > 1 ? 'th.number' : 'th', t(key))))), body), more);
}

/**
 * Lists payments that were found by an institution, an amount or a text. `filter` finds older ones.
 * @param {{institution?: string, amount?: string, text?: string}} by
 */
export function results(found, by, filter = '') {
  const [[key, value]] = Object.entries(by);
  return h('div.lookup', answer(t(`lookup.of.${key}`, { value }), t('lookup.of.more')), another(t('payment.another')),
    recent('payment', found, filter), command(`gongji query payment ID${addr()}`));
}

/** Says whose records the certificate shows. Empty if it shows all. */
export function scope() {
  if (hasRole('national', 'auditor')) return '';
  const [role, code = ''] = own.names[0], name = role === 'institution' ? code : city(code);
  return t(own.names.length > 1 ? 'reader.several' : 'reader.one', { name: role === 'province' ? nameOf(placeOf(code)) : name });
}

/** A field in which everything can be searched for. */
export function field(kind, value = '') {
  const hint = h('output');
  const input = h('input', { value, 'aria-label': t(`lookup.${kind}`), autocomplete: 'off', spellcheck: 'false' });
  const submit = event => {
    event.preventDefault();
    hint.textContent = (site.follow || follow)(input.value);
  };
  return h('section', h('form', { onsubmit: submit }, input, h('button', t('lookup.find')), hint),
    h('p.muted', t(kind === 'payment' ? 'lookup.forms' : 'overview.identity')));
}

/**
 * Asks for a payment or a person. `missing` is one that was not found, and `looked` says where. Whoever has sought one
 * record is not shown those of strangers instead.
 */
export async function lookup(kind, missing = '', looked = t(kind === 'person' ? 'lookup.freed' : 'lookup.again')) {
  const payments = !missing && await latest('', '', LISTED, FEW).catch(ifAllowed) || { latest: [] };
  const title = missing && kind === 'person' && scope() ? t('reader.unseen')
    : t(`lookup.${kind}${missing && '.missing'}`, { text: missing });
  return h('div.lookup', answer(title, [missing ? looked : t(`lookup.${kind}.more`), scope()].join(t('reader.gap'))),
    field(kind, missing), kind === 'payment' && h('p.links', h('a', { href: '#/payment/day' }, t('daily'))),
    recent(kind, payments),
    command(`gongji query ${kind === 'person' ? 'overview --person-key FILE' : 'payment ID'}${addr()}`));
}
