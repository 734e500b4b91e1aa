// A daughter's phone, the counter of a hospital, and Jiangsu's desk. Each button acts as that party does, also if that makes no
// sense: the ledger, the book or the desk says why it refuses. All figures are read from them afterwards.
// In the browser, these paths end at the root, where the console's files are served too.
import { h, mark, put } from '../../../../../client/web/dom.js';
import { amountOf, plain } from '../../../../../client/web/typed.js';
import { bookTable, heading, monthTable } from './records.js';
import { move, rest, showMoney, showNodes, stage } from './stage.js';
import { money, reader, t } from './words.js';

/** @typedef {'hers' | 'till' | 'desk'} Place */
/** @typedef {{ daughter: string, father: string, card: string }} Family */
/** @typedef {{ key: string, values: import('./words.js').Values }} Said The headline. */
/** @typedef {{ msgid: string, setl_id: string, fee: string }} Sent A message with which the hospital has settled. */

/** The pause between two looks at the nodes, and between two at the records, in milliseconds. */
const LOOK_MS = 400;
/** The steps of the story. Each is the name of a button, with its place. @type {Record<string, Place>} */
const STEPS = { bind: 'hers', give: 'hers', charge: 'till', stop: 'till', submit: 'desk', approve: 'desk' };
/** Headlines which say that nothing was done. */
const WRONG = ['refused', 'declined', 'noAmount', 'notDone', 'late', 'unknown', 'silent', 'wait', 'ownItem', 'tooMuch'];

/** A story that has not begun. `shown` is the place that a narrow screen shows. */
const fresh = () => ({
  family: /** @type {Family} */ ({}),
  said: /** @type {Said} */ ({ key: 'start', values: {} }),
  form: /** @type {Record<string, string>} */ ({ amount: '2000.00', fee: '1300.00', transfer: '' }),
  sent: /** @type {Sent | null} */ (null),
  shown: /** @type {Place} */ ('hers'), hasSurvived: false, hasCleared: false,
});
const now = fresh();
let isBusy = false;
/** The addresses of the console and of the two clerks' desks, and the donor of the terminal. @type {Record<string, string>} */
let site = {};
/** @type {import('./records.js').Records} */
let seen = {
  book: { free: '0.00', frozen: '0.00', spent: '0.00', entries: [] },
  family: { relation: null, unused: '0.00', payments: [] },
  desk: { month: '', amount: '0.00', outstanding: '0.00', waiting: null },
  month: { month: '', owed: '0.00' },
};
/** The daughter whose account `seen` has. Empty until the first read. */
let seenDonor = '';
/** @type {import('./records.js').Movement[]} */
let movements = [];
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
 * Sends a transaction of her app. If it is not done, the headline says why.
 * @param {Record<string, unknown>} call
 * @returns {Promise<boolean>} True if it was done.
 */
async function send(call) {
  const { done, refused, declined, malformed } = await ask('send', { caller: { person: now.family.daughter }, ...call });
  if (refused) say('refused', { why: refused });
  // Amounts are all that the visitor writes.
  else if (!done) say(declined ? 'declined' : malformed ? 'noAmount' : 'unknown');
  return !!done;
}

/** She binds her father. */
async function bind() {
  const { daughter: donor, father: beneficiary } = now.family;
  if (await send({ propose_relation: { donor, beneficiary, kinship: 'KINSHIP_PARENT' } })) say('isBound');
}

/** She applies for his quota, or for more of it. */
async function give() {
  const amount = typed('amount'), { relation } = seen.family;
  if (amount && await send({ set_quota: { relation, amount } })) say('given', { amount: money(amount) });
}

/** She ends the relation. */
async function end() {
  if (await send({ release_relation: { relation: seen.family.relation } })) say('ended');
}

/**
 * The hospital settles a fee through the gateway. The headline says who has paid.
 * @param {string} fee
 * @param {string} [msgid] The id of a message that is sent again.
 * @returns {Promise<{ aid: string, seconds: string } | undefined>} Nothing unless her money has paid.
 */
async function settle(fee, msgid) {
  const hadQuota = seen.family.unused !== '0.00';
  const { bill, malformed, waited_ms: waited } = await ask('settle', { card: now.family.card, fee, msgid });
  if (!bill) return void say(malformed ? 'noAmount' : 'notDone');
  const aid = money(bill.aid), cash = money(bill.cash);
  if (aid === '0.00') return void say(hadQuota ? 'late' : 'inCash', { cash });
  now.sent = { msgid: bill.msgid, setl_id: bill.setl_id, fee };
  say(cash === '0.00' ? 'paid' : 'partly', { amount: aid, cash });
  return { aid, seconds: (waited / 1000).toFixed(1) };
}

/** A new bill. */
async function charge() {
  const fee = typed('fee');
  if (fee) await settle(fee);
}

/** True unless the payment of the hospital's last message was cancelled. */
const mayRepeat = () => seen.family.payments.some(payment => payment.bill === now.sent?.setl_id && payment.refunded === '0.00');

/** That message once more. */
async function same() {
  if (now.sent && await settle(now.sent.fee, now.sent.msgid)) say('twice');
}

/** The leader is killed, and he pays once more. */
async function stop() {
  const fee = typed('fee');
  if (!fee) return;
  say('stopping');
  draw();
  const { leader } = await ask('stop', {});
  if (!leader) return say('wait');
  say('stopped', { leader });
  draw();
  const paid = await settle(fee);
  if (!paid) return;
  now.hasSurvived = true;
  say(seen.desk.outstanding === '0.00' ? 'finished' : 'survived', { leader, amount: paid.aid, seconds: paid.seconds });
}

/** The hospital cancels a settlement. @param {any} paid */
async function cancel(paid) {
  const { done } = await ask('cancel', { card: now.family.card, setl_id: paid.bill });
  say(done ? 'back' : 'notDone');
}

/** Says why the desk has not done something. @param {any} answer */
function sayRefusal({ error }) {
  if (error?.reason === 'OWN_ITEM') say('ownItem');
  else if (error?.reason_text) say('refused', { why: error.reason_text });
  else say('notDone');
}

/** The first clerk enters the payment of the closed month. */
async function submit() {
  const amount = typed('transfer');
  if (!amount) return;
  const item = await ask('submit', { amount });
  if (item.state === 'waiting') say('submitted', { amount: money(amount), month: seen.desk.month });
  // The ledger would refuse it.
  else if (item.state === 'draft') say('tooMuch', { amount: money(seen.desk.outstanding) });
  else sayRefusal(item);
}

/** A clerk approves that payment. @param {'maker' | 'approver'} clerk */
async function approve(clerk) {
  const { waiting, month } = seen.desk;
  if (!waiting) return;
  const item = await ask('approve', { item: waiting.item, clerk });
  if (item.state !== 'done') return sayRefusal(item);
  now.hasCleared = true;
  say('cleared', { amount: money(waiting.amount), month });
}

/** The step that the story needs next. Empty at its end. */
function next() {
  const { relation, unused, payments } = seen.family;
  if (now.hasSurvived) return now.hasCleared || seen.desk.outstanding === '0.00' ? '' : seen.desk.waiting ? 'approve' : 'submit';
  if (!relation) return 'bind';
  if (unused === '0.00') return 'give';
  return payments.length ? 'stop' : 'charge';
}

/** The last read of the records. Each one waits for the one before it, so that no figure goes back. */
let reading = Promise.resolve();

/** Reads the records, and draws what has changed. */
function read() {
  reading = reading.catch(() => {}).then(async () => {
    const { daughter, father } = now.family, before = seen;
    /** @type {import('./records.js').Records} */
    const after = await ask(`records/${daughter}/${father}`);
    const hasChanged = (/** @type {keyof typeof after} */ part) => JSON.stringify(after[part]) !== JSON.stringify(before[part]);
    if (hasChanged('month')) movements = await ask('movements');
    if (seenDonor === daughter) move(before.book, after.book);
    if (!now.form.transfer || seenDonor && after.desk.outstanding !== before.desk.outstanding) now.form.transfer = after.desk.outstanding;
    seen = after;
    seenDonor = daughter;
    // Buttons and fields stay as they are while only the book catches up.
    if (hasChanged('family') || hasChanged('desk')) draw();
    else if (hasChanged('book') || hasChanged('month')) drawRecords();
  });
  return reading;
}

/**
 * Does what a button says, then reads the records again.
 * @param {() => unknown} what
 */
async function act(what) {
  if (isBusy) return;
  isBusy = true;
  const step = next();
  rest();
  draw();
  try {
    await what();
    await read();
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

/** A field for an amount, with its name. @param {string} key Its text, and its place in the form. */
function field(key) {
  const keep = (/** @type {any} */ event) => { now.form[key] = event.target.value.trim(); };
  return h('label', h('span', t(key)), h('input', { 'data-key': key, value: now.form[key], inputmode: 'decimal', oninput: keep }));
}

/** Fields with their button. Enter presses it. @param {...*} inside */
const fields = (...inside) => h('form', { onsubmit: (/** @type {Event} */ event) => event.preventDefault() }, inside);

/**
 * One of the three places.
 * @param {Place} place
 * @param {...*} inside
 */
const device = (place, ...inside) => h(`section.device.${place}`, { 'aria-label': t(place), 'data-shown': now.shown === place },
  heading(place, { month: seen.desk.month }), inside);

/** The daughter's phone. */
const daughter = () => device('hers', h('p.fact', h('span', t('beneficiary')), h('b', t('father'))), seen.family.relation
  ? [fields(field('amount'), button('give', give, '', t(seen.family.unused === '0.00' ? 'give' : 'raise'))), button('end', end, '.quiet')]
  : [h('p.promise', t('promise')), button('bind', bind)]);

/** The counter of the hospital. */
const counter = () => device('till', h('p.muted', t('half')), fields(field('fee'), button('charge', charge)),
  seen.family.payments.length > 0 && h('p.trials', mayRepeat() && button('same', same, '.trial'), button('stop', stop, '.trial.stop')));

/**
 * A link into the console or the desk, in the same language. The story stays open.
 * @param {string} text
 * @param {string} address
 * @param {string} [origin]
 */
const link = (text, address, origin = site.console) => h('a', { href: `${origin}/?lang=${reader.lang}#/${address}`, target: '_blank' }, text);

/** Jiangsu's desk, with the line of the closed month. */
function desk() {
  const { amount, outstanding, waiting } = seen.desk;
  const work = waiting
    ? h('p.trials', button('own', () => approve('maker'), '.trial'), button('approve', () => approve('approver'), '.trial'))
    : outstanding === '0.00' ? h('p.promise', t('settled')) : fields(field('transfer'), button('submit', submit));
  return device('desk', h('p.fact', h('span', t('owed')), h('b', t('line', { amount: money(amount), rest: money(outstanding) }))), work,
    h('p.links', link(t('asMaker'), 'month', site.maker), link(t('asApprover'), 'inbox', site.approver)));
}

/** @param {any} paid */
function payment(paid) {
  const parts = [...paid.legs.map((/** @type {any} */ leg) => t('aid', { amount: money(leg.amount) })),
    paid.cash !== '0.00' && t('cash', { amount: money(paid.cash) })];
  // The gateway knows a payment by its bill.
  const undo = paid.bill && button(`cancel-${paid.payment}`, () => cancel(paid), '.quiet', t('cancel'));
  return h('li', h('p.fact', h('b', parts.filter(Boolean).join(' + ')), paid.refunded === '0.00' ? undo : h('span', t('refunded'))),
    h('p.links', link(t('payment'), `payment/${paid.payment}`),
      h('a', { href: `receipt/${paid.payment.replace('-', '/')}`, download: true }, t('receipt')), link(t('proof'), `proof/${paid.payment}`)));
}

const bar = h('header.bar'), first = h('h1'), more = h('p'), steps = h('ol.steps'), places = h('nav.places');
const headline = h('div.headline', { role: 'status' }, first, more), devices = h('div.devices'), foot = h('footer');
/** The record below each place. @type {Record<Place, HTMLElement>} */
const records = { hers: h('section.record.book'), till: h('section.record.payments'), desk: h('section.record.month') };
const main = h('main', h('div.lead', headline, steps), stage, places, devices, h('div.below', Object.values(records)));

/** Draws what the book and the open month say. */
function drawRecords() {
  showMoney(seen.book, !!seen.family.relation);
  records.hers.replaceChildren(...bookTable(seen.book.entries, { [now.family.daughter]: 'hers', [site.terminal_donor]: 'terminal' }));
  records.desk.replaceChildren(...monthTable(seen.month, movements, id => link(id, `payment/${id}`)));
}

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
  foot.replaceChildren(h('p.muted', t('invented')), h('p.links', link(t('console'), 'nation'), button('again', begin, '.quiet')));

  const { key, values } = now.said, names = Object.keys(STEPS), at = next() ? names.indexOf(next()) : names.length;
  put(first, t(key, values));
  put(more, isBusy && !seenDonor ? t('loading') : t(`${key}.more`, values));
  mark(headline, 'data-said', key);
  mark(headline, 'data-wrong', WRONG.includes(key));
  mark(steps, 'aria-label', t('steps'));
  steps.replaceChildren(...names.map((name, step) =>
    h('li', { 'data-done': step < at, 'aria-current': step === at && 'step' }, t(`step.${name}`))));
  drawRecords();
  showNodes(nodes);

  places.replaceChildren(.../** @type {Place[]} */ (Object.keys(records)).map(place => h('button',
    { 'data-key': place, 'aria-pressed': String(now.shown === place), onclick: () => { now.shown = place; draw(); } }, t(place))));
  devices.replaceChildren(daughter(), counter(), desk());
  const { payments } = seen.family;
  records.till.replaceChildren(heading('his'), payments.length ? h('ul.paid', payments.map(payment)) : h('p.muted', t('noPhone')));
  Object.entries(records).forEach(([place, record]) => mark(record, 'data-shown', now.shown === place));
  mark(main, 'data-busy', isBusy);
  mark(main, 'data-loaded', seenDonor !== '');
  /** @param {string} wanted @returns {HTMLElement | null} */
  const find = wanted => document.querySelector(`[data-key="${wanted}"]`);
  if (focused) ((!hasAdvanced && find(focused)) || find(next()))?.focus({ preventScroll: true });
  // The family outlasts a reload.
  sessionStorage.setItem('story', JSON.stringify({ now, reader }));
}

/** Repeats a look for as long as the page is open. @param {() => Promise<unknown>} look */
async function watch(look) {
  if (!document.hidden && now.family.father) await look().catch(() => {});
  setTimeout(() => watch(look), LOOK_MS);
}

/** Asks each node on its own, so this goes on during an election. */
async function lookAtNodes() {
  nodes = await ask(`nodes/${now.family.father}`).catch(() => nodes.map(node => ({ ...node, state: 'down', unused: null })));
  showNodes(nodes);
}

const kept = JSON.parse(sessionStorage.getItem('story') || '{}');
Object.assign(reader, { lang: navigator.language.startsWith('zh') ? 'zh' : 'en' }, kept.reader);
Object.assign(now, kept.now);
document.body.replaceChildren(bar, main, foot);
act(async () => {
  site = await ask('site');
  if (!now.family.father) await begin();
}).then(() => [lookAtNodes, read].forEach(watch));
