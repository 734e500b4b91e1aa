// A daughter's phone, her father's card and the counter of a hospital. Each button sends a transaction, also one that makes
// no sense: the ledger says why it refuses. Balances and payments are read from the ledger afterwards.
// In the browser, these paths end at the root, where the console's files are served too.
import { h, mark, put } from '../../../../console/dom.js';
import { amountOf, plain } from '../../../../console/typed.js';
import { move, rest, showMoney, showNodes, stage } from './stage.js';
import { fen, money, reader, t, yuan } from './words.js';

/** @typedef {'hers' | 'his' | 'till'} Place */
/** @typedef {{ daughter: string, father: string, hospital: string, month: string, console: string }} Family */
/** @typedef {{ key: string, values: import('./words.js').Values }} Said The headline. */

/** The insurance fund's part of each fee, and the father's share while the leader dies. */
const FUND = '1850.00', LATER = '50.00';
/** The pause between two looks at the nodes, in milliseconds. */
const LOOK_MS = 400;
/** The steps of the story. Each is the name of a button, with its place. @type {Record<string, Place>} */
const STEPS = { bind: 'hers', give: 'hers', charge: 'till', same: 'till', stop: 'till' };
/** Headlines which say that nothing was done. */
const WRONG = ['refused', 'noAmount', 'unknown', 'silent', 'wait'];

/** A story that has not begun. `shown` is the place that a narrow screen shows. */
const fresh = () => ({
  family: /** @type {Family} */ ({}),
  seen: /** @type {import('./stage.js').Seen} */ ({ available: '0.00', unused: '0.00', spent: '0.00', relation: null, payments: [] }),
  said: /** @type {Said} */ ({ key: 'start', values: {} }),
  form: /** @type {Record<string, string>} */ ({ amount: '2000.00', share: '650.00', credential: 'father' }),
  shown: /** @type {Place} */ ('hers'), isRepeated: false, hasSurvived: false,
});
const now = fresh();
let isBusy = false;
/** @type {import('./stage.js').Copy[]} */
let nodes = [];

/**
 * Sets the headline.
 * @param {string} key
 * @param {import('./words.js').Values} [values]
 */
function say(key, values = {}) {
  now.said = { key, values };
}

/**
 * Reads the amount in a field. If there is none, says so, and returns an empty text.
 * @param {string} key
 * @returns {string}
 */
function typed(key) {
  const amount = amountOf(plain(now.form[key]));
  if (amount) now.form[key] = amount;
  else say('noAmount');
  return amount;
}

/**
 * Asks the demo.
 * @param {string} path
 * @param {unknown} [body]
 * @returns {Promise<any>}
 */
async function ask(path, body) {
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const reply = await fetch(path, body === undefined ? {} : post);
  return reply.json();
}

/**
 * Sends a transaction. If it is not done, the headline says why.
 * @param {'hers' | 'till'} place
 * @param {Record<string, unknown>} verb
 * @returns {Promise<any>} The answer. It has `events` if the transaction was done.
 */
async function send(place, verb) {
  const caller = place === 'hers' ? { person: now.family.daughter } : { institution: now.family.hospital };
  const answer = await ask('send', { caller, ...verb }), { refused } = answer;
  if (refused) say('refused', { why: { zh: refused.zh, en: refused.en }, hint: { zh: refused.hint_zh, en: refused.hint_en } });
  // Amounts are all that the visitor writes.
  else if (!answer.events) say(answer.malformed ? 'noAmount' : 'unknown');
  return answer;
}

/** She binds her father. */
async function bind() {
  const { daughter: donor, father: beneficiary } = now.family;
  if ((await send('hers', { propose_relation: { donor, beneficiary, kinship: 'KINSHIP_PARENT' } })).events) say('isBound');
}

/** She sets his quota, or adds to it. */
async function give() {
  const amount = typed('amount'), { relation } = now.seen;
  if (amount && (await send('hers', { set_quota: { relation, amount } })).events) say('given', { amount: money(amount) });
}

/** She ends the relation. */
async function end() {
  if ((await send('hers', { release_relation: { relation: now.seen.relation } })).events) say('ended');
}

/** The whole fee of a visit with this personal share. @param {string} share */
const fee = share => yuan(fen(share) + fen(FUND));

/**
 * The hospital charges him. The headline says who has paid.
 * @param {string} amount
 * @param {string} card Its holder: `father` or `daughter`.
 * @param {string} [bill] By default, the one after those that the ledger has. The beginning of an id is a time, which two
 *   families may share.
 * @returns {Promise<any>} The answer.
 */
async function settle(amount, card, bill = `B${now.family.father.slice(-12)}-${now.seen.payments.length + 1}`) {
  const { father: beneficiary, daughter, hospital: institution } = now.family;
  const credential = { kind: 'CREDENTIAL_KIND_SOCIAL_SECURITY_CARD', holder: card === 'father' ? beneficiary : daughter };
  const answer = await send('till', { settle: { beneficiary, institution, amount, credential, bill, total: fee(amount), fund: FUND } });
  const settled = answer.events?.find((/** @type {any} */ event) => event.settled)?.settled;
  if (settled) {
    const [leg] = settled.legs, cash = money(settled.cash);
    say(!leg ? 'inCash' : cash === '0.00' ? 'paid' : 'partly', { amount: leg ? money(leg.amount) : '', cash });
  }
  return answer;
}

/** A new bill. */
async function charge() {
  const amount = typed('share');
  if (amount) await settle(amount, now.form.credential);
}

/** The newest payment that stands. A bill whose payment was refunded may be paid anew. */
const standing = () => now.seen.payments.find(payment => payment.refunded === '0.00');

/** The bill of that payment once more. */
async function same() {
  const { amount, bill } = standing(), { refused } = await settle(amount, 'father', bill);
  if (refused?.name !== 'REASON_BILL_PAID') return;
  now.isRepeated = true;
  say('twice');
}

/** The leader is killed, and he pays once more. */
async function stop() {
  say('stopping', { amount: LATER });
  draw();
  const { leader } = await ask('stop', {});
  if (!leader) return say('wait');
  say('stopped', { leader });
  draw();
  const { events, waited_ms: waited } = await settle(LATER, 'father');
  if (!events) return;
  now.hasSurvived = true;
  say('survived', { leader, amount: LATER, seconds: (waited / 1000).toFixed(1) });
}

/** The hospital gives a payment back. @param {any} paid */
async function refund(paid) {
  if ((await send('till', { refund: { payment: paid.payment } })).events) say('back', { amount: money(paid.amount) });
}

/** The step that the story needs next. Empty at its end. */
function next() {
  const { relation, unused, spent } = now.seen;
  if (now.hasSurvived) return '';
  if (!relation) return 'bind';
  if (unused === '0.00' && spent === '0.00') return 'give';
  if (spent === '0.00') return 'charge';
  return now.isRepeated ? 'stop' : 'same';
}

/**
 * Does what a button says, then reads the ledger again.
 * @param {() => unknown} what
 */
async function act(what) {
  if (isBusy) return;
  isBusy = true;
  const step = next(), { family, seen } = now;
  rest();
  draw();
  try {
    await what();
    now.seen = await ask(`people/${now.family.daughter}/${now.family.father}`);
    if (now.family === family) move(seen, now.seen);
  } catch {
    say('silent');
  }
  isBusy = false;
  const hasAdvanced = next() !== step && next() !== '';
  if (hasAdvanced) now.shown = STEPS[next()];
  draw(hasAdvanced);
}

/** Makes a new family. */
async function begin() {
  Object.assign(now, fresh(), { family: await ask('family', {}) });
}

/**
 * A button. The one that the story needs next stands out.
 * @param {string} key
 * @param {() => unknown} what
 * @param {string} [kind]
 * @param {string} [text]
 */
const button = (key, what, kind = '', text = t(key)) => h(`button${kind}${next() === key ? '.main' : ''}`,
  { type: kind ? 'button' : 'submit', 'data-key': key, 'aria-disabled': String(isBusy), onclick: () => act(what) }, text);

/** The fee and the fund's part of it. */
const visit = () => t('fee', { total: money(fee(amountOf(plain(now.form.share)) || '0.00')), fund: money(FUND) });

/**
 * A field with its name.
 * @param {string} key Its text, and its place in the form.
 * @param {string[]} [cards] The choices. Without them, an amount is written.
 */
function field(key, cards) {
  const keep = (/** @type {any} */ event) => {
    now.form[key] = event.target.value.trim();
    put(document.querySelector('.fee'), visit());
  };
  const input = cards
    ? h('select', { 'data-key': key, onchange: keep },
      cards.map(card => h('option', { value: card, selected: now.form[key] === card }, t(`card.${card}`))))
    : h('input', { 'data-key': key, value: now.form[key], inputmode: 'decimal', oninput: keep });
  return h('label', h('span', t(key)), input);
}

/** Fields with their button. Enter presses it. @param {...*} inside */
const fields = (...inside) => h('form', { onsubmit: (/** @type {Event} */ event) => event.preventDefault() }, inside);

/**
 * One of the three places.
 * @param {Place} place
 * @param {...*} inside
 */
const device = (place, ...inside) => h(`section.device.${place}`, { 'aria-label': t(place), 'data-shown': now.shown === place },
  h('header', h('h2', t(place)), h('span.muted', t(`${place}.more`))), inside);

/** The daughter's phone. */
const daughter = () => device('hers', h('p.fact', h('span', t('beneficiary')), h('b', t('father'))), now.seen.relation
  ? [fields(field('amount'), button('give', give, '', t(now.seen.unused === '0.00' ? 'give' : 'raise'))),
    h('p.muted', t('final')), button('end', end, '.quiet')]
  : [h('p.promise', t('promise')), button('bind', bind)]);

/**
 * A link into the console, in the same language. The story stays open.
 * @param {string} name
 * @param {string} address
 */
const link = (name, address) => h('a', { href: `${now.family.console}?lang=${reader.lang}#/${address}`, target: '_blank' }, t(name));

/** @param {any} paid */
function payment(paid) {
  const parts = [...paid.legs.map((/** @type {any} */ leg) => t('aid', { amount: money(leg.amount) })),
    paid.cash !== '0.00' && t('cash', { amount: money(paid.cash) })];
  return h('li', h('p.fact', h('b', parts.filter(Boolean).join(' + ')),
    paid.refunded === '0.00' ? button(`refund-${paid.payment}`, () => refund(paid), '.quiet', t('refund')) : h('span', t('refunded'))),
  h('p.links', link('payment', `payment/${paid.payment}`),
    h('a', { href: `receipt/${paid.payment.replace('-', '/')}`, download: true }, t('receipt')),
    link('proof', `proof/${paid.payment}`), link('owes', `months/${now.family.month}/32/41`)));
}

/** The father has a card, and later his payments. */
const father = () => device('his', now.seen.payments.length
  ? h('ul.paid', now.seen.payments.map(payment))
  : [h('div.card', h('b', t('card')), h('i'), h('span', t('father'))), h('p.muted', t('noPhone'))]);

/** The counter of the hospital. */
const counter = () => device('till', h('p.fee.muted', visit()),
  fields(field('share'), field('credential', ['father', 'daughter']), button('charge', charge)),
  standing() && h('p.trials', button('same', same, '.trial'), button('stop', stop, '.trial.stop')));

const bar = h('header.bar'), first = h('h1'), more = h('p'), steps = h('ol.steps'), places = h('nav.places');
const headline = h('div.headline', { role: 'status' }, first, more), devices = h('div.devices'), foot = h('footer');
const main = h('main', h('div.lead', headline, steps), stage, places, devices);

/**
 * Draws the page. The focus stays where it was, or goes on to the next button.
 * @param {boolean} [hasAdvanced] True if the story has just come to another step.
 */
function draw(hasAdvanced = false) {
  document.documentElement.lang = reader.lang === 'zh' ? 'zh-CN' : 'en';
  document.title = `${t('title')} – ${t('demo')}`;
  const focused = /** @type {HTMLElement | null} */ (document.activeElement)?.dataset.key;
  const translate = () => { reader.lang = reader.lang === 'zh' ? 'en' : 'zh'; draw(); };
  bar.replaceChildren(h('b', t('title')), h('span.demo', t('demo')), h('button.quiet', { 'data-key': 'other', onclick: translate }, t('other')));
  foot.replaceChildren(h('p.muted', t('invented')), h('p.links', link('console', 'nation'), button('again', begin, '.quiet')));

  const { key, values } = now.said, names = Object.keys(STEPS), at = next() ? names.indexOf(next()) : names.length;
  put(first, t(key, values));
  put(more, t(`${key}.more`, values));
  mark(headline, 'data-said', key);
  mark(headline, 'data-wrong', WRONG.includes(key));
  mark(steps, 'aria-label', t('steps'));
  steps.replaceChildren(...names.map((name, step) =>
    h('li', { 'data-done': step < at, 'aria-current': step === at && 'step' }, t(`step.${name}`))));
  showMoney(now.seen);
  showNodes(nodes);

  places.replaceChildren(.../** @type {Place[]} */ (['hers', 'his', 'till']).map(place => h('button',
    { 'data-key': place, 'aria-pressed': String(now.shown === place), onclick: () => { now.shown = place; draw(); } }, t(place))));
  devices.replaceChildren(daughter(), father(), counter());
  mark(main, 'data-busy', isBusy);
  /** @param {string} wanted @returns {HTMLElement | null} */
  const find = wanted => document.querySelector(`[data-key="${wanted}"]`);
  if (focused) ((!hasAdvanced && find(focused)) || find(next()))?.focus({ preventScroll: true });
  // The family outlasts a reload.
  sessionStorage.setItem('story', JSON.stringify({ now, reader }));
}

/** Looks at the nodes for as long as the page is open. */
async function watch() {
  if (!document.hidden && now.family.father) {
    nodes = await ask(`nodes/${now.family.father}`).catch(() => nodes.map(node => ({ ...node, state: 'down', unused: null })));
    showNodes(nodes);
  }
  setTimeout(watch, LOOK_MS);
}

const kept = JSON.parse(sessionStorage.getItem('story') || '{}');
Object.assign(reader, { lang: navigator.language.startsWith('zh') ? 'zh' : 'en' }, kept.reader);
Object.assign(now, kept.now);
document.body.replaceChildren(bar, main, foot);
act(now.family.father ? () => {} : begin).then(watch);
