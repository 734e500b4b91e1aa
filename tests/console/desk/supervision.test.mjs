// A supervisor finds an abuse without knowing any name, and the national office does without a shell.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { before, test } from 'node:test';
import { addresses, signIn } from './clerk.mjs';
import { dayAt, goTo, idsOf, LAST_MONTH, query, startLedger, submit } from './ledger.mjs';
import { openOffices, STAFF } from './office.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */

const PHARMACY = 'P41010000001', AREA = '410100', OWNER = '11010519491231002X', MASK = /110\*{11}002X/;
const stranger = randomUUID();
let owner = '', relation = '', payment = '', gift = '';

/** @type {(clerk: Clerk, path: string, body: object) => Promise<any>} The request of a page. */
const post = (clerk, path, body) => clerk.page.evaluate(async (/** @type {any} */ given) => (await fetch(given.path, { method: 'POST',
  headers: { 'content-type': 'application/json', 'gongji-desk': '1' }, body: JSON.stringify(given.body) })).json(), { path, body });

/** @type {(clerk: Clerk, transaction: object) => Promise<any>} */
const send = async (clerk, transaction) =>
  post(clerk, `/desk/items/${(await post(clerk, '/desk/items', { transactions: [transaction] })).id}/send`, {});

/** @type {(maker: Clerk, checker: Clerk, name: string, will: RegExp) => Promise<void>} Finishes the open form. */
async function finish(maker, checker, name, will) {
  await maker.press('下一步');
  assert.match(await maker.answer(), will);
  await maker.inspect(name);
  await maker.press('提交复核');
  await maker.sees('待复核');
  await checker.visit(new URL(maker.page.url()).hash.slice(2));
  assert.match(await checker.text('.preview'), will);
  await checker.press('复核通过');
  await checker.sees('已办理');
}

before(async () => {
  await startLedger();
  [owner] = idsOf(OWNER);
  const donors = [owner, ...Array.from({ length: 12 }, () => randomUUID())], caller = { agency: AREA };
  submit(...donors.map(person => ({ caller, enrol_person: { person, insurance: 'INSURANCE_EMPLOYEE', area: AREA } })),
    { caller: { agency: '320500' }, enrol_person: { person: stranger, insurance: 'INSURANCE_RESIDENT', area: '320500' } },
    { caller, credit_account: { person: owner, amount: '52000.00', period: LAST_MONTH } },
    { caller: { province: '41' }, register_institution: { institution: PHARMACY, kind: 'INSTITUTION_KIND_PHARMACY', area: AREA, wallet_open: true } });
  await goTo(Date.now());
  Object.assign(STAFF, { 'gao.jun': { name: '高军', office: '41', role: 'approver' }, 'qian.yu': { name: '钱宇', office: '410300', role: 'auditor' } });
  await openOffices('41', 'national');

  // This desk has no threshold for gifts.
  const clerk = await signIn('liu.yang');
  await post(clerk, '/desk/identify', { number: OWNER });
  for (const donor of donors.reverse()) {
    const { steps } = await send(clerk, { propose_relation: { donor, beneficiary: stranger, kinship: 'KINSHIP_SPOUSE' } });
    relation = `${steps[0].result.index}-0`;
  }
  gift = (await send(clerk, { set_quota: { relation, amount: '50000.00' } })).id;
  [payment] = submit({ caller: { institution: PHARMACY }, settle: { beneficiary: stranger, institution: PHARMACY, amount: '50000.00' } });
  await clerk.close();
});

test('a supervisor finds the case, its clerk and all her work', async () => {
  const supervisor = await signIn('guo.wei');
  await supervisor.visit('risks');
  assert.match(await supervisor.text('.case'), /13.名配偶.*50,000\.00.*P41010000001.*liu\.yang/s);
  await supervisor.inspectBoth('risks');
  await supervisor.press('河南郑州 liu.yang');
  await supervisor.sees('业务台账');
  assert.equal(await supervisor.page.locator('.items tbody tr').count(), 14);
  await supervisor.inspectBoth('office');
  const [download] = await Promise.all([supervisor.page.waitForEvent('download'), supervisor.press('全部导出')]);
  assert.match(readFileSync(await download.path(), 'utf8').split('\r\n')[1], new RegExp(`${gift}.*刘洋.*设置额度.*50,000\\.00.*已办理`));

  await supervisor.page.keyboard.type(`/${gift}\n`);
  await supervisor.sees(/额度已增加/);
  assert.match(await supervisor.text('.slip'), MASK);
  await supervisor.page.keyboard.type(`${OWNER}\n`);
  await supervisor.page.locator('.person', { hasText: '经办人 河南郑州 liu.yang' }).waitFor();
  assert.match(await supervisor.page.title(), MASK);
  assert.match(await supervisor.text('h1'), MASK);
  await supervisor.inspect('person-with-clerks');
  assert.deepEqual(addresses.filter(address => address.includes(OWNER.slice(0, -1))), []);
  await supervisor.close();
});

test('the auditor of another city sees none of it', async () => {
  const auditor = await signIn('qian.yu');
  assert.match(await auditor.text('main'), /没有符合条件的业务/);
  await auditor.visit('risks');
  await auditor.sees(/：0.条风险线索/);
  await auditor.close();
});

test('he suspends the pharmacy, and recovers the payment', async () => {
  const supervisor = await signIn('guo.wei'), colleague = await signIn('gao.jun');
  await supervisor.visit('risks');
  await supervisor.press('暂停该机构');
  await supervisor.sees('其他业务');
  await supervisor.choose('虚假结算', '虚假结算');
  await supervisor.fill('案号', 'JC-1');
  await finish(supervisor, colleague, 'suspend', /P41010000001.*虚假结算/s);
  assert.equal(query('institution', PHARMACY).institution.suspension.file, 'JC-1');

  await supervisor.visit('risks');
  await supervisor.press('追回付款');
  await supervisor.sees('其他业务');
  await supervisor.fill('案号', 'JC-1');
  await finish(supervisor, colleague, 'recover', /追回 50,000\.00/);
  assert.equal(query('payment', payment).payment.refunded, '50000.00');
  assert.equal(query('relation', relation).relation.unused, '50000.00');
  await Promise.all([supervisor.close(), colleague.close()]);
});

test('the nation opens an area, and sets a tariff, the holidays and the policy', async () => {
  const maker = await signIn('he.ping'), checker = await signIn('lin.tao');
  const tomorrow = dayAt(Date.now() + 2 * 86_400_000), year = String(Number(tomorrow.slice(0, 4)) + 1);
  await maker.visit('other');
  await maker.inspectBoth('other');
  /** @type {Array<[string, Record<string, string>, RegExp]>} */
  const work = [
    ['登记统筹区', { area: '４１９９００' }, /419900/],
    ['开通统筹区', { area: '419900', from: `${tomorrow} 9:00` }, /09:00:00/],
    ['设置缴费标准', { area: '419900', premium: 'PREMIUM_RESIDENT', year, effective: tomorrow, exactly: '400' }, /400\.00/],
    ['设置工作日历', { year, holidays: `${year}-10-01～${year}-10-03，${year}年1月1日` }, /01-01、.*10-01、.*10-02、.*10-03/],
    ['设置政策参数', { effective: tomorrow, 'policy.raise_max': '2000' }, /2,000\.00/],
  ];
  for (const [title, fields, will] of work) {
    await maker.visit('other');
    await maker.press(title);
    for (const [name, value] of Object.entries(fields)) {
      await maker.page.locator(`[name="${name}"]`)[name === 'premium' ? 'selectOption' : 'fill'](value);
    }
    await finish(maker, checker, new URL(maker.page.url()).hash.split('/')[2], will);
  }
  const { policy, versions } = query('policy');
  assert.deepEqual(versions[versions.length - 1].policy, { ...policy, raise_max: '2000.00' });
  assert.equal(query('calendar', year).calendar.holidays.length, 4);
  await Promise.all([maker.close(), checker.close()]);
});

test('an expired sign-on asks the clerk to sign in', async () => {
  const clerk = await signIn('liu.yang');
  await clerk.visit(`person/${owner}/close`);
  assert.match(await clerk.answer(), /注销医保钱包/);
  await clerk.page.route('**/desk/items/**', (/** @type {any} */ route) => route.fulfill({ status: 302, headers: { location: '/portal' } }));
  await clerk.press('确认办理');
  await clerk.sees('登录已过期');
  await clerk.close();
});
