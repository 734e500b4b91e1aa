// The frame of the console and of the desk: pages by address, search, language, theme and keys.
import { h, put } from './dom.js';
import { answer } from './parts.js';
import { get, Problem } from './server.js';
import { settings, speak, t, withTexts } from './words.js';

/** @typedef {{live(stop: () => void): void, again(pause: number): void}} Frame What a page may ask of the frame. */
/** @typedef {(address: string[], frame: Frame) => Element | Promise<Element>} Page */
/**
 * @typedef {Object} Site
 * @property {Record<string, () => Promise<Page>>} pages Loads the code of each page.
 * @property {string[]} tabs The pages in the menu.
 * @property {(name: string) => boolean} isOpen
 * @property {() => string} home The page of an address that names none.
 * @property {() => Promise<unknown>} meet Finds out who reads.
 * @property {(name: string) => ?Element} [instead] Stands for a page that cannot be shown yet.
 * @property {(problem: Problem) => Element} trouble
 * @property {() => Element} status Stands beside the search.
 * @property {(main: Element, isNew: boolean) => void} [shown]
 * @property {() => Promise<any>} [reader] Stands for target.js.
 * @property {boolean} [hasKeys] True if digits choose pages, and letters the language and the theme.
 */

/** @type {Site} */
let site;
/** The pause before a page without an answer is tried again, and the time from which the page says that it waits. */
const AGAIN_MS = 2000, WAIT_MS = 600;
/** The module that reads what is searched for. */
const reader = () => site.reader?.() || withTexts(import('./target.js'));
/** @param {string} selector */
const one = selector => /** @type {HTMLElement} */ (document.querySelector(selector));

function search() {
  const hint = h('output');
  const input = h('input', { type: 'search', placeholder: t('search'), 'aria-label': t('search.label'),
    autocomplete: 'off', spellcheck: 'false', onblur: () => put(hint, ''), oninput: async () => {
      const { target } = await reader(), found = target(input.value);
      put(hint, !input.value ? '' : !found ? t('search.examples') : found.href ? `↵ ${found.word}` : found.word);
    } });
  return h('form.search', { role: 'search', onsubmit: async (/** @type {Event} */ event) => {
    event.preventDefault();
    const problem = (await reader()).follow(input.value);
    put(hint, problem);
    if (problem) return;
    input.value = '';
    input.blur();
  } }, input, h('kbd', '/'), hint);
}

function frame() {
  /** @type {(what: 'lang'|'theme', key: string, word: string) => Element} */
  const choice = (what, key, word) =>
    h('button.quiet', { type: 'button', id: what, title: site.hasKeys && key, onclick: () => choose(what) }, t(word));
  document.documentElement.lang = settings.lang === 'zh' ? 'zh-CN' : 'en';
  document.body.replaceChildren(
    h('header.top', h('a.brand', { href: '#/', 'aria-label': t('home') },
      h('svg', { viewBox: '0 0 24 24', 'aria-hidden': 'true' },
        h('path', { d: 'M3 4h12v12H3z' }), h('path.over', { d: 'M9 8h12v12H9z' })), h('b', t('brand'))),
    h('nav.tabs', { 'aria-label': t('pages') }, site.tabs.map(id =>
      h('a', { href: `#/${id}`, 'data-page': id }, String(t(`page.${id}`)).split(/(?=查询)/).map((part, at) =>
        at ? h('span.wide', part) : part)))), // Narrow menus leave 查询 out.
    search(), site.status(), choice('lang', 'L', 'other'),
    choice('theme', 'D', settings.theme === 'dark' ? 'light' : 'dark')),
    h('main'));
}

/** @type {Array<() => void>} */
let stops = [];
let turn = 0, last = '', isPartial = false;

/** @param {string} name Loads the code of a page. */
const load = name => site.pages[name]().catch(() => {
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

/** @param {string} id Marks the tab of an address, hides those that are not for the reader, and returns the page. */
function choosePage(id) {
  const name = Object.keys(site.pages).includes(id) ? id : site.home();
  document.title = `${t(`page.${name}`)} · ${t('brand')}`;
  for (const tab of site.tabs) {
    const link = one(`[data-page=${tab}]`);
    link.hidden = !site.isOpen(tab);
    if (tab === name) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  return name;
}

/** @param {() => unknown} act Acts now, or when the tab is visible again. */
function whenSeen(act) {
  if (document.hidden) document.addEventListener('visibilitychange', act, { once: true });
  else act();
}

/** @param {Event} [event] Shows the page of the address. While its answers are on their way, the old page stays. */
async function route(event) {
  const [id, ...rest] = parts();
  const main = one('main'), mine = ++turn;
  stops.forEach(stop => stop());
  stops = [];
  /** @type {Frame['live']} */
  const live = stop => mine === turn ? stops.push(stop) : stop();
  /** @type {Frame['again']} */
  const again = pause => {
    const timer = setTimeout(() => whenSeen(() => mine === turn && route()), pause);
    live(() => clearTimeout(timer));
  };
  let name = choosePage(id), page;
  const wait = setTimeout(() => {
    if (mine === turn && last !== name) main.replaceChildren(h('div', answer(t('waiting'))));
  }, WAIT_MS);
  try {
    // Browsers may remember that a module could not be loaded.
    if (isPartial && await get('/v1/server')) location.reload();
    await Promise.all([load(name), site.meet()]);
    if (mine !== turn) return;
    name = choosePage(id);
    if (!site.isOpen(name)) throw new Problem(403);
    page = site.instead?.(name);
    if (page) again(AGAIN_MS);
    else page = await (await load(name))(rest, { live, again });
  } catch (problem) {
    if (!(problem instanceof Problem)) throw problem;
    page = site.trouble(problem);
    if (problem.status !== 401 && problem.status !== 403) again(AGAIN_MS);
  } finally {
    clearTimeout(wait);
  }
  if (mine !== turn) return;
  const inMatrix = document.activeElement?.matches('.matrix');
  const wasOpen = last === name && one('main details:not(.details)[open]');
  main.replaceChildren(page);
  if (inMatrix) one('.matrix')?.focus({ preventScroll: true });
  if (wasOpen) one('main details:not(.details)')?.setAttribute('open', '');
  if (last !== name) scrollTo(0, 0);
  site.shown?.(main, !!event || last !== name);
  last = name;
  // The others are there when they are wanted.
  [reader, ...Object.values(site.pages)].forEach(other => other().catch(() => {}));
}

/** @param {'lang'|'theme'} what */
async function choose(what) {
  const hasFocus = document.activeElement?.id === what;
  if (what === 'lang') await speak(settings.lang === 'zh' ? 'en' : 'zh');
  else settings.theme = document.documentElement.dataset.theme = settings.theme === 'dark' ? 'light' : 'dark';
  try {
    localStorage.setItem(what, settings[what]); // For first.js.
  } catch {
    // No storage.
  }
  frame();
  if (hasFocus) one(`#${what}`).focus();
  route();
}

/** @param {KeyboardEvent} event */
function press(event) {
  const { key } = event, target = /** @type {HTMLElement} */ (event.target);
  if (key === 'Escape' && (site.hasKeys || target.closest('.search'))) target.blur();
  if (event.ctrlKey || event.metaKey || event.altKey || target.matches('input, textarea, select')) return;
  if (key === '/') {
    event.preventDefault();
    one('.search input').focus();
  }
  if (!site.hasKeys) return;
  const id = site.tabs[Number(key) - 1];
  if (id && site.isOpen(id)) location.hash = `#/${id}`;
  if (key === 'l') choose('lang');
  if (key === 'd') choose('theme');
}

/** @param {Site} given Draws the frame, and shows the page of each address from now on. */
export async function start(given) {
  site = given;
  settings.theme = String(document.documentElement.dataset.theme);
  await speak(document.documentElement.lang === 'en' ? 'en' : 'zh');
  frame();
  addEventListener('hashchange', route);
  addEventListener('keydown', press);
  // A click anywhere in a row opens its link.
  addEventListener('click', event => {
    const target = /** @type {Element} */ (event.target);
    if (target.closest('a, input, label, button, form, td details') || String(getSelection())) return;
    target.closest('tr')?.querySelector('a')?.click();
  });
  await route();
}
