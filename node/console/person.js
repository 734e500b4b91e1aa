// 个人查询: what would pay a person's bill, and what has become of the person's money. Every amount is the ledger's.
import { area } from './areas.js';
import { h } from './dom.js';
import { histories, link, quotaWords, relationId } from './history.js';
import { lookup } from './lookup.js';
import { obstacleWords, ruleWords } from './obstacle.js';
import { addr, another, answer, asOf, bar, command, copyButton, facts, section } from './parts.js';
import { find, get } from './server.js';
import { isInstitution, isPerson } from './target.js';
import { plain } from './typed.js';
import { day, donorOf, fen, money, t, word } from './words.js';

/** @typedef {{[field: string]: any}} Message A message of the API. */
/** @typedef {{person: Message, spendable: Message}} Records What the page of a person has loaded. */
/**
 * What can be done on the page. Each function returns what `h` takes as children. The console itself has none.
 * @typedef {Object} Actions
 * @property {(records: Records) => *} [ofPerson] Stands below the page's first sentence.
 * @property {(relation: Message, records: Records) => *} [ofRelation] Stands in the row of a relation in any state.
 */

/** The sources of a payment in the order in which they are used. */
function order({ sources }, account, actionsOf) {
  const whole = ({ relation, amount }) => fen(relation && !relation.direct ? relation.limit : amount);
  const widest = Math.max(1, ...sources.map(whole));
  const row = (source, at) => {
    const { relation, amount, obstacle } = source, isQuota = relation && !relation.direct;
    const strip = fen(amount) > 0 && bar([{ kind: relation ? 'aid' : 'own', value: fen(amount) },
      ...isQuota ? ['held', 'used'].map(kind => ({ kind, value: fen(relation[kind]) })) : []]);
    if (strip) strip.style.width = `${whole(source) / widest * 100}%`;
    const title = !relation ? t('part.own') : t(isQuota ? 'part.quota' : 'part.direct', { donor: donorOf(relation) });
    return h('li', h('i.order', String(at + 1)),
      h('div', h('b', title), h('span.muted', relation ? link(relation.donor) : area(account.area))),
      h('strong', money(amount)), strip, obstacle && h('p.why', obstacleWords(obstacle)),
      relation && h('p.muted', quotaWords(relation), t('comma'), relationId(relation)), relation && actionsOf(relation));
  };
  return section(t('person.order'), h('ol.order', sources.map(row),
    h('li', h('i.order', String(sources.length + 1)),
      h('div', h('b', t('part.cash')), h('span.muted', t('person.cash'))))));
}

function sentence(person, { amount, area: code, refusal, sources }, institution) {
  if (person.status === 'INSURANCE_STATUS_DECEASED') return answer(t('person.deceased'), t('person.deceased.more'));
  if (person.suspension) {
    const values = { since: day(person.suspension.since), file: person.suspension.file };
    return answer(t('person.suspended'), t('person.suspended.more', values));
  }
  if (refusal) return answer(t('overview.refused', { why: ruleWords(refusal) }), institution);
  const barred = sources.filter(({ obstacle }) => obstacle && obstacle.reason).length;
  return answer(t('person.first', { total: money(amount) }),
    t(institution ? 'overview.at' : 'overview.in', { area: area(code), institution }) +
    (barred ? t('overview.barred', { count: barred }) : sources.length ? '' : t('overview.nothing')));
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

/** The sums of the account. Of one that its province keeps, the ledger knows only the frozen money. */
const sums = ({ account, returning }) => !account ? [] : [
  account.outside ? [t('part.own'), t('person.outside')] : [t('overview.available'), money(account.available)],
  account.uncovered && [t('person.quotas'), t('person.uncovered')],
  ...['reserved', 'held'].map(key => fen(account[key]) > 0 && [t(`person.${key}`), money(account[key])]),
  ...returning.map(({ returns_at: at, amount }) => [t('overview.returning', { day: day(at) }), money(amount)]),
  ...['credited', 'debited', 'paid_out'].map(key => fen(account[key]) > 0 && [t(`overview.${key}`), money(account[key])]),
];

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
  const lists = await histories(id, spendable.given, actionsOf);
  return h('div.person', sentence(person, spendable, institution),
    h('div.records', ofPerson?.(records), order(spendable, person.account, actionsOf), lists),
    h('aside', another(t('person.another')),
      section(t('person.id'), h('p.whole', h('code', id), copyButton(id))),
      facts([[t('person.insured'), area(person.area)],
        [t('person.insurance'), word('insurance', person.insurance) + (person.retired ? t('person.retired') : '')
          + (person.provisional ? t('person.provisional') : '')],
        [t('person.status'), word('insured', person.status)],
        [t('person.wallet'), t(person.wallet_active ? 'person.open' : 'person.closed')], ...sums(person)]),
      place(id, institution), h('p.muted', t('person.names')), asOf(header)),
    command(`gongji query overview ${id}${institution && ` --institution ${institution}`}${addr()}`));
}
