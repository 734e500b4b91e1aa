// 结算查询: the life of one payment, or of a bill that was sent as revisions.
import { area, city } from './areas.js';
import { backWords, paidOutside, refunded } from './bill.js';
import { dailyPage } from './daily.js';
import { h } from './dom.js';
import { institutionLabel, institutionName } from './institutions.js';
import { life, seesMonths } from './life.js';
import { latest, lookup, results } from './lookup.js';
import { reasonsFor, skippedWords } from './obstacle.js';
import { addr, another, answer, asOf, bar, command, details, facts, site } from './parts.js';
import { billHeadline, billLife, debtNotice, rest } from './revisions.js';
import { saveButton } from './save.js';
import { seek } from './seek.js';
import { find, get, hasRole } from './server.js';
import { isInstitution } from './target.js';
import { amountOf } from './typed.js';
import { donorOf, fen, minute, money, second, sum, t, word, yuan } from './words.js';

/** Finds a payment by its id, or by that of its refund or hold. Only a hold may have no payment. */
async function findBy(id) {
  const direct = await find(`/v1/payments/${id}`);
  if (direct) return direct;
  const [refunded, held] = await Promise.all([find(`/v1/refunds/${id}`), find(`/v1/holds/${id}`)]);
  const { refund } = refunded || {}, { hold } = held || {}, { payment } = refund || hold || {};
  return payment ? { ...await get(`/v1/payments/${payment}`), hold } : held;
}

/** The parts of a payment that were paid, in the order of deduction. */
function partsOf(payment, relations) {
  const part = (kind, name, { area: code, amount, refunded }, donor) => ({ kind, name, code, donor,
    place: code ? area(code) : t('part.counter'), amount: fen(amount), back: fen(refunded) });
  const own = payment.own ? [part('own', t('part.own'), payment.own)] : [];
  const legs = payment.legs.map((leg, at) => {
    const donor = donorOf(relations[at]);
    return part('aid', t(relations[at] && relations[at].direct ? 'part.direct' : 'part.quota', { donor }), leg, donor);
  });
  const cash = part('cash', t('part.cash'), { amount: payment.cash, refunded: payment.cash_refunded });
  return [...payment.own_first ? [...own, ...legs] : [...legs, ...own], cash].filter(({ amount }) => amount > 0);
}

function sentence(payment, parts) {
  const [aid, own] = ['aid', 'own'].map(kind => parts.filter(part => part.kind === kind)), paid = aid[0] ? aid : own;
  const [first] = paid;
  const sums = { amount: money(payment.amount), part: first && money(aid[0] ? payment.aid : payment.own.amount) };
  if (payment.partial && !payment.reversed) return t('partial.paid', sums);
  if (payment.reversed || !first) return t(payment.reversed ? 'payment.reversed' : 'payment.cash', sums);
  const key = aid.length > 1 ? 'payment.family' : aid.length ? 'payment.aid' : 'payment.own';
  return t(key, { ...sums, part: t(paid.length === parts.length ? 'payment.all' : 'payment.some', sums),
    count: aid.length, donor: first.donor, city: city(first.code) });
}

/** The first sentence. The ledger's amount is only the rest of a bill of which a part was paid outside. */
function headline(payment, parts) {
  const outside = paidOutside(payment), rest = sentence(payment, parts);
  return outside && !payment.reversed ? t('payment.rest', { amount: yuan(outside), rest }) : rest;
}

/** The occasion of a payment, and what has gone back of it. */
function occasion(payment) {
  const back = !payment.reversed && backWords(payment);
  return word('occasion', payment.usage, { area: area(payment.area), year: payment.premium_year }) +
    (back ? t('occasion.back', { back }) : t('stop')) + (paidOutside(payment) ? t('reader.gap') + t('payment.rest.more') : '');
}

/** Says that the reader sees only what donors have paid of a payment or a hold. */
const partNote = ({ partial }) => partial ? t('reader.gap') + t('partial.more') : '';

/** True for readers who have the page of a person. */
const seesPersons = () => seesMonths() || hasRole('agency');

const split = parts => h('section.split', bar(parts.map(part => ({ kind: part.kind, value: part.amount }))),
  h('ul', parts.map(part => h('li', { css: { 'flex-grow': part.amount } }, h('b', yuan(part.amount)),
    h('span', h(`i.dot.${part.kind}`), part.name),
    h('span.muted', part.place, part.back ? t('part.refunded', { amount: yuan(part.back) }) : '')))));

/** Leads from a payment or a hold to the patient. A donor's office may not open that page. */
const patient = ({ beneficiary: id, partial }) => seesPersons() && !partial &&
  [t('payment.patient'), h('a', { href: `#/person/${id}` }, site.maskOf(id) || t('payment.patient.open'))];

/** The ids and codes of a payment or a hold. */
const ids = ({ payment, beneficiary, institution, med_type: kind }) => facts([payment && [t('payment.payment'), h('code', payment)],
  institution && [t('payment.institution'), h('code', institution)], kind && [t('payment.med_type'), h('code', kind)],
  [t('person.id'), h('code', beneficiary)]]);

const relationsOf = parts => Promise.all(parts.map(part => seesPersons() &&
  find(`/v1/relations/${part.relation}`).then(reply => reply && reply.relation)));

/** The reasons for the cash. Without any, the relatives who were passed over although others have paid all. */
function reasons(payment) {
  const { obstacles, skipped, cash, partial } = payment;
  const found = obstacles.length ? reasonsFor(obstacles, false, payment.own?.amount) : skipped.map(skippedWords);
  return found.length > 0 && h('section.passed',
    h('h2', partial ? t('partial.obstacles') : obstacles.length ? t('overview.cash', { cash: money(cash) }) : t('obstacle.skipped')),
    h('ul', found.map(words => h('li', words))),
    obstacles.length > 0 && !seesPersons() && h('p.muted', t('obstacle.ask')));
}

/** Saves the proof of a payment, which the page of receipts checks. */
const receipt = ({ payment }) => saveButton(t('reader.receipt'), `${payment}.tlog-proof`,
  () => get(`/v1/proofs/${payment.replace('-', '/')}`).then(({ proof }) => proof));

/** The institution's own facts of a payment or a hold. Those that it has not given are left out. */
function invoice(record) {
  const code = key => record[key] ? [t(`payment.${key}`), h('code', record[key])] : null;
  const fee = key => record[key] != null && [t(`payment.${key}`), money(record[key])];
  return [record.institution && [t('column.institution'), institutionLabel(record.institution)],
    [t('column.place'), area(record.area)], [t('payment.use'), word('use', record.usage)],
    code('reference'), code('bill'), fee('total'), fee('fund'),
    paidOutside(record) > 0 && [t('payment.outside'), yuan(paidOutside(record))]];
}

function paymentFacts(payment) {
  const day = key => payment[key] && [t(`payment.${key}`), payment[key]];
  return facts([patient(payment),
    ...payment.partial ? [] : [[t('person.insured'), area(payment.home)], [t('person.insurance'), word('insurance', payment.insurance)]],
    ...invoice(payment), day('treated_on'), day('booked_on')]);
}

/** What stands beside a payment, or beside a bill with its last payment. `record` is either. */
const beside = (payment, record, header, actionsOf) => h('aside', another(t('payment.another')), payment && [paymentFacts(payment),
  actionsOf?.(payment, record.payments || [payment]),
  !payment.partial && h('p.links', h('a', { href: `#/proof/${payment.payment}` }, t('payment.check')), receipt(payment))],
details(payment && ids(payment), asOf(header), h('pre', { tabindex: 0 }, JSON.stringify(record, null, 2))));

/** One page for all payments of a bill. It may have none, if its revision of zero has come first. */
async function showBill(issuer, number, actionsOf) {
  const { bill, header } = await get(`/v1/bills/${issuer}/${encodeURIComponent(number)}`), [last] = bill.payments;
  const ids = new Set(bill.payments.flatMap(({ legs }) => legs.map(({ relation }) => relation)));
  const found = await relationsOf([...ids].map(relation => ({ relation })));
  const relations = new Map(found.filter(Boolean).map(one => [one.relation, one]));
  const place = last ? word('occasion', last.usage, { area: area(last.area), year: last.premium_year }) : await institutionName(issuer);
  return h('div.payment.revised', answer(billHeadline(bill), t('revised.of', { place, number })),
    h('div.records', debtNotice(bill), rest(bill), billLife(bill, relations)), beside(last, bill, header, actionsOf),
    command(`gongji query bill ${issuer} ${number}${addr()}`));
}

/** A donor's office may not read the bill. A revision that replaces a payment gives its refund and the new payment one id. */
async function successorOf({ partial, refunds }) {
  const last = partial && refunds[refunds.length - 1];
  return last && (await find(`/v1/payments/${last.refund}`))?.payment.payment;
}

/** Only the record of a bill has the area's debt, so a payment without a bill's number names just the withdrawal. */
async function debtOf({ payment, institution, bill: number, refunds }) {
  const isOwed = number && refunds.some(refund => refund.withdrawal && !refund.undone);
  const bill = isOwed && (await find(`/v1/bills/${institution}/${encodeURIComponent(number)}`))?.bill;
  return bill && bill.payments[0]?.payment === payment ? debtNotice(bill) : null;
}

async function show(found, actionsOf) {
  const { payment, header } = found;
  if (payment.revised) return showBill(payment.institution || payment.area.slice(0, 2), payment.bill, actionsOf);
  const relations = await relationsOf(payment.legs);
  const parts = partsOf(payment, relations), successor = await successorOf(payment);
  return h('div.payment', answer(headline(payment, parts), occasion(payment) + partNote(payment), payment.reversed ? 'down' : 'well'),
    split(parts), h('div.records', successor && h('p.links', h('a', { href: `#/payment/${successor}` }, t('revised.replaced'))),
      await debtOf(payment), reasons(payment), life(payment, parts, found.hold)),
    beside(payment, payment, header, actionsOf),
    command(`gongji query payment ${payment.payment}${addr()}`));
}

/** A hold that has not become a payment. */
function showHold({ hold, header }) {
  // The cash of a bill is not held.
  const values = { amount: yuan(fen(hold.amount) - fen(hold.cash)), until: second(hold.expires_at) };
  const part = (key, amount) => amount > 0 && [t(key), yuan(amount)];
  return h('div.payment',
    answer(word('hold', hold.state, values),
      t(hold.state === 'HOLD_STATE_HELD' ? 'hold.until' : 'hold.ended', values) + partNote(hold)),
    h('section', facts([patient(hold), [t('column.time'), second(hold.at)], ...invoice(hold),
      part('part.own', fen(hold.own)), part('daily.aid', sum(hold.legs, leg => fen(leg.amount))), part('part.cash', fen(hold.cash))])),
    h('aside', another(t('payment.another')), details(ids(hold), asOf(header))),
    command(`gongji query hold ${hold.hold}${addr()}`));
}

/** Several payments with one reference. */
const choose = (payments, institution, reference) => h('div.payment',
  answer(t('payment.several', { count: payments.length }), t('payment.several.more', { reference })),
  h('section', h('table', h('tbody', payments.map(one => h('tr',
    h('td', h('a', { href: `#/payment/${one.payment}` }, minute(one.at))), h('td', h('code', one.payment)),
    h('td.number', money(one.amount), refunded(one))))))),
  command(`gongji query payments ${institution} ${reference}${addr()}`));

/** The payments to an institution: all of them, or those with a reference, a bill or an amount. */
async function paidTo(institution, text, actionsOf) {
  const amount = amountOf(text), filter = `&institution=${institution}${amount && `&amount=${amount}`}`;
  const path = text && `/v1/institutions/${institution}/payments/${encodeURIComponent(text)}`;
  const { header, payments, is_revised: isRevised } = text && await find(path) || { payments: [] };
  if (isRevised && payments.every(({ bill }) => bill === text)) return showBill(institution, text, actionsOf);
  if (new Set(payments.map(one => one.revised ? one.bill : one)).size > 1) return choose(payments, institution, text);
  if (payments.length) return show({ header, payment: payments[0] }, actionsOf);
  const found = text && !amount ? { latest: [] } : await latest(filter);
  if (found.latest.length) return results(found, { institution: await institutionName(institution) }, filter);
  return lookup('payment', `${institution} ${text}`.trim(), t(text ? 'seek.institution' : 'lookup.again', { institution }));
}

export async function paymentPage([id, text = '', state], _frame, actionsOf) {
  if (id === 'day' || !id && !seesMonths()) return dailyPage([text, state]);
  if (!id) return lookup('payment');
  if (isInstitution(id)) return paidTo(id, text, actionsOf);
  const found = /^\d+-\d+$/.test(id) && await findBy(id);
  if (found) return found.payment ? show(found, actionsOf) : showHold(found);
  return seek(id === 'any' ? text : id);
}
