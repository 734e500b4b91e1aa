// 付款查询: the life of one payment.
import { area, city } from './areas.js';
import { h } from './dom.js';
import { latest, lookup, results } from './lookup.js';
import { addr, another, answer, asOf, bar, command, facts, refunded } from './parts.js';
import { seek } from './seek.js';
import { find, get, getAll, ifAllowed } from './server.js';
import { isInstitution } from './target.js';
import { amountOf } from './typed.js';
import {
  donorOf, fen, minute, money, monthAt, monthName, second, short, sum, t, word, yuan,
} from './words.js';

/** Finds a payment by its id, or by that of its refund or hold. Only a hold may have no payment. */
async function findBy(id) {
  const direct = await find(`/v1/payments/${id}`);
  if (direct) return direct;
  const [refunded, held] = await Promise.all([find(`/v1/refunds/${id}`), find(`/v1/holds/${id}`)]);
  const { refund } = refunded || {}, { hold } = held || {}, { payment } = refund || hold || {};
  return payment ? { ...await get(`/v1/payments/${payment}`), refund, hold } : held;
}

/** The parts of a payment that were paid, in the order of deduction. */
function partsOf(payment, relations) {
  const part = (kind, name, { area: code, amount, refunded }, donor) => ({ kind, name, code, donor,
    place: code ? area(code) : t('part.counter'), amount: fen(amount), back: fen(refunded) });
  const own = payment.own ? [part('own', t('part.own'), payment.own)] : [];
  const legs = payment.legs.map((leg, at) => {
    const donor = donorOf(relations[at]);
    return part('aid', t('part.quota', { donor }), leg, donor);
  });
  const cash = part('cash', t('part.cash'), { amount: payment.cash, refunded: payment.cash_refunded });
  return [...payment.own_first ? [...own, ...legs] : [...legs, ...own], cash].filter(({ amount }) => amount > 0);
}

function sentence(payment, parts) {
  const [aid, own] = ['aid', 'own'].map(kind => parts.filter(part => part.kind === kind)), paid = aid[0] ? aid : own;
  const sums = { amount: money(payment.amount), part: yuan(sum(paid)) }, [first] = paid;
  if (payment.reversed || !first) return t(payment.reversed ? 'payment.reversed' : 'payment.cash', sums);
  const key = aid.length > 1 ? 'payment.family' : aid.length ? 'payment.aid' : 'payment.own';
  return t(key, { ...sums, part: t(paid.length === parts.length ? 'payment.all' : 'payment.some', sums),
    count: aid.length, donor: first.donor, city: city(first.code) });
}

/** The occasion of a payment, and what was refunded of it. */
function occasion(payment) {
  const back = fen(payment.refunded);
  return word('occasion', payment.usage, { area: area(payment.area), year: payment.premium_year }) +
    (back ? t('occasion.refunded', { amount: yuan(back) }) : t('stop'));
}

/** The steps of the clearing between a payer's area and that of the payee. */
async function clearingOf(payment, payer, amount) {
  const month = monthAt(payment.at), [from, to] = [payer.slice(0, 2), payment.area.slice(0, 2)];
  const values = { month: monthName(month), payer: city(payer), payee: city(payment.area), amount: yuan(amount) };
  const step = { more: t('life.owes', values), href: from !== to && `#/months/${month}/${from}/${to}` };
  const closed = (await get(`/v1/months/${month}/positions`)).closed_at;
  if (!closed) return [{ ...step, title: t('life.open', values), next: true }];
  const lines = await getAll(`/v1/months/${month}/clearing?payer_province=${from}&payee_province=${to}`, 'lines');
  const line = lines.find(one => one.payer === payer && one.payee === payment.area);
  const counted = { ...step, title: t('life.clearing', values) };
  if (!line) return [counted];
  if (fen(line.outstanding) === 0) return [counted, { title: t('life.settled', values) }];
  if (!line.payer_confirmed || !line.payee_confirmed) return [counted, { title: t('life.unconfirmed'), next: true }];
  return [counted, { title: t('life.confirmed') }, { title: t('life.due', values), next: true }];
}

async function life(payment, parts, { refund, hold }) {
  const owed = new Map(), back = fen(payment.refunded), join = t('list.comma');
  for (const { code, amount, back: returned } of parts) {
    if (code && code !== payment.area) owed.set(code, (owed.get(code) || 0) + amount - returned);
  }
  const clearing = [...owed].filter(([, amount]) => amount > 0)
    .map(one => clearingOf(payment, ...one).catch(ifAllowed));
  const names = parts.map(({ name }, at) => at ? name.toLowerCase() : name).join(t('life.then'));
  const only = refund && fen(refund.amount) === back;
  const steps = [
    payment.authorised_at !== payment.at && { at: payment.authorised_at, id: hold && hold.hold, title: t('life.hold') },
    { at: payment.at, id: payment.payment, title: t('life.paid'), more: parts[1] && t('life.order', { parts: names }) },
    back > 0 && { ...only && { at: refund.at, id: refund.refund }, title: t('life.refund', { amount: yuan(back) }),
      more: parts.filter(part => part.back).reverse().map(part => `${part.name} ${yuan(part.back)}`).join(join) },
    payment.reversed && { title: t('life.reversed') },
    ...(await Promise.all(clearing)).flat(),
  ].filter(Boolean);
  return h('section.life', h('h2', t('life')), h('ol', steps.map(step => h('li', { 'data-next': step.next },
    h('time', { title: step.at && second(step.at) }, step.at ? minute(step.at) : step.next ? t('life.next') : ''),
    h('div', h('b', step.href ? h('a', { href: step.href }, step.title) : step.title), step.more && h('p', step.more)),
    h('code', { title: t('life.place') }, step.id || '')))));
}

const split = parts => h('section.split', bar(parts.map(part => ({ kind: part.kind, value: part.amount }))),
  h('ul', parts.map(part => h('li', { css: { 'flex-grow': part.amount } }, h('b', yuan(part.amount)),
    h('span', h(`i.dot.${part.kind}`), part.name),
    h('span.muted', part.place, part.back ? t('part.refunded', { amount: yuan(part.back) }) : '')))));

const person = id => [t('person'), h('a', { href: `#/person/${id}` }, h('code', short(id)))];

const relationsOf = parts => Promise.all(parts.map(part =>
  find(`/v1/relations/${part.relation}`).then(reply => reply && reply.relation)));

/** The relatives who were passed over, with the reasons. Nodes name them from the rules of level 3 on. */
async function passedOver({ skipped = [] }) {
  const donors = (await relationsOf(skipped)).map(donorOf);
  return skipped.length > 0 && h('section.passed', h('ul', skipped.map(({ reason }, at) =>
    h('li', h('b', t('payment.passed', { donor: donors[at] })), ' ',
      h('span.muted', t('payment.passed.more', { reason: t(`passed.${reason.replace('REASON_', '')}`) }))))));
}

async function show(found) {
  const { payment, header } = found;
  const relations = await relationsOf(payment.legs);
  const parts = partsOf(payment, relations);
  const code = key => payment[key] && [t(`payment.${key}`), h('code', payment[key])];
  const fee = key => payment[key] != null && [t(`payment.${key}`), money(payment[key])];
  return h('div.payment', answer(sentence(payment, parts), occasion(payment), payment.reversed ? 'down' : 'well'),
    split(parts), await passedOver(payment), await life(payment, parts, found),
    h('aside', another(t('payment.another')), facts([
      code('payment'), person(payment.beneficiary), code('institution'), [t('column.place'), area(payment.area)],
      [t('payment.use'), word('use', payment.usage)], code('reference'), code('bill'), fee('total'), fee('fund')]),
    h('p.links', h('a', { href: `#/proof/${payment.payment}` }, t('payment.check'))), asOf(header),
    h('details', h('summary', t('raw')), h('pre', JSON.stringify(payment, null, 2)))),
    command(`gongji query payment ${payment.payment}${addr()}`));
}

/** A hold that has not become a payment. */
function showHold({ hold, header }) {
  const values = { amount: money(hold.amount), until: second(hold.expires_at) };
  return h('div.payment',
    answer(word('hold', hold.state, values), t(hold.state === 'HOLD_STATE_HELD' ? 'hold.until' : 'hold.ended', values)),
    h('section', facts([person(hold.beneficiary), [t('payment.institution'), h('code', hold.institution)]])),
    h('aside', another(t('payment.another')), asOf(header)), command(`gongji query hold ${hold.hold}${addr()}`));
}

/** Several payments with one reference. */
const choose = (payments, institution, reference) => h('div.payment',
  answer(t('payment.several', { count: payments.length }), t('payment.several.more', { reference })),
  h('section', h('table', h('tbody', payments.map(one => h('tr',
    h('td', h('a', { href: `#/payment/${one.payment}` }, minute(one.at))), h('td', h('code', one.payment)),
    h('td.number', money(one.amount), refunded(one))))))),
  command(`gongji query payments ${institution} ${reference}${addr()}`));

/** The payments to an institution: all of them, or those with a reference, a bill or an amount. */
async function paidTo(institution, text) {
  const amount = amountOf(text), filter = `&institution=${institution}${amount && `&amount=${amount}`}`;
  const path = text && `/v1/institutions/${institution}/payments/${encodeURIComponent(text)}`;
  const { header, payments } = text && await find(path) || { payments: [] };
  if (payments.length > 1) return choose(payments, institution, text);
  if (payments.length) return show({ header, payment: payments[0] });
  const found = text && !amount ? { latest: [] } : await latest(filter);
  if (found.latest.length) return results(found, { institution }, filter);
  return lookup('payment', `${institution} ${text}`.trim(), t(text ? 'seek.institution' : 'lookup.again', { institution }));
}

export async function paymentPage([id, text = '']) {
  if (!id) return lookup('payment');
  if (isInstitution(id)) return paidTo(id, text);
  const found = /^\d+-\d+$/.test(id) && await findBy(id);
  if (found) return found.payment ? show(found) : showHold(found);
  return seek(id === 'any' ? text : id);
}
