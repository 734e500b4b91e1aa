// The figures of persons and payments, on the pages and in the commands, with a node in which Jiangsu keeps its own book.
// PICTURES names a folder for pictures of these pages.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { command, open, root } from './browser.mjs';
import { requestId } from './request-id.mjs';

const PICTURES = process.env.PICTURES;
/** @param {number} number */
const id = number => `7c000000-0000-4000-8000-00000000000${number}`;
/** Jiangsu keeps the accounts of the daughter and the mother. The ledger keeps those of the son and the uncle. */
const [DAUGHTER, MOTHER, FATHER, SON, UNCLE, FORMER, AUNT] = [1, 2, 3, 4, 5, 6, 7].map(id);
const HOSPITAL = 'H41010000001';
const HOUR_MS = 3600_000;
/** Noon of a day of its own, so that the test holds whenever it runs. */
const NOON = Date.parse('2026-11-10T12:00:00+08:00');

const folder = mkdtempSync(join(tmpdir(), 'gongji-figures-'));
const env = { ...process.env, GONGJI_ADDR: '', GONGJI_LANG: 'zh' };

/** @param {string[]} args Returns all output of a command that must succeed. */
function gongji(...args) {
  const [program, all] = /** @type {[string, string[]]} */ (command(...args));
  const { status, stdout, stderr } = spawnSync(program, all, { cwd: root, env, encoding: 'utf8' });
  assert.equal(status, 0, stdout + stderr);
  return stdout + stderr;
}

/** @param {object[]} transactions The lines get request ids of the ledger's time. */
function fileOf(transactions) {
  const file = join(mkdtempSync(join(folder, 'batch-')), 'lines.jsonl');
  writeFileSync(file, transactions.map(one => `${JSON.stringify({ request_id: requestId(join(folder, 'clock')), ...one })}\n`).join(''));
  return file;
}

/** @param {object[]} transactions Returns the position and the request id of each. */
function submit(...transactions) {
  const results = gongji('submit', '--file', fileOf(transactions)).split('\n').slice(0, transactions.length);
  return results.map(line => JSON.parse(line)).map(({ index, place, request_id }) => ({ at: `${index}-${place}`, request_id }));
}

/** @param {number} time */
function setClock(time) {
  writeFileSync(join(folder, 'clock.new'), String(time - Date.now()));
  renameSync(join(folder, 'clock.new'), join(folder, 'clock'));
}

/** @type {import('node:child_process').ChildProcess} */
let node;
let site = '';

async function start() {
  setClock(NOON - 2 * HOUR_MS);
  const ports = ['peer', 'api', 'console'].flatMap(port => [`--listen-${port}`, '127.0.0.1:0']);
  const [program, args] = /** @type {[string, string[]]} */ (command('start', '--new', '--insecure', '--node', '32000001', ...ports,
    '--data-dir', join(folder, 'data'), '--clock-ahead', join(folder, 'clock'), '--stop-with-stdin', '--console-files', 'client/web'));
  node = spawn(program, args, { cwd: root, stdio: ['pipe', 'pipe', 'ignore'] });
  const [ready] = await once(createInterface({ input: /** @type {NodeJS.ReadableStream} */ (node.stdout) }), 'line');
  const [, peer, api, pages] = /peers=(\S+) clients=(\S+).* console=(?:http:\/\/)?([\d.:]+)/.exec(ready) || assert.fail(ready);
  env.GONGJI_ADDR = `http://${api}`;
  site = `http://${pages}`;
  gongji('cluster', 'init', '--voter', `32000001=${peer},${api}`);
}

/** @type {(kind: string, code: *) => (type: string, fields: object) => object} */
const sender = (kind, code) => (type, fields) => ({ caller: { [kind]: code }, [type]: fields });
const national = sender('national', {}), hospital = sender('institution', HOSPITAL);
const [jiangsu, henan] = ['32', '41'].map(code => sender('province', code));
const [suzhou, zhengzhou] = ['320500', '410100'].map(code => sender('agency', code));

async function scheme() {
  const from = new Date(NOON - HOUR_MS).toISOString();
  submit(
    ...['320500', '410100'].flatMap(area => [national('register_area', { area }), national('set_area_open', { area, from })]),
    jiangsu('set_account_keeping', { province: '32', effective: from, outside: true, application_seconds: 86_400 }),
    henan('set_account_keeping', { province: '41', effective: '2020-01-01T00:00:00Z', outside: false }),
    henan('register_institution', { institution: HOSPITAL, kind: 'INSTITUTION_KIND_HOSPITAL', area: '410100', wallet_open: true }));
  setClock(NOON);
  while (Date.parse(JSON.parse(gongji('status', '-o', 'json')).time) < NOON) await pause(100);
}

/** The payment behind a gateway, and the one that an agency has recovered. */
let gatewayPayment = '', recoveredPayment = '';

function family() {
  const insurance = 'INSURANCE_EMPLOYEE';
  submit(
    ...[FORMER, MOTHER].map(person => suzhou('enrol_person', { person, insurance, area: '320500' })),
    suzhou('replace_id', { person: FORMER, new_id: DAUGHTER, file: 'GZ-1' }),
    ...[FATHER, SON, UNCLE, AUNT].flatMap(person => [zhengzhou('enrol_person', { person, insurance, area: '410100' }),
      zhengzhou('book_credit', { person, amount: '1500.00', kind: 'CREDIT_KIND_OPENING_BALANCE', reference: `QC-${person.slice(-1)}` })]),
    ...[DAUGHTER, UNCLE].map(person => sender('person', person)('activate_wallet', { person })));
  /** @type {(donor: string, beneficiary: string, kinship?: string) => object} */
  const bound = (donor, beneficiary, kinship = 'KINSHIP_PARENT') => ({ donor, beneficiary, kinship, since: '2025-03-01' });
  const [hers, his] = submit(suzhou('import_relation', bound(DAUGHTER, FATHER)), zhengzhou('import_relation', bound(SON, MOTHER)),
    zhengzhou('import_relation', bound(UNCLE, FATHER, 'KINSHIP_SIBLING')), zhengzhou('import_relation', bound(AUNT, FATHER, 'KINSHIP_SIBLING')));
  /** @type {(beneficiary: string, amount: string, more?: object) => object} */
  const settle = (beneficiary, amount, more) => hospital('settle', { beneficiary, institution: HOSPITAL, amount, use_own_account: false, ...more });
  [recoveredPayment, gatewayPayment] = submit(
    suzhou('fund_quota', { relation: hers.at, amount: '5000.00', reference: 'DJ-7' }),
    suzhou('recall_import', { relation: hers.at, amount: '4000.00', file: 'GZ-2' }),
    zhengzhou('set_quota', { relation: his.at, amount: '400.00' }),
    settle(FATHER, '300.00'), settle(MOTHER, '430.00', { total: '1000.00', fund: '370.00' })).slice(-2).map(({ at }) => at);
  const payment = recoveredPayment;
  const [refund, wrong] = submit(hospital('refund', { payment, amount: '40.00' }), zhengzhou('recover', { payment, amount: '7.00', file: 'YB-11' }));
  submit(
    zhengzhou('reverse', { original: wrong.request_id }), hospital('reverse', { original: refund.request_id }),
    zhengzhou('recover', { payment, amount: '100.00', file: 'YB-12' }),
    zhengzhou('set_quota', { relation: his.at, amount: '250.00' }),
    suzhou('set_quota', { relation: hers.at, amount: '200.00' }),
    sender('person', MOTHER)('propose_relation', { donor: DAUGHTER, beneficiary: MOTHER, kinship: 'KINSHIP_PARENT' }),
    zhengzhou('register_death', { person: UNCLE }), zhengzhou('date_death', { person: UNCLE, day: '2026-11-03', file: 'SW-1' }),
    zhengzhou('register_death', { person: AUNT }), henan('revoke_death', { person: AUNT, file: 'SW-2' }));
}

before(() => start().then(scheme).then(family));
after(async () => {
  if (node && node.exitCode === null && node.kill()) await once(node, 'exit');
  rmSync(folder, { recursive: true });
});

/** @type {(name: string, address: string) => Promise<string>} The text of a page in Chinese, with a person's details. `name` is that of its pictures. */
async function read(name, address) {
  const texts = [];
  for (const lang of PICTURES ? ['zh', 'en'] : ['zh']) {
    const { page, visit, text, wrong, close } = await open(site, { lang });
    await visit(address);
    if (PICTURES) await page.screenshot({ path: `${PICTURES}/${name}-${lang}.png`, fullPage: true });
    for (const summary of await page.locator('.person summary').all()) await summary.click();
    texts.push(await text('main'));
    await close();
    assert.deepEqual(wrong, []);
  }
  assert.doesNotMatch(texts.join(), /undefined|NaN|null|false|\[object|\{\w+\}|[A-Z]{3,}_[A-Z]/);
  return texts[0];
}

/** @type {(texts: string[], ...words: string[]) => void} */
function allSay(texts, ...words) {
  for (const text of texts) words.forEach(wanted => assert.ok(text.includes(wanted), `${wanted} is not in:\n${text}`));
}

/** A balance, a turnover, or an amount of the own account. */
const BALANCE = /((?<!额度的)余额|累计划入|本人账户|江苏苏州)\s+[\d,]+\.\d\d|暂不可用|无可用余额/;

test('an account that its province keeps has no balance', async () => {
  const page = await read('outside', `person/${DAUGHTER}`);
  const printed = ['overview', 'person', 'balances'].map(what => gongji('query', what, DAUGHTER));
  for (const text of [page, ...printed]) assert.doesNotMatch(text, BALANCE);
  allSay(printed, '由本省记账，账本不掌握', '待退回本省账簿');
  assert.match(printed[0], /^本人账户由..记账，余额以该省医保平台为准/);
  assert.match(page, /^共济给父母 · 剩余额度 700\.00 元[^]*账户余额\s+请在江苏医保系统查询/);
  const { account } = JSON.parse(gongji('query', 'person', DAUGHTER, '-o', 'json')).person;
  // The recall has freed 4000.00, and the recovery has returned 100.00 to the balance.
  assert.equal(account.available, '4100.00', 'programs get the fields of the API');
});

test('with such an account, the first line counts only the money of relatives, and says so', async () => {
  const texts = [await read('outside-with-aid', `person/${MOTHER}`), gongji('query', 'overview', MOTHER)];
  assert.match(texts[0], /^由子女共济 · 本人可用额度 250\.00 元[^]*本人账户未参与本笔结算/);
  assert.match(texts[1], /^.*亲属共济.*可用 250\.00 元\s+本人账户由..记账/);
  for (const text of texts) assert.doesNotMatch(text, BALANCE);
  allSay([texts[1]], '本人账户未经本账本支付', '另有 200.00 元在账本之外支付');
});

test('a payment behind a gateway is the rest of its bill, and does not call the own account empty', async () => {
  const page = await read('gateway', `payment/${gatewayPayment}`), printed = gongji('query', 'payment', gatewayPayment);
  assert.match(page, /^其他渠道支付 200\.00 元；其余 430\.00 元，其中 400\.00 元由郑州的子女支付/);
  allSay([page], '本人账户未参与本笔结算');
  allSay([printed], '账本之外支付', '本人账户未经本账本支付');
  assert.doesNotMatch(page + printed, /无可用余额|个人账户支付/);
});

test('a recovery names its agency and its case, and what was reversed does not count', async () => {
  const page = await read('recovered', `payment/${recoveredPayment}`);
  assert.match(page, /结算，已追回 100\.00 元。/);
  allSay([page], '退费 40.00 元（已撤销）', '撤销退费 40.00 元', '案号 YB-11（已撤销）', '撤销追回 7.00 元', '郑州经办机构追回 100.00 元，案号 YB-12');
  assert.doesNotMatch(page, /付款/, 'a settlement has the name that it has in the commands');
  allSay([await read('latest', 'payment')], '已追回 100.00');
  assert.match(await read('father', `person/${FATHER}`), /300\.00\s+300\.00\s+100\.00\s+有追回/);
  for (const args of [['overview', FATHER], ['history', FATHER], ['history', DAUGHTER, '--side', 'donor'], ['payment', recoveredPayment]]) {
    const printed = gongji('query', ...args);
    assert.deepEqual(printed.match(/410100 已追回.*/g), ['410100 已追回该笔结算 100.00 元，案号 YB-12'], printed);
  }
});

test('the page of somebody who has died promises the last bill that the ledger pays', async () => {
  const texts = [await read('dead', `person/${UNCLE}`), gongji('query', 'overview', UNCLE)];
  allSay(texts, '已登记死亡，死亡日期 2026-11-03', '可由本人账户结算至 2026-12-03');
  for (const text of texts) assert.doesNotMatch(text, /扣款顺序|顺位/, 'a refused bill has no amounts');
  const bill = hospital('settle', { beneficiary: UNCLE, institution: HOSPITAL, amount: '700.00', treated_on: '2026-11-03' });
  // A forecast would get a request id of this machine's time, and not of the ledger's.
  const time = NOON.toString(16).padStart(12, '0'), request_id = `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-000000000000`;
  const forecast = gongji('submit', '--dry-run', '--file', fileOf([{ request_id, ...bill }]));
  allSay([forecast], '"own":"700.00"', '仅为预结算，账本未改动；可办理 1');
  assert.doesNotMatch(forecast, /已办理/);
});

test('a death that was revoked does not read as a death', async () => {
  const page = await read('revoked', `person/${AUNT}`), printed = gongji('query', 'overview', AUNT);
  allSay([page, printed], '一方曾登记死亡', '不自动恢复');
  allSay([page], '该死亡登记已撤销');
  allSay([await read('father', `person/${FATHER}`)], '该死亡登记已撤销', '对方已登记死亡');
});

test('a former id, quota that was taken back, and what waits for others are shown', async () => {
  const page = await read('former', `person/${FORMER}`);
  allSay([page], '所查编号为曾用编号', `曾用参保人编号\n${FORMER}`, '另有 100.00 元尚未解冻', '1 笔额度申请待参保地确认', '前未确认则失效', '待共济人接受',
    '其中本人共济 200.00');
  assert.match(page, /5,000\.00\s+200\.00\s+4,000\.00\s+700\.00/);
  assert.match(gongji('query', 'relations', DAUGHTER), /已退回 +申请失效时间 +待落实的共济申请[^]* 4000\.00/);
});

test('decisions name their transaction types in the language of the reader', () => {
  const printed = gongji('query', 'decisions', '--name', 'anyone');
  allSay([printed], '死亡登记', '追回');
  assert.doesNotMatch(printed, /[a-z]_[a-z]|settle|refund/);
});
