// Two phones and the counter of a hospital. Each button sends a transaction, also one that makes no sense: the ledger
// says why it refuses. What is shown afterwards was read from the ledger.
// In the browser, these paths end at the root, where the console's files are served too.
import { h } from '../../../../console/dom.js';
import { amountOf, plain } from '../../../../console/typed.js';
import { words } from './words.js';

/** @typedef {'hers' | 'his' | 'till'} Place */
/**
 * @typedef {object} Family The people of this page, as the demo has made them.
 * @property {string} daughter
 * @property {string} father
 * @property {string} hospital
 * @property {string} month
 * @property {string} console
 */
/**
 * @typedef {object} Seen What the ledger knows of the two.
 * @property {*} daughter
 * @property {*} father
 * @property {string} usable
 * @property {*} relation
 */
/** @typedef {{ text: string, wrong: boolean }} Said */

const FUND = '650.00', LATER = '50.00';

/**
 * `offered` is the amount of her last proposal.
 * @type {{ lang: string, family: Family, seen: Seen, code: string, offered: string, busy: boolean, bill: number, paid: any[] }}
 */
const now = {
  lang: navigator.language.startsWith('zh') ? 'zh' : 'en',
  family: { daughter: '', father: '', hospital: '', month: '', console: '' },
  seen: { daughter: {}, father: {}, usable: '0.00', relation: null },
  code: '', offered: '', busy: false, bill: 1, paid: [],
};
/** The last words at each place. @type {Record<string, Said>} */
const said = {};
/** What the visitor has written into the fields. @type {Record<string, string>} */
const form = { kinship: 'PARENT', amount: '2000.00', more: '500.00', source: 'quota', share: '650.00', code: '' };

/**
 * Returns a text in the chosen language.
 * @param {string} key
 * @param {Record<string, string>} [values]
 * @returns {string}
 */
const t = (key, values = {}) =>
  (words[now.lang][key] || key).replace(/\{(\w+)\}/g, (/** @type {string} */ _, /** @type {string} */ name) => values[name]);

/**
 * Writes an amount as people do: 1,300.00.
 * @param {string} amount
 * @returns {string}
 */
const money = amount => amount.replace(/\B(?=(\d{3})+\.)/g, ',');

/** @param {string} amount */
const fen = amount => BigInt(amount.replace('.', ''));

/**
 * Adds amounts.
 * @param {string[]} amounts
 * @returns {string}
 */
const added = amounts => String(amounts.reduce((all, one) => all + fen(one), 0n)).padStart(3, '0').replace(/..$/, '.$&');

/**
 * Reads the amount in a field. If there is none, says so at this place, and returns an empty text.
 * @param {Place} place
 * @param {string} key
 * @returns {string}
 */
function typed(place, key) {
  const amount = amountOf(plain(form[key]));
  if (!amount) said[place] = { text: t('noAmount'), wrong: true };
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
 * Sends a transaction, and shows at its place what became of it.
 * @param {Place} place
 * @param {Record<string, string>} caller
 * @param {Record<string, unknown>} verb
 * @returns {Promise<any>} The answer, if it was done.
 */
async function send(place, caller, verb) {
  const answer = await ask('send', { caller, ...verb });
  const { refused, malformed, unknown } = answer, zh = now.lang === 'zh';
  if (refused && refused.name === 'REASON_WALLET_INACTIVE') {
    // The ledger does not say whose.
    said[place] = { text: t(place === 'hers' && !now.seen.daughter.wallet_active ? 'herWallet' : 'hisWallet'), wrong: true };
  } else if (refused) {
    const [why, next] = zh ? [refused.zh, refused.hint_zh] : [refused.en, refused.hint_en];
    said[place] = { text: `${why}${zh ? '。' : '. '}${next}`, wrong: true };
  } else if (malformed) said[place] = { text: malformed, wrong: true };
  else said[place] = { text: unknown ? t('unknown') : t('done'), wrong: !!unknown };
  return refused || malformed || unknown ? null : answer;
}

const hers = () => ({ person: now.family.daughter });
const his = () => ({ person: now.family.father });
const till = () => ({ institution: now.family.hospital });

/** She asks her father. */
async function give() {
  const direct = form.source === 'direct' ? { direct: {} } : {};
  const { daughter: donor, father: beneficiary } = now.family, { available } = now.seen.daughter.account;
  if (form.source === 'quota') {
    // The ledger hears of the amount only after he has accepted.
    now.offered = typed('hers', 'amount');
    if (!now.offered) return;
    if (fen(now.offered) > fen(available)) {
      said.hers = { text: t('tooMuch', { amount: money(available) }), wrong: true };
      return;
    }
  }
  await send('hers', hers(), { propose_relation: { donor, beneficiary, kinship: `KINSHIP_${form.kinship}`, ...direct } });
}

/** He accepts, and her phone sets the quota that she has chosen. */
async function accept() {
  const { relation, direct } = now.seen.relation;
  const accepted = await send('his', his(), { accept_relation: { relation } });
  if (accepted && !direct) await send('hers', hers(), { set_quota: { relation, amount: now.offered } });
}

/** She adds to the quota. */
async function raise() {
  const amount = typed('hers', 'more');
  if (amount) await send('hers', hers(), { set_quota: { relation: now.seen.relation.relation, amount } });
}

/**
 * The hospital charges him.
 * @param {string} amount
 * @param {boolean} isSame True for the bill that was paid last.
 */
async function charge(amount, isSame) {
  const code = now.code || form.code;
  if (!amount) return;
  if (!code) {
    said.till = { text: t('scan'), wrong: true };
    return;
  }
  if (!isSame) now.bill += 1;
  const { father: beneficiary, hospital: institution } = now.family;
  const credential = { kind: 'CREDENTIAL_KIND_ELECTRONIC_CODE', holder: code === 'father' ? beneficiary : now.family.daughter };
  // The beginning of an id is a time, which two families may share.
  const bill = `${beneficiary.slice(-12)}-${now.bill}`;
  const facts = { total: added([amount, FUND]), fund: FUND };
  const answer = await send('till', till(), { settle: { beneficiary, institution, amount, credential, bill, ...facts } });
  const settled = answer && answer.events.map((/** @type {any} */ event) => event.settled).find(Boolean);
  if (settled) {
    now.paid.unshift({ ...settled, amount, waited: answer.waited_ms });
    said.till = { text: t('paid', { amount: money(amount) }), wrong: false };
    said.his = { text: t('hisPaid', { amount: money(amount) }), wrong: false };
    const aid = settled.legs.map((/** @type {any} */ leg) => leg.amount);
    if (aid.length > 0) said.hers = { text: t('herPaid', { amount: money(added(aid)) }), wrong: false };
  }
}

/** The leader is killed, and he pays once more. */
async function stop() {
  now.code = now.code || 'father';
  said.till = { text: t('stopping'), wrong: false };
  draw();
  const { leader } = await ask('stop', {});
  if (!leader) {
    said.till = { text: t('down'), wrong: true };
    return;
  }
  const before = now.paid.length;
  await charge(LATER, false);
  if (now.paid.length > before) {
    now.paid[0].survived = true;
    const seconds = (now.paid[0].waited / 1000).toFixed(1);
    said.till = { text: t('survived', { leader: leader[now.lang], seconds }), wrong: false };
  }
}

/**
 * Does what a button says, then reads the ledger again.
 * @param {() => unknown} what
 */
async function act(what) {
  if (now.busy) return;
  now.busy = true;
  for (const place of Object.keys(said)) delete said[place];
  draw();
  try {
    await what();
    now.seen = await ask(`people/${now.family.daughter}/${now.family.father}`);
  } catch {
    said.till = { text: t('silent'), wrong: true };
  }
  now.busy = false;
  draw();
}

/**
 * The button that the story needs next.
 * @returns {[Place, string]} Its place and its name.
 */
function next() {
  const { daughter: she, father: he, relation } = now.seen;
  if (!she.wallet_active) return ['hers', 'open'];
  if (!he.wallet_active) return ['his', 'open'];
  if (relation?.state === 'RELATION_STATE_PROPOSED') return ['his', 'accept'];
  if (relation?.state !== 'RELATION_STATE_ACTIVE') return ['hers', 'send'];
  if (now.paid.length > 0) return ['till', 'stop'];
  return now.code ? ['till', 'charge'] : ['his', 'show'];
}

/**
 * A button. The one that the story needs next stands out.
 * @param {Place} place
 * @param {string} name Its text.
 * @param {() => unknown} what
 * @param {string} [kind]
 */
function button(place, name, what, kind = '') {
  const key = `${place}-${name}`, look = kind || (next().join('-') === key ? '.main' : '');
  const type = kind ? 'button' : 'submit';
  return h(`button${look}`, { type, 'data-key': key, 'aria-disabled': String(now.busy), onclick: () => act(what) }, t(name));
}

/** The whole fee: what the fund pays, and the personal share. */
const fee = () => added([amountOf(plain(form.share)) || '0.00', FUND]);

/**
 * A field with its name.
 * @param {string} name The text of its label.
 * @param {string} key Its place in the form.
 * @param {string[]} [choices] Without them, a text is written.
 */
function field(name, key, choices) {
  const keep = (/** @type {any} */ event) => {
    form[key] = event.target.value.trim();
    document.querySelector('.till .sum b')?.replaceChildren(money(fee()));
  };
  const input = choices
    ? h('select', { 'data-key': key, onchange: keep }, choices.map(choice =>
      h('option', { value: choice === 'nobody' ? '' : choice, selected: form[key] === (choice === 'nobody' ? '' : choice) }, t(choice))))
    : h('input', { 'data-key': key, value: form[key], inputmode: 'decimal', oninput: keep });
  return h('label', h('span', t(name)), input);
}

/** @param {string} name @param {string} amount */
const sum = (name, amount) => h('p.sum', h('span', t(name)), h('b', money(amount || '0.00')), h('i', t('yuan')));

/** @param {Place} place */
const last = place => h('p.said', { role: 'status', 'data-wrong': String(!!said[place]?.wrong) },
  said[place] ? said[place].text : '');

/**
 * A phone, or the counter.
 * @param {Place} place
 * @param {...*} inside
 */
const device = (place, ...inside) => h(`section.device.${place}`, { 'aria-label': t(place) },
  h('header', h('h2', t(place)), h('span.muted', t({ hers: 'herPlace', his: 'hisPlace', till: 'tillPlace' }[place]))),
  inside);

/** Fields with their button. Enter presses it. @param {...*} inside */
const fields = (...inside) => h('form', { onsubmit: (/** @type {Event} */ event) => event.preventDefault() }, inside);

/** @param {any} person @param {Record<string, string>} caller @param {Place} place */
const wallet = (person, caller, place) => person.wallet_active
  ? h('p.muted', t('opened'))
  : h('div.wallet', h('p.muted', t('closed')),
    button(place, 'open', () => send(place, caller, { activate_wallet: { person: caller.person } })));

/** The daughter's phone. */
function daughter() {
  const { daughter: she, relation } = now.seen, account = she.account || {};
  const state = relation ? relation.state.replace('RELATION_STATE_', '') : '';
  const end = () => send('hers', hers(), { release_relation: { relation: relation.relation } });
  const bound = state === 'ACTIVE' && h('div.bound', sum('given', relation.limit), sum('unused', relation.unused),
    fields(field('moreAmount', 'more'), h('p.row', button('hers', 'more', raise), button('hers', 'end', end, '.quiet'))));
  return device('hers', sum('balance', account.available), wallet(she, hers(), 'hers'),
    state === 'PROPOSED' && h('p.note', t('waiting')), state === 'RELEASED' && h('p.note', t('ended')), bound,
    state !== 'ACTIVE' && state !== 'PROPOSED' && fields(h('h3', t('give')),
      field('kinship', 'kinship', ['PARENT', 'SPOUSE', 'CHILD', 'SIBLING']), field('amount', 'amount'),
      field('source', 'source', ['quota', 'direct']), button('hers', 'send', give)), last('hers'));
}

/** Squares that look like a code, from the id of a person. @param {string} id */
function squares(id) {
  const bits = [...id.replace(/-/g, '')].flatMap(digit => [8, 4, 2, 1].map(bit => parseInt(digit, 16) & bit));
  return h('svg', { viewBox: '0 0 11 11', 'aria-hidden': true }, bits.slice(0, 121).map((bit, at) =>
    bit ? h('rect', { x: at % 11, y: Math.floor(at / 11), width: 1, height: 1 }) : null));
}

/** The father's phone. */
function father() {
  const { father: he, relation, usable } = now.seen;
  const asked = relation && relation.state === 'RELATION_STATE_PROPOSED';
  const shows = now.code === 'father', isUsedUp = relation?.state === 'RELATION_STATE_ACTIVE' && relation.limit !== '0.00';
  const decline = () => send('his', his(), { decline_relation: { relation: relation.relation } });
  return device('his', wallet(he, his(), 'his'),
    asked && h('div.card', h('h3', t('asks')), !relation.direct && h('p', t('sum', { amount: money(now.offered) })),
      h('p.row', button('his', 'accept', accept), button('his', 'decline', decline, '.quiet'))),
    !asked && h('p.usable', usable === '0.00' ? t(isUsedUp ? 'usedUp' : 'nothing') : t('usable', { amount: money(usable) })),
    button('his', shows ? 'hide' : 'show', () => { now.code = shows ? '' : 'father'; }),
    shows && h('figure', squares(now.family.father), h('figcaption.muted', t('code'))), last('his'));
}

/**
 * A link into the console, in the same language. The story stays open.
 * @param {string} name
 * @param {string} address
 */
const link = (name, address) => h('a', { href: `${now.family.console}?lang=${now.lang}#/${address}`, target: '_blank' }, t(name));

/** @param {any} paid */
function bill(paid) {
  const aid = paid.legs.map((/** @type {any} */ leg) => leg.amount);
  const parts = [['own', paid.own], ...aid.map((/** @type {string} */ amount) => ['aid', amount]), ['cash', paid.cash]];
  return h('li', h('b', money(paid.amount)), h('span', parts.filter(([, amount]) => amount !== '0.00').map(([kind, amount]) =>
    h('i', h(`i.dot.${kind}`), `${t(kind)} ${money(amount)}`))),
  h('span.links', link('payment', `payment/${paid.payment}`),
    h('a', { href: `receipt/${paid.payment.replace('-', '/')}`, download: true }, t('receipt')),
    link('proof', `proof/${paid.payment}`), link('owes', `months/${now.family.month}/32/41`),
    paid.back ? t('refunded') : button('till', 'refund', async () => {
      paid.back = !!await send('till', till(), { refund: { payment: paid.payment } });
    }, '.quiet')));
}

/** The counter of the hospital. */
const counter = () => device('till', h('h3', t('visit')), sum('total', fee()), sum('fund', FUND),
  fields(field('share', 'share'),
    now.code ? h('p.note', t('isScanned')) : field('scanned', 'code', ['nobody', 'father', 'daughter']),
    h('p.row', button('till', 'charge', () => charge(typed('till', 'share'), false)),
      now.paid.length > 0 && button('till', 'same', () => charge(now.paid[0].amount, true), '.quiet'))),
  last('till'), now.paid.length > 0 && [button('till', 'stop', stop, '.stop'), h('p.muted', t('leader', { amount: LATER })),
    h('ul.paid', now.paid.slice(0, 4).map(bill))]);

/** Draws everything anew. The focus stays where it was, or goes on to the next button. */
function draw() {
  document.documentElement.lang = now.lang === 'zh' ? 'zh-CN' : 'en';
  document.title = `${t('title')} – ${t('demo')}`;
  const active = /** @type {HTMLElement | null} */ (document.activeElement), key = active && active.dataset.key;
  const change = () => { now.lang = now.lang === 'zh' ? 'en' : 'zh'; draw(); };
  const [place, name] = next(), isTold = name === 'stop' && now.paid.some(paid => paid.survived);
  document.body.replaceChildren(
    h('header.page', h('p.demo', t('demo')), h('h1', t('title')), h('p', t('about')),
      h('p.links', link('console', 'nation'),
        h('button.quiet', { 'data-key': 'again', onclick: begin }, t('again')),
        h('button.quiet', { 'data-key': 'other', onclick: change }, t('other')))),
    h('p.next', t(isTold ? 'told' : place === 'till' ? 'nextTill' : 'next',
      { place: t(place).toLowerCase(), button: t(name) })),
    h('main', { 'data-busy': String(now.busy) }, daughter(), father(), counter()));
  /** @param {string} wanted @returns {HTMLElement | null} */
  const find = wanted => document.querySelector(`[data-key="${wanted}"]`);
  if (key) (find(key) || find(`${place}-${name}`))?.focus();
  // The family outlasts a reload.
  sessionStorage.setItem('story', JSON.stringify({ ...now, busy: false }));
}

/** Makes a new family. */
async function begin() {
  now.family = await ask('family', {});
  Object.assign(now, { code: '', bill: 1, paid: [] });
  await act(() => {});
}

Object.assign(now, JSON.parse(sessionStorage.getItem('story') || '{}'));
if (now.family.father) act(() => {});
else begin();
