// 个人查询: what would pay a person's bill, and what has become of the person's money. Every amount is the ledger's.
import { area } from './areas.js';
import { h } from './dom.js';
import { histories } from './history.js';
import { lookup } from './lookup.js';
import { obstacleWords } from './obstacle.js';
import { link } from './paged.js';
import { addr, another, asOf, bar, command, copyButton, section, site } from './parts.js';
import { moneyWords, originWords, waitingWords } from './relation.js';
import { find, get } from './server.js';
import { headline, isDeceased, isOutside, notices, personFacts } from './standing.js';
import { isInstitution, isPerson } from './target.js';
import { plain } from './typed.js';
import { donorOf, fen, money, t } from './words.js';

/** @typedef {{person: Api.Person, spendable: Api.Spendable}} Records What the page of a person has loaded. */
/**
 * What can be done on the page. Each function returns what `h` takes as children. The console itself has none.
 * @typedef {Object} Actions
 * @property {(records: Records) => *} [ofPerson] Stands below the page's first sentence.
 * @property {(relation: Api.Relation, records: Records) => *} [ofRelation] Stands in the row of a relation in any state.
 */

/** The sources of a payment in the order in which they are used. */
async function order({ person, spendable: { sources, refusal } }, actionsOf) {
  const sums = await Promise.all(sources.map(({ relation }) => relation && moneyWords(relation)));
  const whole = ({ relation, amount }) => fen(relation && !relation.direct ? relation.limit : amount);
  const widest = Math.max(1, ...sources.map(whole));
  const row = (source, at) => {
    const { relation, amount, obstacle } = source, isQuota = relation && !relation.direct;
    const strip = fen(amount) > 0 && bar([{ kind: relation ? 'aid' : 'own', value: fen(amount) },
      ...isQuota ? ['held', 'used'].map(kind => ({ kind, value: fen(relation[kind]) })) : []]);
    if (strip) strip.style.width = `${whole(source) / widest * 100}%`;
    const title = !relation ? t('part.own') : t(isQuota ? 'part.quota' : 'part.direct', { donor: donorOf(relation) });
    const name = h('div', h('b', title), h('span.muted', relation ? link(relation.donor) : area(person.account.area)));
    const number = h('i.order', String(at + 1));
    if (!relation && isOutside(person)) return h('li', number, name, h('span.muted', t('own.unknown')), h('p.muted', t('own.home')));
    // No source is asked for a bill that would be refused, so its zeros are no balances.
    return h('li', number, name, h('strong', refusal ? '–' : money(amount)), strip, obstacle && h('p.why', obstacleWords(obstacle)),
      relation && [waitingWords(relation) !== '' && h('p.why', waitingWords(relation)), h('p.muted', sums[at]),
        h('p.muted', originWords(relation)), relation.proposed_at_counter && site.senderOf?.(relation.relation), actionsOf(relation)]);
  };
  return section(t('person.order'), h('ol.order', sources.map(row),
    h('li', h('i.order', String(sources.length + 1)),
      h('div', h('b', t('part.cash')), h('span.muted', t('person.cash'))))));
}

/** A field for the institution that would send the bill. Areas may be closed, so the answer depends on it. */
function place(id, institution) {
  const input = h('input', { value: institution, placeholder: 'H41010000001', 'aria-label': t('overview.place'),
    autocomplete: 'off', spellcheck: 'false' });
  const hint = h('output'), submit = event => {
    event.preventDefault();
    const code = plain(input.value).toUpperCase();
    if (code && !isInstitution(code)) hint.textContent = t('overview.code');
    else location.hash = `#/person/${id}/${code}`;
  };
  return section(t('overview.place'), h('form.filter', { onsubmit: submit }, input, h('button', t('lookup.find')), hint));
}

/** The present id, and the former ones, which still lead to the person. */
const ids = ({ person, former_ids: former }) => [section(t('person.id'), h('p.whole', h('code', person), copyButton(person))),
  former.length > 0 && section(t('person.former'), former.map(id => h('p', h('code', id))))];

/**
 * @param {string[]} address The person's id, and the institution that would send the bill.
 * @param {*} [_frame]
 * @param {Actions} [actions]
 */
export async function personPage([given, code = ''], _frame, { ofPerson, ofRelation } = {}) {
  if (!given) return lookup('person');
  const found = isPerson(given) && await find(`/v1/persons/${given}`);
  if (!found) return lookup('person', given);
  const { person } = found, id = person.person, institution = isInstitution(code) ? code : '';
  const { header, spendable } = await get(`/v1/persons/${id}/spendable?institution=${institution}`);
  const records = { person, spendable }, actionsOf = relation => ofRelation?.(relation, records);
  const [first, warnings, sources, lists] = await Promise.all([headline(person, spendable, institution), notices(person, given),
    !isDeceased(person) && order(records, actionsOf), histories(records, actionsOf)]);
  return h('div.person', first,
    h('div.records', ofPerson?.(records), warnings, sources, lists),
    h('aside', another(t('person.another')), ids(person), personFacts(person),
      !isDeceased(person) && place(id, institution), h('p.muted', t('person.names')), asOf(header)),
    command(`gongji query overview ${id}${institution && ` --institution ${institution}`}${addr()}`));
}
