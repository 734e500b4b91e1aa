// The frame: pages by address, search, language, theme and keys.
import { h, put } from './dom.js';
import { nationPage } from './nation.js';
import { addr, answer, command, problemWords } from './parts.js';
import { get, hasRole, meet, now, own, Problem } from './server.js';
import { clock, day, nodeName, settings, speak, t } from './words.js';

/** The pages, in the order of their keys. The first one must not wait for the modules of the others. */
const pages = {
  nation: async () => nationPage,
  flow: () => import('./flow.js').then(found => found.flowPage),
  months: () => import('./months.js').then(found => found.monthsPage),
  payment: () => import('./payment.js').then(found => found.paymentPage),
  person: () => import('./person.js').then(found => found.personPage),
  node: () => import('./nodes.js').then(found => found.nodePage),
  proof: () => import('./proof.js').then(found => found.proofPage),
};
/** The roles for which each page has something to show. */
const WIDE = ['national', 'auditor', 'province'], WATCHING = [...WIDE, 'operator'];
const readers = { nation: WATCHING, flow: WIDE, months: WIDE, payment: [...WIDE, 'agency', 'institution'],
  person: [...WIDE, 'agency'], node: WATCHING };
const isOpen = name => !readers[name] || hasRole(...readers[name]);
/** The page of an address. Without one, it is the first that the reader may see. */
const pageOf = id => Object.keys(pages).includes(id) ? id : Object.keys(pages).find(isOpen);

/** The module that reads what is searched for. */
const reader = () => import('./target.js');
/** The pause before a page without an answer is tried again, and the time from which the page says that it waits. */
const AGAIN_MS = 2000, WAIT_MS = 600;

/** Keeps a choice in the browser, for first.js. */
function keep(key, value) {
  try {
    localStorage.setItem(key, value);
  } catch {
    // No storage.
  }
}

function search() {
  const hint = h('output');
  const input = h('input', { type: 'search', placeholder: t('search'), 'aria-label': t('lookup.find'),
    autocomplete: 'off', spellcheck: 'false', onblur: () => put(hint, ''), oninput: async () => {
      const { target } = await reader(), found = target(input.value);
      put(hint, !input.value ? '' : !found ? t('search.examples') : found.href ? `↵ ${found.word}` : found.word);
    } });
  return h('form.search', { role: 'search', onsubmit: async event => {
    event.preventDefault();
    const problem = (await reader()).follow(input.value);
    put(hint, problem);
    if (problem) return;
    input.value = '';
    input.blur();
  } }, input, h('kbd', '/'), hint);
}

const time = h('time'), date = h('span.date'), place = h('span');
function tick() {
  if (!own.node || document.hidden) return;
  put(time, clock(now()));
  put(date, day(now()));
  put(place, t('here', { name: nodeName(own.node) }));
}

function frame() {
  const dark = settings.theme === 'dark';
  document.documentElement.lang = settings.lang === 'zh' ? 'zh-CN' : 'en';
  document.body.replaceChildren(
    h('header.top', h('a.brand', { href: '#/', 'aria-label': t('home') },
      h('svg', { viewBox: '0 0 24 24', 'aria-hidden': 'true' },
        h('path', { d: 'M3 4h12v12H3z' }), h('path.over', { d: 'M9 8h12v12H9z' })), h('b', t('brand'))),
    h('nav.tabs', { 'aria-label': t('pages') }, Object.keys(pages).map(id =>
      h('a', { href: `#/${id}`, 'data-page': id }, t(`page.${id}`).split(/(?=查询)/).map((part, at) =>
        at ? h('span.wide', part) : part)))), // Narrow menus leave 查询 out.
    search(), h('span.here', date, time, place),
    h('button.quiet', { type: 'button', title: 'L', onclick: () => choose('lang') }, t('other')),
    h('button.quiet', { type: 'button', title: 'D', onclick: () => choose('theme') }, t(dark ? 'light' : 'dark'))),
    h('main'));
  tick();
}

let stops = [], turn = 0, last = '', isPartial = false;

/** Loads the code of a page. */
const load = name => pages[name]().catch(() => {
  isPartial = true;
  throw new Problem(0);
});

/** The parts of the address after `#`. */
function parts() {
  try {
    return location.hash.replace(/^#\/?/, '').split('/').filter(Boolean).map(decodeURIComponent);
  } catch {
    return []; // It was cut off.
  }
}

/** A node without a cluster has nothing to show. */
const unformed = () => h('div', answer(t('unformed', { name: nodeName(own.node) }), t('unformed.more'), 'behind'),
  command('gongji cluster init --help', t('unformed.next')));

/** Marks the tab of a page, and hides those that are not for the reader. */
function choosePage(name) {
  document.title = `${t(`page.${name}`)} · ${t('brand')}`;
  for (const link of document.querySelectorAll('.tabs a')) {
    link.hidden = !isOpen(link.dataset.page);
    if (link.dataset.page === name) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
}

/** The page for a `Problem`. Signing in again helps only somebody who is not signed in. */
function trouble(problem) {
  const words = problemWords(problem), option = addr(own.node || {});
  if (problem.status === 401) return h('div', answer(words, t('denied.more')), command(`gongji console${option}`, t('node.next')));
  if (problem.status === 403) {
    return h('div.lookup', answer(words, t('reader.other')), h('p.links', h('a', { href: '#/' }, t('reader.home'))),
      command('gongji cert show', t('reader.check')));
  }
  return h('div', answer(words, t('refused') + (problem.status ? '' : t('silent.again')), 'down'),
    command(problem.status ? `gongji status${option}` : 'systemctl status gongji', t('node.next')));
}

/** Acts now, or when the tab is visible again. */
function whenSeen(act) {
  if (document.hidden) document.addEventListener('visibilitychange', act, { once: true });
  else act();
}

/** Shows the page of the address. While its answers are on their way, the old page stays for a moment. */
async function route() {
  const [id, ...rest] = parts();
  const main = document.querySelector('main'), mine = ++turn;
  stops.forEach(stop => stop());
  stops = [];
  const later = (act, pause) => {
    const timer = setTimeout(() => whenSeen(() => mine === turn && act()), pause);
    stops.push(() => clearTimeout(timer));
  };
  let name = pageOf(id);
  choosePage(name);
  const wait = setTimeout(() => {
    if (mine === turn && last !== name) main.replaceChildren(h('div', answer(t('waiting'))));
  }, WAIT_MS);
  const live = stop => mine === turn ? stops.push(stop) : stop();
  let page;
  try {
    // Browsers may remember that a module could not be loaded.
    if (isPartial && await get('/v1/server')) location.reload();
    await Promise.all([load(name), meet()]);
    name = pageOf(id);
    if (mine === turn) choosePage(name);
    tick();
    if (!isOpen(name)) throw new Problem(403);
    const show = await load(name);
    if (own.cluster || name === 'proof') page = await show(rest, { live, again: pause => later(route, pause) });
    else {
      page = unformed();
      later(route, AGAIN_MS);
    }
  } catch (problem) {
    if (problem.status === undefined) throw problem;
    page = trouble(problem);
    if (problem.status !== 401 && problem.status !== 403) later(route, AGAIN_MS);
  } finally {
    clearTimeout(wait);
  }
  if (mine !== turn) return;
  const inMatrix = document.activeElement.matches('.matrix');
  const wasOpen = last === name && main.querySelector('details[open]');
  main.replaceChildren(page);
  if (inMatrix && main.querySelector('.matrix')) main.querySelector('.matrix').focus({ preventScroll: true });
  if (wasOpen && main.querySelector('details')) main.querySelector('details').open = true;
  if (last !== name) scrollTo(0, 0);
  last = name;
  // The others are there when they are wanted.
  [reader, ...Object.values(pages)].forEach(other => other().catch(() => {}));
}

async function choose(what) {
  if (what === 'lang') await speak(settings.lang === 'zh' ? 'en' : 'zh');
  else settings.theme = document.documentElement.dataset.theme = settings.theme === 'dark' ? 'light' : 'dark';
  keep(what, settings[what]);
  frame();
  route();
}

addEventListener('hashchange', route);
// A click anywhere in a row opens its link.
addEventListener('click', ({ target }) => {
  const row = target.closest('tr'), link = row && !target.closest('a, input, button, form') && row.querySelector('a');
  if (link && !String(getSelection())) link.click();
});
addEventListener('keydown', event => {
  if (event.key === 'Escape') document.activeElement.blur();
  if (event.ctrlKey || event.metaKey || event.altKey || /INPUT|TEXTAREA/.test(event.target.tagName)) return;
  const id = Object.keys(pages)[event.key - 1];
  if (id && isOpen(id)) location.hash = `#/${id}`;
  if (event.key === '/') {
    event.preventDefault();
    document.querySelector('.search input').focus();
  }
  if (event.key === 'l') choose('lang');
  if (event.key === 'd') choose('theme');
});
setInterval(tick, 1000);
settings.theme = document.documentElement.dataset.theme;
speak(document.documentElement.lang === 'en' ? 'en' : 'zh').then(() => {
  frame();
  return route();
});
