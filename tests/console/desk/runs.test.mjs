// Three months of one pharmacy, from its bills to "paid". Jiangsu's book keeps the donor's account, and Henan pays.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { signIn } from './clerk.mjs';
import { dayAt, goTo, HOSPITALS, query, revision, startLedger, submit } from './ledger.mjs';
import { openOffices } from './office.mjs';
import { gongji, path } from './programs.mjs';
import { sheetsOf } from './workbook.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */

const PHARMACY = 'P41010000001';
const HOSPITAL = HOSPITALS[410100];
/** The number of pharmacies in the last month. `PAYEES=5000` times a full run. */
const PAYEES = Number(process.env.PAYEES || 4);
const patient = randomUUID();
const henan = { province: '41' };

const today = new Date(dayAt(Date.now()));
/** @param {number} back Noon of the 10th, so many months ago. */
const tenth = back => Date.UTC(today.getUTCFullYear(), today.getUTCMonth() - back, 10, 4);
const [FIRST, SECOND, THIRD] = [3, 2, 1].map(back => dayAt(tenth(back)).slice(0, 7));

/** @type {Clerk} */
let finance;
/** @type {Clerk} */
let approver;
/** @type {Record<string, string>} The payments, by the numbers of their bills. */
const payments = {};
/** @type {Map<string, number>} What the bank has transferred to each institution, in fen. */
const bank = new Map();
let recovery = '';
let secondRecovery = '';

/** @type {(institution: string, number: string, amount: string) => void} */
function bill(institution, number, amount) {
  [payments[number]] = submit(revision(institution, number, 1, patient, amount));
}

/** @type {(month: string, time: number) => Promise<void>} Goes on into the next month, and closes this one. */
async function close(month, time) {
  await goTo(time);
  submit({ caller: { national: {} }, close_period: { month } });
}

before(async () => {
  await startLedger({ at: tenth(3) });
  const [caller, donor] = [{ agency: '320500' }, randomUUID()];
  const [relation] = submit(
    { caller, enrol_person: { person: donor, insurance: 'INSURANCE_EMPLOYEE', area: '320500' } },
    { caller: henan, enrol_person: { person: patient, insurance: 'INSURANCE_RESIDENT', area: '410100' } },
    { caller, propose_relation: { donor, beneficiary: patient, kinship: 'KINSHIP_PARENT' } },
  ).slice(-1);
  submit({ caller: { province: '32' }, fund_quota: { relation, amount: '90000.00', reference: 'DJ-1' } });
  submit({
    caller: henan,
    register_institution: {
      institution: PHARMACY,
      kind: 'INSTITUTION_KIND_PHARMACY',
      area: '410100',
      wallet_open: true,
    },
  });
  bill(PHARMACY, 'A', '4380.00');
  bill(PHARMACY, 'B', '125.50');
  bill(PHARMACY, 'C', '60.00');
  bill(HOSPITAL, 'H', '700.00');
  await close(FIRST, tenth(2));
  [recovery] = submit({ caller: henan, recover: { payment: payments.A, file: 'JC-1' } });
  submit(revision(PHARMACY, 'C', 2, patient, '0.00'));
  bill(PHARMACY, 'D', '200.00');
  await close(SECOND, tenth(1));
  bill(PHARMACY, 'E', '30.00');
  const codes = Array.from({ length: PAYEES - 1 }, (_, at) => `P4103${String(at).padStart(7, '0')}`);
  const kind = 'INSTITUTION_KIND_PHARMACY';
  submit(
    ...codes.map(institution => ({
      caller: henan,
      register_institution: { institution, kind, area: '410300', wallet_open: true },
    })),
  );
  submit(...codes.map(code => revision(code, 'X', 1, patient, '1.00')));
  await goTo(Date.now());

  const names = `机构编码,机构名称,统筹区\n${PHARMACY},=示例大药房,410100\n${HOSPITAL},郑州市示例医院,410100\n`;
  writeFileSync(path('institutions.csv'), names);
  gongji(['load', 'institutions', path('institutions.csv'), '--province', '41']);
  await openOffices('41');
  finance = await signIn('ma.li');
  approver = await signIn('guo.wei');
});
after(() => Promise.all([finance.close(), approver.close()]));

/** @param {string} button */
async function download(button) {
  const { page } = finance;
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: button }).click()]);
  return readFileSync(await file.path());
}

/** @param {string} month Returns the pharmacy's row of the page. */
async function look(month) {
  await finance.visit(`month/${month}/payees`);
  const row = finance.page.locator('.balances tr', { hasText: PHARMACY });
  return (await row.locator('.number').allInnerTexts()).join(' ');
}

/** Sends the draft that finance has on the screen. Returns its address. */
async function send() {
  await finance.page.getByRole('button', { name: '提交复核' }).click();
  await finance.page.locator('[data-stage=waiting]').waitFor();
  return new URL(finance.page.url()).hash.slice(2);
}

/** @type {(address: string, stage?: string) => Promise<void>} */
async function approve(address, stage = 'done') {
  await approver.visit(address);
  await approver.page.locator('.paper button.primary').click();
  await approver.page.locator(`[data-stage=${stage}]`).waitFor();
  await finance.visit(address);
}

/** @param {string} month */
async function draftRun(month) {
  await finance.visit(`month/${month}/payees`);
  await finance.page.getByRole('button', { name: '发起拨付' }).click();
  await finance.page.locator('[data-stage=draft]').waitFor();
}

/** @type {(month: string, content: string) => Promise<void>} */
async function load(month, content) {
  await finance.visit(`month/${month}/payees`);
  const file = { name: '回盘.csv', mimeType: 'text/csv', buffer: Buffer.from(content) };
  await finance.page.locator('input[type=file]').setInputFiles(file);
}

/** @param {string} [failing] The bank pays the file of the run on the screen, except to one code. Returns its answer. */
async function transfer(failing) {
  const lines = String(await download('下载拨付清单（csv）'))
    .trim()
    .split('\r\n');
  const rows = lines.slice(1).map(line => line.replace(/["\t]/g, '').split(','));
  const answers = rows.map(([reference, , , , code, , amount]) => {
    if (code !== failing) bank.set(code, (bank.get(code) || 0) + Math.round(Number(amount) * 100));
    return `${reference},${amount},${code === failing ? '交易失败' : '交易成功'}\n`;
  });
  return `业务参考号,交易金额,交易状态\n${answers.join('')}`;
}

/** @type {(month: string, answer: string) => Promise<void>} */
async function record(month, answer) {
  await load(month, answer);
  await finance.page.locator('[data-stage=draft]').waitFor();
  await approve(await send());
}

test('a recovery and a cancellation after the close lower the headline, the capitals and the file', async () => {
  await finance.visit('month');
  await finance.page.locator('.payees li', { hasText: '应向定点医药机构拨付 825.50 元' }).waitFor();
  await finance.inspect('month-with-payees');
  assert.equal(await look(FIRST), '4,565.50 0.00 4,440.00 0.00 125.50 0.00 0.00');
  assert.match(await finance.title(), /拨付 825\.50 元/);
  await finance.inspectBoth('payees');
  const sheets = sheetsOf(await download('下载拨付表'));
  assert.deepEqual(Object.keys(sheets), ['拨付']);
  assert.deepEqual(sheets['拨付'][4].slice(0, 4), ['河南郑州', '=示例大药房', PHARMACY, '4565.5']);
  assert.ok(sheets['拨付'].flat().some(cell => /本次应付合计（大写）：.*捌佰贰拾伍元伍角/.test(cell)));
});

test('a run needs an approver, and its file loses the rows that the bank has answered', async () => {
  await draftRun(FIRST);
  assert.match(await finance.text('.preview'), /2 笔，共 825\.50 元[^]*首次/);
  await finance.inspectBoth('run-draft');
  const run = await send();
  await finance.visit(`month/${FIRST}/payees`);
  await finance.page.getByRole('button', { name: '发起拨付' }).click();
  await finance.page.locator('.payees .error a').waitFor();
  await approve(run);
  await finance.inspectBoth('run-done');
  assert.ok('拨付清单' in sheetsOf(await download('下载拨付清单（工作簿）')));
  const answer = await transfer(PHARMACY);
  assert.equal(await look(FIRST), '4,565.50 0.00 4,440.00 125.50 0.00 0.00 0.00');

  await load(FIRST, answer.replace('700.00', '70.00'));
  await finance.page.locator('.payees .error', { hasText: /第\s2\s行.*700\.00/ }).waitFor();
  await finance.inspect('payees-wrong-answer');
  await load(FIRST, answer);
  await finance.page.locator('[data-stage=draft]').waitFor();
  await finance.inspectBoth('results-draft');
  await approve(await send());
  await finance.visit(run);
  await finance.page.getByRole('button', { name: '下载拨付清单（csv）' }).click();
  await finance.page.locator('.downloads [data-state=failed]').waitFor();
  assert.equal(await look(FIRST), '4,565.50 0.00 4,440.00 0.00 125.50 0.00 0.00');
  await finance.inspectBoth('payees-after-a-failure');
});

test('a failed row returns in the next run, which no later month can skip', async () => {
  submit({ caller: { national: {} }, close_period: { month: THIRD } });
  assert.equal(await look(THIRD), '30.00 – 0.00 0.00 – – –');
  assert.match(await finance.text('main header'), /郑州：须先完成/);
  assert.equal(await look(SECOND), '−4,240.00 4,565.50 0.00 0.00 325.50 0.00 0.00');
  await draftRun(SECOND);
  await approve(await send());
  await record(SECOND, await transfer());
  assert.equal(bank.get(PHARMACY), 325_50);
  await look(FIRST);
  assert.match(await finance.title(), /已发起/);
});

test('a recovery before the approval takes the row out of the run, and leaves a debt', async context => {
  let began = Date.now();
  /** @param {string} step */
  const lap = step => context.diagnostic(`${PAYEES} payees, ${step}: ${-began + (began = Date.now())} ms`);
  await draftRun(THIRD);
  lap('page and draft');
  const run = await send();
  [secondRecovery] = submit({ caller: henan, recover: { payment: payments.D, file: 'JC-2' } });
  lap('sent for approval');
  await approve(run, 'partly_done');
  lap('approved');
  const answer = await transfer();
  lap('file');
  await record(THIRD, answer);
  lap("the bank's answer, with its approval");
  assert.deepEqual([bank.get(PHARMACY), bank.size], [325_50, 1 + PAYEES]);
  assert.equal(await look(THIRD), '30.00 0.00 200.00 0.00 0.00 0.00 170.00');
  assert.match(await finance.text('main header'), /机构欠款 170\.00 元/);
  await finance.inspect('payees-debt');
});

test('a suspension holds back what an appeal has won, and then the pharmacy has what stands', async () => {
  const party = { institution: PHARMACY };
  submit({ caller: henan, suspend: { party, reason: 'SUSPENSION_REASON_FALSE_SETTLEMENT', file: 'JC-3' } });
  submit({ caller: henan, withdraw_recovery: { recovery: secondRecovery, file: 'SS-1' } });
  assert.equal(await look(THIRD), '30.00 0.00 0.00 0.00 0.00 30.00 0.00');
  assert.match(await finance.text('.balances'), /已暂停联网结算，案号 JC-3/);
  await finance.inspect('payees-held');
  await draftRun(THIRD);
  await approve(await send());

  submit({ caller: henan, lift_suspension: { party, file: 'SS-2' } });
  await draftRun(THIRD);
  await approve(await send());
  await record(THIRD, await transfer());
  // B, D and E stand. A is recovered, and C is cancelled.
  assert.equal(bank.get(PHARMACY), 125_50 + 200_00 + 30_00);
  const listed = query('disbursements', THIRD, '--area', '410100').disbursements;
  assert.deepEqual(
    listed.map((/** @type {{amount: string, state: string}} */ row) => `${row.amount} ${row.state}`),
    ['0.00 DISBURSEMENT_STATE_EMPTY', '30.00 DISBURSEMENT_STATE_PAID'],
  );
});

test('an appeal against a recovery of a closed month is paid with the month of the appeal', async () => {
  submit({ caller: henan, withdraw_recovery: { recovery, file: 'SS-3' } });
  assert.equal(await look(THIRD), '30.00 0.00 0.00 30.00 0.00 0.00 0.00');
  // The appeal outweighs this recovery of a paid bill, so the pharmacy owes nothing.
  submit({ caller: henan, recover: { payment: payments.B, file: 'JC-4' } });
  assert.equal(await look(THIRD), '30.00 0.00 125.50 30.00 0.00 0.00 0.00');
  const running = dayAt(Date.now()).slice(0, 7);
  await close(running, tenth(-1));
  gongji(['statement', 'build', running, '--province', '41', '--out', path('statement')]);
  const page = readFileSync(`${path('statement')}/gongji-${running}-41-payees.csv`, 'utf8').replace(/["\t]/g, '');
  const [heads, ...rows] = page
    .trim()
    .split('\r\n')
    .map(line => line.split(','));
  assert.deepEqual(
    rows.map(row => [row[2], row[heads.indexOf('本次应付 to pay')]]),
    [[PHARMACY, '4254.50']],
  );
});
