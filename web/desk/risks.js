// 风险线索: the cases of a month with their evidence, and the institutions and clerks that several have in common.
import { h } from '../dom.js';
import { link } from '../history.js';
import { answer, section } from '../parts.js';
import { now, request } from '../server.js';
import { isInstitution } from '../target.js';
import { minute, money, monthAt, monthsUntil, t, word } from '../words.js';
import { measureLink } from './measures.js';
import { monthWords } from './month-calendar.js';
import { staffName } from './names.js';

/** @typedef {import('./api.js').Message} Message */

/** The node examines every person of the ledger. */
const REPORT_MS = 1800_000;

/** @type {(heads: string[], rows: any[][]) => Element|false} */
const table = (heads, rows) => rows.length > 0 && h('div.scroll', h('table.items', h('thead', h('tr', heads.map(key => h('th', t(key))))),
  h('tbody', rows.map(cells => h('tr', cells.map(content => h('td', content)))))));

/** @type {(month: string, name: string) => Element|string} Leads to all work of a clerk. */
const clerkLink = (month, name) => name ? h('a', { href: `#/office/${month}/${name.split('/')[2]}` }, staffName(name)) : '–';

/** @type {(month: string, risk: Message, place: number) => Element} */
function caseOf(month, { person, points, patterns, amount, relations, payments }, place) {
  const found = patterns.map((/** @type {Message} */ { kind, count }) => word('risk', kind, { count })).join(t('comma'));
  return h('details.case', { open: place === 0 }, h('summary', h('b', found), ' ', t('risk.score', { points, amount: money(amount) })),
    h('p.rare', h('span', `${t('fact.person')} `, link(person)), measureLink('suspend', person, t('risk.suspend.person'))),
    table(['column.time', 'column.institution', 'risk.paid', 'risk.measures'], payments.map((/** @type {Message} */ one) => [
      h('a', { href: `#/payment/${one.payment}` }, minute(one.at)), one.institution || t('fact.premium'), money(one.amount),
      h('p.rare', measureLink('recover', one.payment), one.institution && measureLink('suspend', one.institution, t('risk.suspend.institution')))])),
    table(['fact.donor', 'fact.beneficiary', 'fact.kinship', 'risk.used', 'risk.ended', 'slip.maker'],
      relations.map((/** @type {Message} */ { relation: one, staff }) => [link(one.donor), link(one.beneficiary), word('kin', one.kinship),
        money(one.used), one.finished_at ? minute(one.finished_at) : '–', clerkLink(month, staff)])));
}

/** @type {import('../frame.js').Page} */
export async function risksPage([given]) {
  const months = monthsUntil(monthAt(now()), 6), month = /^\d{4}-\d\d$/.test(given) ? given : monthAt(now());
  const { total, risks, clusters } = await request(`/desk/risks/${month}`, {}, REPORT_MS);
  const clusterRow = (/** @type {Message} */ { name, cases, persons }) => [isInstitution(name) ? name : clerkLink(month, name), String(cases),
    h('p.rare', persons.map(link)), isInstitution(name) && measureLink('suspend', name, t('risk.suspend.institution'))];
  return h('div.listing', answer(t('risk.title', { month: monthWords(month), total }), t('risk.more')),
    h('p.buttons', months.map(one => h(one === month ? 'a.button.primary' : 'a.button', { href: `#/risks/${one}` }, one))),
    clusters.length > 0 && section(t('risk.clusters'), table(['risk.who', 'risk.cases', 'fact.person', 'risk.measures'], clusters.map(clusterRow))),
    risks.length > 0 && section(t('risk.first', { count: risks.length }),
      risks.map((/** @type {Message} */ risk, /** @type {number} */ place) => caseOf(month, risk, place))));
}
