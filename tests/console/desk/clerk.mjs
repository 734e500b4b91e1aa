// A clerk's window in Chromium, worked with the keyboard alone. PICTURES names a folder for pictures of the pages.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { open } from '../browser.mjs';
import { deskOf, desks, PASSWORD, STAFF } from './office.mjs';
import { PATIENCE_MS } from './programs.mjs';

const axe = createRequire(String(process.env.MODULES))('axe-core');
const PICTURES = process.env.PICTURES;
/** No control of a page is further away than this many presses of Tab. */
const MOST_TABS = 80;

/** @type {string[]} Every address that any window has had or asked for. */
export const addresses = [];

/** In the page: the words of the control that has the focus. */
function focusedWords() {
  const control = /** @type {HTMLInputElement} */ (document.activeElement);
  const words = control.matches('a, button, summary, input, select') && (control.labels?.[0] || control).textContent;
  return (words || control.getAttribute('aria-label') || '').replace(/\u00a0/g, ' ').trim();
}

export class Clerk {
  /** @param {Awaited<ReturnType<typeof open>>} opened */
  constructor({ page, wrong, text, title, close }) {
    this.page = page;
    this.wrong = /** @type {string[]} */ (wrong);
    this.text = /** @type {(selector: string) => Promise<string>} */ (text);
    this.title = /** @type {() => Promise<string>} */ (title);
    this.closeWindow = close;
    page.setDefaultTimeout(PATIENCE_MS);
    for (const event of ['request', 'framenavigated']) page.on(event, (/** @type {any} */ what) => addresses.push(what.url()));
  }

  /** @param {string|RegExp} words Waits for a page whose headline has them. */
  async sees(words) {
    await this.page.locator('main h1[tabindex]', { hasText: words }).waitFor().catch(async (/** @type {Error} */ error) => {
      throw new Error(`no headline ${words} on this page:\n${await this.text('body')}\n${this.wrong.join('\n')}`, { cause: error });
    });
  }

  /** @param {string} address Opens the page `#/address`, as a bookmark does. */
  async visit(address) {
    await this.page.evaluate((/** @type {string} */ hash) => {
      document.querySelector('main')?.replaceChildren();
      if (location.hash === hash) dispatchEvent(new HashChangeEvent('hashchange'));
      else location.hash = hash;
    }, `#/${address}`);
    await this.sees(/./);
  }

  /** The words of the control that has the focus. */
  focused() {
    return this.page.evaluate(focusedWords);
  }

  /** @param {string} words Presses Tab until the focus is on the control that begins with them. */
  async tabTo(words) {
    for (let presses = 0; !(await this.focused()).startsWith(words); presses++) {
      if (presses === MOST_TABS) assert.fail(`Tab does not reach ${words} on this page:\n${await this.text('body')}`);
      await this.page.keyboard.press('Tab');
    }
  }

  /** @param {string} words Presses a button, or follows a link. */
  async press(words) {
    await this.tabTo(words);
    await this.page.keyboard.press('Enter');
  }

  /** @type {(label: string, text: string) => Promise<void>} Types over what a field has. */
  async fill(label, text) {
    await this.tabTo(label);
    await this.page.keyboard.press('ControlOrMeta+a');
    await this.page.keyboard.insertText(text);
  }

  /** @type {(first: string, words: string) => Promise<void>} Goes to a select or to radio buttons, and chooses with the arrows. */
  async choose(first, words) {
    const chosen = () => this.page.evaluate(() => {
      const control = /** @type {any} */ (document.activeElement);
      return (control.selectedOptions?.[0] || control.labels[0]).textContent.replace(/\u00a0/g, ' ');
    });
    await this.tabTo(first);
    for (let presses = 0; !(await chosen()).startsWith(words); presses++) {
      assert.ok(presses < MOST_TABS, `${first} has no ${words}`);
      await this.page.keyboard.press('ArrowDown');
    }
    if (await this.page.locator('input:focus').count()) await this.page.keyboard.press('Space');
  }

  /** Sends the form, and returns what it says will happen, or else its errors. */
  async check() {
    await this.page.keyboard.press('Enter');
    return this.answer();
  }

  /** Waits for what a form says will happen, or for its errors. */
  async answer() {
    const said = 'form:not([aria-busy=true]) :is(.preview, .error:not(:empty))';
    await this.page.locator(said).first().waitFor();
    return (await this.page.locator(said).allInnerTexts()).join('\n').replace(/\u00a0/g, ' ');
  }

  /** @param {string} selector Fails unless the clerk sees all that it selects without scrolling. */
  async hasInView(selector) {
    const boxes = await this.page.locator(selector).evaluateAll((/** @type {Element[]} */ all) =>
      all.map(one => one.getBoundingClientRect()).map(({ top, bottom }) => top >= 0 && bottom <= innerHeight));
    assert.ok(boxes.length > 0 && boxes.every(Boolean), `${selector} is not in view`);
  }

  /** @param {string} text Types it into the search at the top. */
  async search(text) {
    await this.page.locator('.search input').fill(text);
    await this.page.keyboard.press('Enter');
  }

  /** Draws the page in the other language. */
  async switchLanguage() {
    const before = await this.page.locator('main').elementHandle();
    await this.page.locator('#lang').dispatchEvent('click');
    await before.waitForElementState('hidden');
    await this.sees(/./);
  }

  /** @param {string} name Checks the page as it is: its texts, its width, and axe in light and dark. See `close`. */
  async inspect(name) {
    const { page } = this, lang = (await page.locator('html').getAttribute('lang')).slice(0, 2);
    const all = await this.text('body');
    assert.doesNotMatch(all, /undefined|NaN|\bnull\b|\[object|\{\w+\}|gongji [a-z]|systemctl/, name);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`);
    if (!await page.evaluate(() => 'axe' in window)) await page.evaluate(axe.source);
    // Only the colours differ between the themes, and they are the same in both languages.
    for (const [theme, options] of [...lang === 'zh' ? [['dark', { runOnly: ['color-contrast'] }]] : [], ['light', { rules: { 'label-content-name-mismatch': { enabled: true } } }]]) {
      const { violations } = await page.evaluate((/** @type {any} */ given) => {
        document.documentElement.dataset.theme = given.theme;
        return /** @type {any} */ (window).axe.run({ ...given.options, resultTypes: ['violations'] });
      }, { theme, options });
      for (const { nodes: [first] } of violations) {
        this.wrong.push(`${name}, ${lang}, ${theme}: ${first.html} ${first.failureSummary}`);
      }
    }
    if (PICTURES) await page.screenshot({ path: `${PICTURES}/${name}-${lang}.png`, fullPage: true });
  }

  /**
   * Inspects the page in both languages.
   * @param {string} name
   * @param {() => Promise<unknown>} [again] Repeats what a change of language takes away, such as a form's check.
   */
  async inspectBoth(name, again) {
    for (let languages = 0; languages < 2; languages++) {
      await this.inspect(name);
      await this.switchLanguage();
      await again?.();
    }
  }

  /** Fails if axe has found anything, a script has failed, or the page has asked another host. Refusals are answers. */
  async close() {
    await this.closeWindow();
    assert.deepEqual(this.wrong.filter(line => !line.startsWith('Failed to load resource')), []);
  }
}

/**
 * Opens a desk's first page.
 * @param {string} site
 * @param {object} options Those of `open`.
 */
export async function openDesk(site, options) {
  const clerk = new Clerk(await open(site, { ignoreHTTPSErrors: true, viewport: { width: 1366, height: 768 }, ...options }));
  await clerk.page.goto(site);
  await clerk.sees(/./);
  return clerk;
}

/** @type {(login: string, lang?: string) => Promise<Clerk>} Signs in at the proxy of the person's desk. Strangers try Jiangsu's. */
export const signIn = (login, lang = 'zh') =>
  openDesk(desks[deskOf(STAFF[login]?.office || '32')].site, { lang, httpCredentials: { username: login, password: PASSWORD } });
