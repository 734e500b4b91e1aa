// The desk: its pages, who may open them, who is signed in, and what it says when there is no answer.
import { h, put } from '../dom.js';
import { start } from '../frame.js';
import { answer, site } from '../parts.js';
import { meet } from '../server.js';
import { catalogues, t } from '../words.js';
import { askWho, me, worksAs } from './api.js';
import { maskOf } from './card.js';
import { counterPage } from './counter.js';
import { officeName, senderOf } from './names.js';
import { troubleWords } from './refusals.js';
import * as search from './search.js';

/** @typedef {import('../frame.js').Page} Page */

/** The pause after which the number of waiting items is asked for again. */
const COUNT_MS = 30_000;

/** @type {(page: (address: any, frame: any) => ReturnType<Page>) => Page} The console's pages must know the ledger's time and the reader's rights. */
const withLedger = page => async (address, frame) => {
  await meet();
  return page(address, frame);
};

/** @type {Record<string, () => Promise<Page>>} Items and their lists are shown also while the ledger is silent. */
const pages = {
  counter: async () => counterPage,
  month: () => import('./month.js').then(found => withLedger(found.monthPage)),
  inbox: () => import('./lists.js').then(found => found.inboxPage),
  mine: () => import('./lists.js').then(found => found.minePage),
  office: () => import('./office.js').then(found => found.officePage),
  risks: () => import('./risks.js').then(found => withLedger(found.risksPage)),
  other: () => import('./other.js').then(found => withLedger(found.otherPage)),
  settings: () => import('./settings.js').then(found => withLedger(found.settingsPage)),
  found: () => import('./found.js').then(found => found.foundPage),
  item: () => import('./item.js').then(found => found.itemPage),
  person: () => import('./person.js').then(found => withLedger(found.deskPersonPage)),
  payment: () => import('./measures.js').then(found => withLedger(found.deskPaymentPage)),
  months: () => import('../months.js').then(found => withLedger(found.monthsPage)),
  flow: () => import('../flow.js').then(found => withLedger(found.flowPage)),
};
const tabs = ['counter', 'month', 'inbox', 'mine', 'other', 'settings', 'office', 'risks', 'payment', 'months', 'flow'];

/** A city sees no sums between provinces. */
const isWide = () => !/^\d{6}$/.test(me.office);
/** @type {Record<string, () => boolean>} */
const rights = {
  month: () => worksAs('finance', 'approver', 'viewer', 'auditor'), inbox: () => worksAs('approver'), mine: () => worksAs('counter', 'finance', 'approver'),
  months: () => isWide() || worksAs('finance', 'approver', 'viewer', 'auditor'), flow: isWide,
  other: () => worksAs('counter', 'finance', 'approver'), office: () => worksAs('finance', 'approver', 'auditor'),
  risks: () => worksAs('approver', 'auditor'),
};
/** @param {string} name */
const isOpen = name => !!me.login && (rights[name]?.() ?? true);

/** Each role begins at its own work. */
const home = () => worksAs('counter') ? 'counter' : worksAs('finance') ? 'month' : worksAs('approver') ? 'inbox'
  : worksAs('auditor') ? 'office' : 'counter';

const name = h('b'), post = h('span'), count = h('span.count');

/** Says who is signed in, and how many items wait for that person. */
function showWho() {
  if (!me.login) return;
  put(name, me.name || me.login);
  put(post, `${officeName(me.office)} · ${me.roles.map(role => t(`job.${role}`)).join(t('list.comma'))}`);
  name.title = me.login;
  post.title = post.textContent;
  put(count, me.inbox || '');
  document.querySelector('[data-page=inbox]')?.append(count);
}

/** A page needs no new answer about who is signed in: its own requests fail if nobody is. */
const refreshWho = () => askWho().then(showWho, () => {});

/** @param {import('../server.js').Problem} problem */
function trouble(problem) {
  const { status } = problem, reload = h('button', { type: 'button', onclick: () => location.reload() }, t('trouble.reload'));
  if (status === 401) return h('div.lookup', answer(t('denied.401'), t('trouble.signin')), h('p', reload));
  if (status === 403 && !me.login) return h('div.lookup', answer(t('trouble.unknown'), t('trouble.unknown.more')), h('p', reload));
  if (status === 403) {
    return h('div.lookup', answer(t('denied.403'), t('reader.other')), h('p.links', h('a', { href: '#/' }, t('reader.home'))));
  }
  if (status === 503 || status === 504) return h('div', answer(t('trouble.ledger'), t('trouble.wait'), 'down'));
  return h('div', answer(status ? troubleWords(problem) : t('silent.first'), t('trouble.wait'), 'down'));
}

/** @type {(main: Element, isNew: boolean) => void} The focus goes where the work goes on, or else to the headline. */
function shown(main, isNew) {
  refreshWho();
  const headline = main.querySelector('h1');
  headline?.setAttribute('tabindex', '-1');
  const whose = headline?.querySelector('.whose');
  if (whose) document.title = `${whose.textContent} · ${document.title}`;
  if (!isNew && document.activeElement !== document.body) return;
  if (isNew) scrollTo(0, 0);
  /** @type {?HTMLElement} */ (main.querySelector('[data-focus]') || headline)?.focus({ preventScroll: !isNew });
}

// The second half of a double click must not press whatever has come to lie under the pointer.
addEventListener('click', event => {
  if (event.detail < 2 || !/** @type {Element} */ (event.target).closest('a, button')) return;
  event.preventDefault();
  event.stopPropagation();
}, true);
// The tab of the open page asks for that page again. Browsers do nothing for a link to the present address.
addEventListener('click', event => {
  const tab = /** @type {Element} */ (event.target).closest('.tabs a');
  if (tab?.getAttribute('href') === location.hash) dispatchEvent(new HashChangeEvent('hashchange'));
});
catalogues.push('./desk/', './desk/month-', './desk/office-');
Object.assign(site, { hasCommands: false, follow: search.follow, maskOf, senderOf });
setInterval(() => me.login && !document.hidden && refreshWho(), COUNT_MS);
start({ pages, tabs, isOpen, home, trouble, shown, status: () => h('span.who', name, post),
  reader: async () => search, meet: () => (me.login ? Promise.resolve() : askWho()).then(showWho) });
