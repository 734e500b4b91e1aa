// What was added to a person's quotas and account. Each list has the newest rows, and a button for older ones.
import { agencyName } from './agency.js';
import { h } from './dom.js';
import { pagedTable } from './paged.js';
import { details, section, site } from './parts.js';
import { money, second, t, word } from './words.js';

/** The beginning of the references that a bridge makes up. They mean nothing to a clerk. */
const BRIDGE_PREFIX = 'gongji:';

/** @type {(title: string, words: *[], figure: string, more: *) => Element} Empty words are left out. */
const row = (title, words, figure, more) =>
  h('tr', h('td', title, h('p.muted', words.filter(Boolean).join(t('comma'))), more), h('td.number', figure));

/** @param {{agency?: Api.Grant['agency']}} record Names the agency that has acted for the person, if one has. */
const counter = ({ agency }) => agency && t('acted', { office: agencyName(agency) });

/** @param {Api.Grant} one */
const grant = one => row(`${t('family.to', { kin: word('kin', one.kinship) })} ${site.maskOf(one.beneficiary)}`,
  [second(one.at), counter(one)], money(one.amount), one.agency && site.senderOf?.(one.decision));

/** @param {Api.Application} one A funded one has become a grant, and is listed there. */
function application(one) {
  if (one.state === 'APPLICATION_STATE_FUNDED') return [];
  const lapse = one.state === 'APPLICATION_STATE_OPEN' && t('application.lapses', { time: second(one.lapses_at) });
  const ids = h('p.muted', t('application.id', { id: one.application, relation: one.relation }));
  return row(word('application', one.state, { reason: word('declined', one.reason) }), [second(one.made_at), counter(one), lapse],
    money(one.amount), details(ids, one.agency && site.senderOf?.(one.application)));
}

/** @param {Api.Booking} one */
function booking(one) {
  const isDebit = one.kind === 'BOOKING_KIND_DEBIT';
  const why = word('booking', isDebit ? one.debit_reason : one.credit_kind);
  return row(word('booking', one.kind, { why }), [second(one.at), !one.reference.startsWith(BRIDGE_PREFIX) && one.reference],
    `${isDebit ? '−' : '+'}${money(one.amount)}`, site.senderOf?.(one.position));
}

/**
 * A list of a person. It is left out if it is empty.
 * @template Row
 * @param {string} title
 * @param {string} path
 * @param {(one: Row) => *} rowOf
 */
async function list(title, path, rowOf) {
  const table = await pagedTable(path, rowOf);
  return table && section(title, table);
}

/** @param {Api.Person} person */
export const applicationList = ({ person }) => list(t('application'), `/v1/persons/${person}/applications?`, application);

/** @param {Api.Person} person */
export const grantList = ({ person }) => list(t('overview.grants'), `/v1/persons/${person}/grants?`, grant);

/** @param {Api.Person} person Of an account that its province keeps, the ledger has only what concerns relatives. */
export const bookingList = ({ person, account }) =>
  list(t(account?.outside ? 'own.bookings' : 'booking'), `/v1/persons/${person}/bookings?`, booking);
