// Starts a node with certificates, and opens its console in Chromium with the certificate of each role.
// PICTURES names a folder for pictures of all their pages.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { command, open, root } from './browser.mjs';
import { requestId } from './request-id.mjs';

const PICTURES = process.env.PICTURES;
const DAUGHTER = '0d3e8a52-61c4-4f0e-9a7c-2b8f5d1e7740', SON = '7b1c2d3e-4f50-4a6b-8c7d-9e0f1a2b3c4d';
const BROTHER = '2c5e7a91-0b3d-4e6f-8a1c-5d7f9b2e4a60', FATHER = '6f9619ff-8b86-4011-b42d-00c04fc964ff';
const HOSPITAL = 'H41010000001';
const DAY_MS = 86_400_000;

const ALL = 'nation flow months payment person node proof';
/** The certificates, with the pages that they show. The node is that of Jiangsu. */
const ROLES = {
  national: ALL, auditor: ALL, 'province/32': ALL, 'province/41': ALL, 'agency/320500': 'months payment person proof',
  [`institution/${HOSPITAL}`]: 'payment proof', operator: 'nation node proof',
};

const folder = mkdtempSync(join(tmpdir(), 'gongji-roles-'));
/** @param {string} name */
const path = name => join(folder, name.replace('/', '-'));
const env = { ...process.env, GONGJI_ADDR: '', GONGJI_CERTS: path('all'), GONGJI_LANG: 'en' };
/** @type {(args: string[]) => string} */
const gongji = args => {
  const [program, all] = /** @type {[string, string[]]} */ (command(...args));
  return execFileSync(program, all, { cwd: root, env, encoding: 'utf8', stdio: 'pipe' });
};

/** @type {(name: string, names?: string[]) => void} */
function certificate(name, names = [name]) {
  mkdirSync(path(name));
  gongji(['cert', 'request', names[0], '--out', path(name)]);
  const request = readdirSync(path(name)).find(file => file.endsWith('.csr')) || '';
  gongji(['cert', 'sign', join(path(name), request), ...names, '--ca', path('ca')]);
  copyFileSync(join(path('ca'), 'ca.crt'), join(path(name), 'ca.crt'));
}

/** @param {object[]} transactions Returns the position of each. */
function submit(...transactions) {
  const file = join(mkdtempSync(path('batch-')), 'lines.jsonl');
  writeFileSync(file, transactions.map(one => `${JSON.stringify({ request_id: requestId(path('clock')), ...one })}\n`).join(''));
  const results = gongji(['submit', '--file', file]).trim().split('\n');
  return results.map(line => JSON.parse(line)).map(({ index, place = 0 }) => `${index}-${place}`);
}

/** @param {number} time The day in Beijing. */
const dayAt = time => new Date(time + 8 * 3600_000).toISOString().slice(0, 10);
/** Noon of the 10th of the month before the last, and of the last month. The node's clock stays near these times. */
const [FIRST, SECOND] = [2, 1].map(back => Date.UTC(new Date().getUTCFullYear(), new Date().getUTCMonth() - back, 10, 4));
const MONTH = dayAt(FIRST).slice(0, 7);

/** @param {number} time */
function setClock(time) {
  writeFileSync(path('clock.new'), String(time - Date.now()));
  renameSync(path('clock.new'), path('clock'));
}

/** @param {number} time Sets the node's clock on, and waits until the node has read it. */
async function goTo(time) {
  setClock(time);
  while (Date.parse(JSON.parse(gongji(['status', '-o', 'json'])).time) < time) await pause(100);
}

/** @type {import('node:child_process').ChildProcess} */
let node;
/** The payment from the daughter's quota, and the one in cash. */
let aided = '', cash = '';

async function start() {
  gongji(['cert', 'ca', '--out', path('ca')]);
  ['node/32000001', ...Object.keys(ROLES)].forEach(name => certificate(name));
  certificate('all', ['national', 'province/32', 'province/41', 'operator']);
  setClock(FIRST - DAY_MS);
  const ports = ['peer', 'api', 'console'].flatMap(port => [`--listen-${port}`, '127.0.0.1:0']);
  const [program, args] = /** @type {[string, string[]]} */ (command('start', '--new', '--node', '32000001', ...ports,
    '--data-dir', path('data'), '--certs', path('node/32000001'), '--clock-ahead', path('clock'), '--stop-with-stdin',
    '--console-files', 'client/web'));
  node = spawn(program, args, { cwd: root, stdio: ['pipe', 'pipe', 'ignore'] });
  const [ready] = await once(createInterface({ input: /** @type {NodeJS.ReadableStream} */ (node.stdout) }), 'line');
  const [, peer, api] = /peers=(\S+) clients=(\S+)/.exec(ready) || [];
  env.GONGJI_ADDR = api;
  gongji(['cluster', 'init', '--voter', `32000001=${peer},${api}`]);
}

/** A father in Zhengzhou, a payment of a closed month with a late refund, and one in cash for three reasons. */
async function family() {
  const national = { caller: { national: {} } }, hospital = { caller: { institution: HOSPITAL } };
  const suzhou = { caller: { agency: '320500' } }, jiangsu = { caller: { province: '32' } };
  const donors = [DAUGHTER, SON, BROTHER], from = new Date(FIRST - DAY_MS / 2).toISOString();
  submit(
    ...['320500', '410100'].flatMap(area => [{ ...national, register_area: { area } }, { ...national, set_area_open: { area, from } }]),
    { ...jiangsu, set_account_keeping: { province: '32', effective: '2020-01-01T00:00:00Z', outside: false } },
    { ...national, adjust_prepayment: { province: '32', size: '5000.00' } },
    { ...jiangsu, fund_prepayment: { province: '32', amount: '400.00' } },
    { caller: { province: '41' },
      register_institution: { institution: HOSPITAL, kind: 'INSTITUTION_KIND_HOSPITAL', area: '410100', wallet_open: true } },
    { caller: { agency: '410100' }, enrol_person: { person: FATHER, insurance: 'INSURANCE_RESIDENT', area: '410100' } },
    ...donors.flatMap((person, at) => [
      { ...suzhou, enrol_person: { person, insurance: 'INSURANCE_EMPLOYEE', area: '320500' } },
      { ...suzhou, book_credit: { person, amount: '5000.00', kind: 'CREDIT_KIND_OPENING_BALANCE', reference: `QC-${at}` } }]));
  await goTo(FIRST);
  const [hers, his] = submit(...donors.map(donor => ({ ...suzhou, import_relation: { donor, beneficiary: FATHER,
    kinship: donor === BROTHER ? 'KINSHIP_SIBLING' : 'KINSHIP_PARENT', since: '2025-03-01' } })));
  /** @type {(amount: string, bill: string) => object} */
  const settle = (amount, bill) => ({ ...hospital, settle: { beneficiary: FATHER, institution: HOSPITAL, amount, bill } });
  [, , aided] = submit({ ...suzhou, set_quota: { relation: hers, amount: '2000.00' } },
    { ...suzhou, set_quota: { relation: his, amount: '1500.00' } }, settle('650.00', 'B-17'));
  await goTo(SECOND);
  [cash] = submit(
    { ...national, close_period: { month: MONTH } },
    { ...jiangsu, dispute_clearing: { month: MONTH, payer: '320500', payee: '410100',
      reason: 'DISPUTE_REASON_COUNTED_TWICE', file: 'QS-77-3' } },
    { ...hospital, refund: { payment: aided, amount: '250.00' } }, settle('31.50', 'B-18'),
    { ...suzhou, debit_account: { person: DAUGHTER, amount: '150.00', reason: 'DEBIT_REASON_CORRECTION', reference: 'GZ-3' } },
    { ...suzhou, release_relation: { relation: hers } },
    { ...suzhou, set_insurance_status: { person: SON, status: 'INSURANCE_STATUS_FROZEN' } }, settle('80.00', 'B-19')).reverse();
}

before(() => start().then(family));
after(async () => {
  if (node && node.exitCode === null && node.kill()) await once(node, 'exit');
  rmSync(folder, { recursive: true });
});

/** The browser reports the status of the cluster, which only some may see, and records that are not there. */
const EXPECTED = /status of 403 .*\/v1\/cluster|status of 404 .*\/v1\/(relations|institutions)\//;

/**
 * Opens the link of `gongji console`.
 * @param {string} role
 * @param {(opened: any) => Promise<void>} act
 */
async function as(role, act, { lang = 'en', width = 1280 } = {}) {
  const link = gongji(['console', '--certs', path(role)]).trim();
  const opened = await open(new URL(link).origin, { lang, width, ignoreHTTPSErrors: true });
  try {
    await opened.page.goto(link);
    await opened.page.waitForSelector('main .command');
    await act(opened);
    assert.deepEqual(opened.wrong.filter((/** @type {string} */ line) => !EXPECTED.test(line)), []);
  } finally {
    await opened.close();
  }
}

/** @type {(page: any, button: string) => Promise<string>} Returns the file that a button saves. */
async function saved(page, button) {
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: button }).click()]);
  return readFileSync(await download.path(), 'utf8');
}

/** @param {string} tab The addresses behind a tab, by names for their pictures. */
const addresses = tab => Object.entries({ [tab]: tab, ...{
  months: { pair: `months/${MONTH}/32/41` }, person: { father: `person/${FATHER}`, daughter: `person/${DAUGHTER}` },
  payment: { day: 'payment/day', aided: `payment/${aided}`, cash: `payment/${cash}` },
}[tab] });

for (const [role, tabs] of Object.entries(ROLES)) {
  test(`the link of ${role} opens its first page, and all its pages work`, async () => {
    /** @type {Array<[string, number]>} */
    const windows = [['zh', 390], ['en', 1280], ['zh', 1280], ['en', 390]];
    for (const [lang, width] of windows.slice(0, PICTURES ? 4 : 1)) {
      await as(role, async ({ page, text }) => {
        const shown = await page.locator('.tabs a:visible').evaluateAll(
          (/** @type {HTMLElement[]} */ links) => links.map(link => link.dataset.page));
        assert.equal(shown.join(' '), tabs);
        assert.equal(await page.locator('.tabs [aria-current]').getAttribute('data-page'), shown.find((/** @type {string} */ tab) => tab !== 'months'));
        for (const [name, address] of tabs.split(' ').flatMap(addresses)) {
          await page.evaluate((/** @type {string} */ hash) => {
            document.querySelector('main')?.replaceChildren();
            location.hash = hash;
          }, `#/${address}`);
          await page.waitForSelector('main .command');
          const all = await text('main');
          assert.doesNotMatch(all, /gongji cert show|undefined|NaN|null|\[object|\{\w+\}|[A-Z]{3,}_[A-Z]/, address);
          if (lang === 'en') assert.doesNotMatch(all, /[\u4e00-\u9fff]/, address);
          assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${address} is too wide`);
          const file = `${PICTURES}/${role.replace('/', '-')}-${name}-${lang}-${width}.png`;
          if (PICTURES) await page.screenshot({ path: file, fullPage: true });
        }
      }, { lang, width });
    }
  });
}

test("the father's page promises nothing that a counter would not give, and says why he paid cash", () =>
  as('province/41', async ({ page, visit, text, title }) => {
    await visit(`person/${FATHER}`);
    assert.equal(await title(), 'Gets from 2 relatives · 0.00 yuan can be spent now');
    assert.match(await text('.family >> nth=0'), /The account is frozen[^]*0\.00 can be spent now[^]*There is no quota/);
    const why = await text('.list tbody tr >> nth=0');
    for (const reason of ['Child: The account is frozen', 'Sibling: There is no quota', `Child: The relation ended on ${dayAt(SECOND)}`])
      assert.ok(why.includes(reason), why);
    assert.match(await text('.records'), /Ended relations[^]*\(by the donor\)/);
    await page.getByLabel('For a bill of this institution').fill('H41010000009');
    await page.keyboard.press('Enter');
    await page.getByText('No bill can be paid now. The institution is not registered').waitFor();
  }));

test("the daughter's page says where her money went, and the trail who has looked", () =>
  as('agency/320500', async ({ page, visit, text, title }) => {
    await visit(`person/${DAUGHTER}`);
    assert.equal(await title(), 'No relative is bound · 4,418.50 yuan can be spent now');
    await page.locator('.earlier summary').click();
    assert.match(await text('main'), /Paid for relatives[^]*31\.50[^]*400\.00\s+–\s+Settled[^]*−150\.00[^]*\+5,000\.00/);
    assert.match(gongji(['trail', path('data')]), new RegExp(`^(?=.*"agency/320500, certificate \\w+").*look at person ${DAUGHTER}`, 'm'));
    await visit(`payment/${aided}`);
    assert.equal(await title(), '650.00 yuan were paid for a relative');
    assert.doesNotMatch(await text('main'), /Save the receipt/);
    await visit(`person/${SON}`);
    assert.match(await text('.records'), /It cannot pay now\. The account is frozen/);
    await visit(`person/${FATHER}`);
    assert.match(await title(), /your certificate does not show/);
    assert.equal(await page.locator('main table').count(), 0, 'no strangers are shown instead');
    await page.locator('.search input').fill('11010519491231002X');
    await page.keyboard.press('Enter');
    await page.locator('.search output', { hasText: 'Do not enter identity numbers' }).waitFor();
    assert.ok(page.url().endsWith(FATHER));
  }));

test('a province clears its own month on the node of another, and reads a dispute', () =>
  as('province/41', async ({ visit, text, title }) => {
    await visit('months');
    assert.match(await title(), /Henan owes ¥0\.00 and is owed ¥650\.00/);
    await visit(`months/${MONTH}/32/41`);
    assert.match(await text('aside'), /Advanced by the fund 400\.00[^]*Disputed by Jiangsu .*counted twice, case QS-77-3/);
    await visit(`payment/${aided}`);
    assert.match(await text('.life'), /250\.00 refunded[^]*Counted in[^]*owes Zhengzhou 650\.00 yuan[^]*250\.00 yuan less/);
  }));

test('after an advance, a part payment and its recall, each side reads the figures of its signed sheet', async () => {
  const line = { month: MONTH, payer: '320500', payee: '410100' }, jiangsu = { caller: { province: '32' } };
  submit(...['32', '41'].map(province => ({ caller: { province }, confirm_clearing: { ...line, amount: '650.00' } })),
    { ...jiangsu, pay_clearing: { ...line, amount: '150.00' } });
  await as('province/41', async ({ page, visit, text }) => {
    await visit(`months/${MONTH}`);
    assert.match(await text('aside'), /650\.00\s+Advanced by the fund 400\.00, received 0\.00, awaited 250\.00/);
    submit({ ...jiangsu, pay_clearing: { ...line, amount: '500.00' } },
      { ...jiangsu, recall_clearing: { ...line, amount: '500.00', file: 'YB-9' } });
    await page.reload();
    await page.getByText('1 thing for Henan to do').waitFor();
    assert.match(await text('aside'), /received 250\.00, awaited 0\.00[^]*Recall waits[^]*Jiangsu asks to recall 500\.00/);
    await visit(`months/${MONTH}/32/41`);
    assert.match(await text('.answer'), /Jiangsu asks to recall a payment; Henan has yet to confirm that/);
  });
  submit({ caller: { province: '41' }, confirm_recall: { ...line, amount: '500.00' } });
  await as('agency/320500', async ({ visit, text, title }) => {
    await visit('months');
    assert.match(await title(), /Suzhou owes ¥650\.00 and is owed ¥0\.00/);
    assert.match(await text('aside'), /Paid 150\.00, outstanding 500\.00: 250\.00 to the payee, 250\.00 back to the fund/);
    assert.match(await text('.records'), /Zhengzhou, Henan\s+Disputed by Jiangsu .*case QS-77-3/);
    // The refund of 250.00 is larger than the month's payment of 31.50, so Zhengzhou owes.
    await visit(`months/${dayAt(SECOND).slice(0, 7)}`);
    assert.match(await title(), /Suzhou owes ¥0\.00 and is owed ¥218\.50/);
  });
});

test('a hospital lists its payments by day and state, saves them and a receipt, and searches', () =>
  as(`institution/${HOSPITAL}`, async ({ page, visit, text, title }) => {
    assert.equal(await title(), `Payments of ${dayAt(SECOND)}`);
    const [head, ...rows] = (await saved(page, 'Save as csv')).trimEnd().split('\r\n');
    assert.match(head, /^\ufeff"Payment","Time"/);
    assert.match(rows[0], /^"\d+-\d+\t",/);
    assert.deepEqual(rows.map(row => row.split(',').slice(5).join()),
      ['"B-18","31.50","0.00","31.50","0.00","0.00","Paid","0.00",""', '"B-19","80.00","0.00","0.00","80.00","0.00","Paid","0.00",""']);
    await page.getByLabel('Day').fill(dayAt(FIRST));
    await page.getByLabel('State').selectOption('REVERSED');
    await page.getByRole('button', { name: 'Show' }).click();
    await page.getByText('There is no such payment on this day').waitFor();
    await page.getByLabel('State').selectOption('PARTLY_REFUNDED');
    await page.getByRole('button', { name: 'Show' }).click();
    await page.locator('tbody tr', { hasText: '650.00' }).click();
    writeFileSync(path('receipt'), await saved(page, 'Save the receipt'));
    gongji(['witnesses', '--out', path('witnesses')]);
    assert.match(gongji(['verify', path('receipt'), '--witnesses', path('witnesses')]), /650\.00/);

    await visit(`payment/${cash}`);
    assert.doesNotMatch(await text('main'), /ended|Sibling/, 'the family is no business of the hospital');
    for (const [sought, found] of [['80.00', /^Payments of 80\.00/], ['any/B-19', /^80\.00 yuan|B-19/], ['999-9', /was not found/]]) {
      await visit(`payment/${sought}`);
      assert.match(await title(), /** @type {RegExp} */ (found));
    }
    await visit('months');
    assert.equal(await title(), 'This certificate does not allow this page');
    await page.getByText('To the first page').click();
    await page.getByText(`Payments of ${dayAt(SECOND)}`).waitFor();
  }));

test('a browser that has chosen no language gets its own', async () => {
  const site = new URL(gongji(['console']).trim()).origin;
  for (const [locale, lang] of [['en-GB', 'en'], ['zh-CN', 'zh-CN']]) {
    const { page, visit, close } = await open(site, { locale, storageState: undefined, ignoreHTTPSErrors: true });
    await visit('');
    assert.equal(await page.locator('html').getAttribute('lang'), lang);
    await close();
  }
});
