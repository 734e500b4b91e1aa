// Opens pages of the console in Chromium.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { after, before } from 'node:test';
import { FATHER } from './family.mjs';
import { DEAD, FORMER, MOVING, RECOVERED, REVISED, SUSPENDED } from './rare.mjs';

/** Addresses of all pages. */
export const ADDRESSES = [
  'nation',
  'flow',
  'flow/32/year',
  'flow/32/2026-11',
  'flow/all/2026-10',
  'months',
  'months/2026-11',
  'months/2026-10/32/41',
  'months/last/41',
  'payment',
  'payment/47311206-2',
  'payment/47390517-1',
  'payment/48210011-0',
  `payment/${RECOVERED}`,
  `payment/${REVISED}`,
  'payment/1-1',
  'payment/H41010000001',
  'payment/650.00',
  'payment/H41010000001/T7%2F2026-17',
  'payment/any/650',
  'payment/day',
  'payment/day/2026-10-03/PARTLY_REFUNDED',
  'person',
  `person/${FATHER}`,
  `person/${FATHER}/H41010000001`,
  ...[FORMER, DEAD, MOVING, SUSPENDED].map(person => `person/${person}`),
  'person/x',
  'node',
  'node/54',
  'node/99',
  'proof',
  'proof/47311206-2',
];
/** Paths that have no record in some of these addresses. The browser reports them in its console. */
const MAY_BE_MISSING = /\/(drill|v1\/(payments|refunds|holds|persons|months)\/[^/]+)$/;

const [program, ...begin] = process.env.GONGJI_TEST_BIN
  ? [process.env.GONGJI_TEST_BIN]
  : ['cargo', 'run', '--quiet', '--'];
/** The folder of the project. */
export const root = new URL('../..', import.meta.url);

/** The program with arguments, for `spawn`. */
export const command = (...args) => [program, [...begin, ...args]];
/** Runs the program, and returns its output. */
export const run = (...args) => execFileSync(...command(...args), { cwd: root, encoding: 'utf8' });

const { chromium } = createRequire(process.env.MODULES)('playwright-core');
let browser;
before(async () => {
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: [
      '--disable-gpu',
      '--disable-quic',
      '--no-first-run',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
    ],
  });
});
after(() => browser.close());

/**
 * Opens a window, and collects what must not happen: errors, and requests to other hosts.
 * @param {string} site
 * @param {{lang?: string, width?: number, [option: string]: any}} [options] The others are those of a browser's context.
 */
export async function open(site, { lang = 'zh', width = 1280, ...more } = {}) {
  const storageState = { cookies: [], origins: [{ origin: site, localStorage: [{ name: 'lang', value: lang }] }] };
  const context = await browser.newContext({ viewport: { width, height: 800 }, storageState, ...more });
  const page = await context.newPage(),
    wrong = [];
  page.on('pageerror', error => wrong.push(error.stack));
  page.on('console', message => {
    if (message.type() === 'error' && !MAY_BE_MISSING.test(message.location().url))
      wrong.push(`${message.text()} ${message.location().url}`);
  });
  page.on('request', request => request.url().startsWith(site) || wrong.push(`asked ${request.url()}`));
  await page.clock.install();
  const visit = async address => {
    await page.goto('about:blank');
    await page.goto(`${site}/#/${address}`);
    await page.waitForSelector('main .command');
  };
  /** The text of an element, with plain spaces. */
  const text = async selector =>
    (await page.locator(selector).innerText()).replace(/[\u00a0\u2060]/g, found => (found === '\u00a0' ? ' ' : ''));
  return { page, wrong, visit, text, title: () => text('main h1'), close: () => context.close() };
}

/** Opens every page, on a screen and on a phone. */
export async function everyPage(site, lang) {
  for (const [width, colorScheme] of [
    [1280, 'light'],
    [390, 'dark'],
  ]) {
    const { page, wrong, visit, text, title, close } = await open(site, { lang, width, colorScheme });
    for (const address of ADDRESSES) {
      await visit(address);
      const all = await text('body');
      assert.notEqual(await title(), '', address);
      assert.doesNotMatch(all, /undefined|NaN|null|\[object|\{\w+\}|Invalid/, address);
      if (lang === 'en') assert.doesNotMatch(all.replace('中文', ''), /[\u4e00-\u9fff]/, address);
      const wide = await page.evaluate(() => document.scrollingElement.scrollWidth - innerWidth);
      assert.ok(wide <= 0, `${address} is ${wide} px too wide at ${width}`);
      assert.deepEqual(wrong, [], address);
    }
    await close();
  }
}
