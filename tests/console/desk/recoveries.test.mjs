// A pharmacy is found out after its month was closed. Its bills are revisions, and Jiangsu's own book keeps the donor's account.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { accounts, startBridge } from './book.mjs';
import { signIn } from './clerk.mjs';
import { dayAt, goTo, LAST_MONTH, revision, startLedger, submit } from './ledger.mjs';
import { openOffices, STAFF } from './office.mjs';
import { until } from './programs.mjs';
import { sheetsOf } from './workbook.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */

const PHARMACY = 'P41010000001';
const CASE = `risks/${LAST_MONTH}/institution/${PHARMACY}`;
const NOTE = '=1+1 已核 ok';
const [donor, patient] = [randomUUID(), randomUUID()];

/** @type {string[]} */
let payments;
/** @type {Clerk} */
let maker;
/** @type {Clerk} */
let checker;
let item = '';

before(async () => {
  await startLedger();
  accounts.set(donor, { balance: 9000_00, frozen: 0, spent: 0, version: '' });
  await startBridge();
  const caller = { agency: '320500' };
  const pharmacy = { institution: PHARMACY, kind: 'INSTITUTION_KIND_PHARMACY', area: '410100', wallet_open: true };
  const [relation] = submit(
    { caller, enrol_person: { person: donor, insurance: 'INSURANCE_EMPLOYEE', area: '320500' } },
    {
      caller: { agency: '410100' },
      enrol_person: { person: patient, insurance: 'INSURANCE_RESIDENT', area: '410100' },
    },
    { caller: { province: '41' }, register_institution: pharmacy },
    { caller, propose_relation: { donor, beneficiary: patient, kinship: 'KINSHIP_PARENT' } },
  ).slice(-1);
  // The bridge has the true time, so it cannot fund an application in the last month.
  submit({ caller: { province: '32' }, fund_quota: { relation, amount: '6000.00', reference: 'DJ-1' } });
  payments = submit(...Array.from({ length: 150 }, (_, at) => revision(PHARMACY, `B${at}`, 1, patient, '38.00')));
  await goTo(Date.now());
  await until('the book has spent the bills', () => accounts.get(donor)?.spent === 5700_00);
  submit({ caller: { national: {} }, close_period: { month: LAST_MONTH } });
  STAFF['gao.jun'] = { name: '高军', office: '41', role: 'approver' };
  await openOffices('41');
  maker = await signIn('guo.wei');
  checker = await signIn('gao.jun');
});
after(() => Promise.all([maker.close(), checker.close()]));

/** @type {(clerk: Clerk, button: string) => Promise<Buffer>} */
async function download({ page }, button) {
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: button }).click()]);
  return readFileSync(await file.path());
}

test('Back, a reload and another language keep the ticks and the case number', async () => {
  const { page } = maker;
  await maker.visit(CASE);
  await maker.press('全选');
  for (const id of payments.slice(0, 3)) await page.locator(`[value="${id}"]`).uncheck();
  await page.locator('[name=file]').fill('007');
  await page.locator('[name=note]').fill(NOTE);
  const away = async () => {
    await page.locator(`a[href="#/payment/${payments[0]}"]`).click();
    await maker.sees('共济支付 38.00');
    await page.goBack();
  };
  for (const leave of [away, () => page.reload(), () => maker.switchLanguage(), () => maker.switchLanguage()]) {
    await leave();
    await maker.sees(PHARMACY);
    assert.deepEqual(
      [await page.locator('.case :checked').count(), await page.locator('[name=file]').inputValue()],
      [147, '007'],
    );
  }
  await page.getByRole('button', { name: '下一步' }).click();
  assert.match(await maker.answer(), /追回 5,586\.00[^]*扣两次/);
  await page.getByRole('button', { name: '提交复核' }).click();
  await maker.sees('待复核');
  item = new URL(page.url()).hash.slice(2);

  await page.goBack();
  await maker.sees(PHARMACY);
  assert.deepEqual(
    await Promise.all(['.case input', '.case :checked'].map(boxes => page.locator(boxes).count())),
    [3, 0],
  );
  assert.match(await maker.text('main'), /追回记录[^]*案号 007，147 笔结算，5,586\.00 元[^]*待/);
  await maker.inspectBoth('case-waiting');
});

test('one changed payment is named and left out, and the others return to the book', async () => {
  submit(revision(PHARMACY, 'B70', 2, patient, '37.99', true));
  await checker.visit(item);
  assert.match(
    await checker.text('.preview'),
    new RegExp(`其中 1 项不能办理[^]*追回 5,548\\.00[^]*本次未追回\\s+${payments[70]}`),
  );
  await checker.inspectBoth('recover-changed');
  await checker.page.getByRole('button', { name: '复核通过' }).click();
  await checker.sees(/147.项中已办理 146.项/);
  assert.match(await checker.text('.slip'), new RegExp(`5,548\\.00[^]*本次未追回\\s+${payments[70]}`));
  await checker.inspect('recover-partly');
  await until('the book has the money back', () => accounts.get(donor)?.spent === 5700_00 - 5548_00 - 1);
  await maker.visit('mine');
  assert.match(await maker.text('.items'), /部分办理/);
});

test('the case shows the suspension, and finance sees both beside what the closed month says', async () => {
  const suspend = { party: { institution: PHARMACY }, reason: 'SUSPENSION_REASON_FALSE_SETTLEMENT', file: 'JC-2' };
  submit({ caller: { province: '41' }, suspend });
  await maker.visit(CASE);
  assert.match(await maker.text('main'), /已暂停联网结算，案号 JC-2[^]*5,548\.00 元[^]*部分办理/);
  await maker.inspectBoth('case-recovered');

  const finance = await signIn('ma.li');
  await finance.visit(`month/${LAST_MONTH}/payees`);
  assert.match(
    await finance.text('.balances'),
    /已暂停联网结算，案号 JC-2\s+5,700\.00\s+0\.00\s+5,548\.01\s+0\.00\s+0\.00\s+151\.99/,
  );
  const [heads, row] = sheetsOf(await download(finance, '下载拨付表'))['拨付'].slice(2);
  assert.deepEqual(
    ['本月发生额', '此后追回', '本次应付', '暂缓支付', '暂停结算文号'].map(head => row[heads.indexOf(head)]),
    ['5700', '5548', '', '151.99', 'JC-2'],
  );
  await finance.close();
});

test('the filter of the items is kept, says why it finds nothing, and exports what was typed as text', async () => {
  const { page } = checker;
  /** @type {(values: Record<string, string>, said: RegExp) => Promise<void>} */
  async function find(values, said) {
    for (const [name, value] of Object.entries(values)) await page.locator(`main [name=${name}]`).fill(value);
    await page.keyboard.press('Enter');
    await page.locator('main', { hasText: said }).waitFor();
  }
  await checker.visit('office');
  await find({ from: dayAt(Date.now() + 2 * 86_400_000) }, /截止日期不能早于/);
  await find({ term: '００７', clerk: 'ma.li' }, /没有符合条件的业务。.*完整的账号/);
  await find({ clerk: 'Ｇuo.Wei' }, /部分办理/);
  await page.locator('.items a').click();
  await checker.sees('146');
  await page.goBack();
  await checker.sees('业务台账');
  assert.deepEqual(
    [await page.locator('[name=term]').inputValue(), await page.locator('.items a').count()],
    ['００７', 1],
  );
  await checker.inspectBoth('office-found');

  const rows = sheetsOf(await download(checker, '全部导出为工作簿'))['业务台账'].slice(3);
  const done = rows.filter(row => row[2] === '已办理');
  assert.deepEqual(
    [rows.length, done.length, done[0][3], done[0][5], done[0][16], done[0][20]],
    [147, 146, '38', '007', PHARMACY, NOTE],
  );
  const [, line] = String(await download(checker, '全部导出为 csv')).split('\r\n');
  assert.ok(line.includes(',38.00,"","007\t",') && line.includes(`"\t${NOTE}"`), line);
});
