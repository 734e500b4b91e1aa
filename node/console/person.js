// 个人查询: where one person's money for treatment comes from.
import { area, city } from './areas.js';
import { h } from './dom.js';
import { lookup } from './lookup.js';
import { addr, another, answer, asOf, bar, command, facts, refunded, section } from './parts.js';
import { find, get, getAll, now } from './server.js';
import { day, donorOf, fen, minute, money, short, sum, t, word, yuan } from './words.js';

/** The number of payments of a page. */
const ROWS = 20;

const isUsable = relation => relation.state === 'RELATION_STATE_ACTIVE' &&
  !(relation.expires_at && Date.parse(relation.expires_at) <= now());
/** The account, if the ledger pays from it. Of one that its province keeps, it knows only the frozen money. */
const ownAccount = person => person.account?.outside ? undefined : person.account;
const link = person => h('a', { href: `#/person/${person}` }, h('code', short(person)));

/** The sources of a payment in the order in which they are used. */
function sources(account, relations, areas, ownFirst) {
  const own = account && { title: t('part.own'), place: area(account.area), amount: fen(account.available),
    whole: fen(account.available), parts: [{ kind: 'own', value: fen(account.available) }], own: true };
  const quotas = relations.map((relation, at) => {
    const [limit, used, held, unused] = ['limit', 'used', 'held', 'unused'].map(key => fen(relation[key]));
    const step = { title: t('part.quota', { donor: donorOf(relation) }), place: areas[at], donor: relation.donor };
    if (relation.direct) return { ...step, direct: true, title: t('part.direct', { donor: donorOf(relation) }) };
    const more = t('quota.parts', { limit: yuan(limit), used: yuan(used) }) +
      (held ? t('quota.held', { held: yuan(held) }) : '');
    return { ...step, amount: unused, whole: limit, more, parts: [
      { kind: 'aid', value: unused }, { kind: 'held', value: held }, { kind: 'used', value: used }] };
  });
  return (ownFirst ? [own, ...quotas] : [...quotas, own]).filter(Boolean);
}

function order(steps) {
  const widest = Math.max(1, ...steps.map(step => step.whole || 0));
  const row = (step, at) => {
    const strip = step.parts && bar(step.parts);
    if (strip) strip.style.width = `${step.whole / widest * 100}%`;
    return h('li', h('i.order', String(at + 1)),
      h('div', h('b', step.title), h('span.muted', step.place, step.donor && [' ', link(step.donor)])),
      step.direct ? h('span.muted', t('quota.direct')) : h('strong', yuan(step.amount)), strip,
      step.more && h('p.muted', step.more));
  };
  return section(t('person.order'), h('ol.order', steps.map(row),
    h('li', h('i.order', String(steps.length + 1)),
      h('div', h('b', t('part.cash')), h('span.muted', t('person.cash'))))));
}

/** The payments for a person, with a button for more. */
function history(person, first) {
  const cell = amount => h('td.number', amount ? yuan(amount) : h('span.muted', '–'));
  const row = one => h('tr', h('td', h('a', { href: `#/payment/${one.payment}`, title: one.at }, minute(one.at))),
    h('td', `${city(one.area)}${t('comma')}${word('use', one.usage)}`),
    h('td.number', money(one.amount), refunded(one)), cell(one.own ? fen(one.own.amount) : 0),
    cell(sum(one.legs, leg => fen(leg.amount))), cell(fen(one.cash)));
  const rows = h('tbody', first.payments.map(row));
  let token = first.next_page_token;
  const more = h('button', { type: 'button', hidden: !token, onclick: async () => {
    const page = await get(`${paymentsOf(person)}&page_token=${encodeURIComponent(token)}`);
    rows.append(...page.payments.map(row));
    token = page.next_page_token;
    more.hidden = !token;
  } }, t('person.more'));
  const heads = ['time', 'place', 'amount', 'own', 'family', 'cash'].map((key, at) =>
    h(at > 1 ? 'th.number' : 'th', t(`column.${key}`)));
  return h('section.list', h('h2', t('person.payments')), first.payments.length
    ? [h('div.scroll', h('table', h('thead', h('tr', heads)), rows)), more] : h('p.muted', t('person.unpaid')));
}
const paymentsOf = person => `/v1/persons/${person}/payments?side=SIDE_BENEFICIARY&page_size=${ROWS}`;

/** The quotas that the person gives. */
const given = relations => relations.length > 0 && h('section.given', h('h2', t('person.given')), h('table', h('tbody',
  relations.map(relation => h('tr', h('td', word('kin', relation.kinship)), h('td', link(relation.beneficiary)),
    h('td.number', t(relation.direct ? 'quota.direct' : 'quota.left',
      { unused: money(relation.unused), limit: money(relation.limit) })))))));

function sentence(person, steps, total) {
  if (person.status === 'INSURANCE_STATUS_DECEASED') return answer(t('person.deceased'), t('person.deceased.more'));
  if (person.suspension) {
    const values = { since: day(person.suspension.since), file: person.suspension.file };
    return answer(t('person.suspended'), t('person.suspended.more', values));
  }
  const own = ownAccount(person) ? money(person.account.available) : '';
  const quotas = steps.filter(step => !step.own && !step.direct);
  const left = yuan(sum(quotas)), values = { own, left, count: quotas.length };
  const key = own && quotas.length ? 'both' : own ? 'own' : quotas.length ? 'quotas' : 'nothing';
  return answer(t('person.first', { total: yuan(total) }), t(`person.${key}`, values));
}

export async function personPage([id]) {
  if (!id) return lookup('person');
  const found = await find(`/v1/persons/${id}`);
  if (!found) return lookup('person', id);
  const { person, header } = found, side = name => getAll(`/v1/persons/${id}/relations?side=${name}`, 'relations');
  const [received, gives, paid, { policy }] = await Promise.all([side('SIDE_BENEFICIARY'), side('SIDE_DONOR'),
    get(paymentsOf(id)), get('/v1/policy')]);
  const relations = received.filter(isUsable);
  const donors = await Promise.all(relations.map(relation => find(`/v1/persons/${relation.donor}`)));
  const areas = donors.map(donor => donor ? area(donor.person.area) : '');
  const steps = sources(ownAccount(person), relations, areas, policy.own_account_first);
  const total = sum(steps, step => step.amount || 0);
  return h('div.person', sentence(person, steps, total), order(steps), history(id, paid),
    h('aside', another(t('person.another')), facts([
      [t('person.id'), h('code', { title: id }, short(id))], [t('person.insured'), area(person.area)],
      [t('person.insurance'), word('insurance', person.insurance) + (person.retired ? t('person.retired') : '')],
      [t('person.status'), word('insured', person.status)],
      [t('person.wallet'), t(person.wallet_active ? 'person.open' : 'person.closed')],
      person.account?.outside && [t('part.own'), t('person.outside')],
      ...['reserved', 'held'].map(key => person.account && fen(person.account[key]) > 0 &&
        [t(`person.${key}`), money(person.account[key])])]),
    given(gives.filter(relation => relation.state === 'RELATION_STATE_ACTIVE')),
    h('p.muted', t('person.names')), asOf(header)),
    command(`gongji query person ${id}${addr()}`));
}
