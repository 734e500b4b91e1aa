// A supervisor finds an abuse without knowing any name, and the national office does without a shell.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { before, test } from 'node:test';
import { addresses, signIn } from './clerk.mjs';
import { dayAt, goTo, idsOf, LAST_MONTH, query, revision, startLedger, submit } from './ledger.mjs';
import { openOffices, STAFF } from './office.mjs';
import { until } from './programs.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */

const PHARMACY = 'P41010000001', AREA = '410100', OWNER = '11010519491231002X', MASK = /110\*{11}002X/;
const RISKS = `risks/${dayAt(Date.now()).slice(0, 7)}`;
const stranger = randomUUID();
let owner = '', relation = '', gift = '';
/** @type {string[]} */
let payments = [];

/** @type {(clerk: Clerk, path: string, body: object) => Promise<any>} The request of a page. */
const post = (clerk, path, body) => clerk.page.evaluate(async (/** @type {any} */ given) => (await fetch(given.path, { method: 'POST',
  headers: { 'content-type': 'application/json', 'gongji-desk': '1' }, body: JSON.stringify(given.body) })).json(), { path, body });

/** @type {(maker: Clerk, checker: Clerk, transaction: object) => Promise<any>} The checker approves whatever waits. */
async function send(maker, checker, transaction) {
  const { id } = await post(maker, '/desk/items', { transactions: [transaction] });
  const item = await post(maker, `/desk/items/${id}/send`, {});
  return item.state === 'waiting' ? post(checker, `/desk/items/${id}/approve`, {}) : item;
}

/** @type {(maker: Clerk, checker: Clerk, name: string, will: RegExp) => Promise<void>} Finishes the open form. */
async function finish(maker, checker, name, will) {
  await maker.press('下一步');
  assert.match(await maker.answer(), will);
  await maker.inspect(name);
  await maker.press('提交复核');
  await maker.sees('待复核');
  await checker.visit(new URL(maker.page.url()).hash.slice(2));
  assert.match(await checker.text('.preview'), will);
  await checker.inspect(`${name}-approval`);
  const { y, height } = await checker.page.getByRole('button', { name: '复核通过' }).boundingBox();
  assert.ok(y + height < 768, `the approval of ${name} needs scrolling`);
  await checker.press('复核通过');
  await checker.sees('已办理');
}

/** @param {Clerk} clerk True if a part of the page scrolls by itself. */
const hidesRows = ({ page }) => page.evaluate(() => [...document.querySelectorAll('main *')]
  .some(part => getComputedStyle(part).overflowY === 'auto' && part.checkVisibility() && part.scrollHeight > part.clientHeight));

before(async () => {
  await startLedger({ henanIsOutside: false });
  [owner] = idsOf(OWNER);
  const donors = [owner, ...Array.from({ length: 12 }, () => randomUUID())], caller = { agency: AREA };
  submit(...donors.map(person => ({ caller, enrol_person: { person, insurance: 'INSURANCE_EMPLOYEE', area: AREA } })),
    { caller: { agency: '320500' }, enrol_person: { person: stranger, insurance: 'INSURANCE_RESIDENT', area: '320500' } },
    { caller, credit_account: { person: owner, amount: '52000.00', period: LAST_MONTH } },
    { caller: { province: '41' }, register_institution: { institution: PHARMACY, kind: 'INSTITUTION_KIND_PHARMACY', area: AREA, wallet_open: true } });
  await goTo(Date.now());
  Object.assign(STAFF, { 'gao.jun': { name: '高军', office: '41', role: 'approver' }, 'qian.yu': { name: '钱宇', office: '410300', role: 'auditor' },
    'tang.xin': { name: '唐欣', office: '41', role: ['counter', 'finance', 'approver', 'auditor'] } });
  await openOffices('41', 'national');

  const clerk = await signIn('liu.yang');
  const accomplice = await signIn('gao.jun');
  await post(clerk, '/desk/identify', { number: OWNER });
  for (const donor of donors.reverse()) {
    const { steps } = await send(clerk, accomplice, { propose_relation: { donor, beneficiary: stranger, kinship: 'KINSHIP_SPOUSE' } });
    relation = `${steps[0].result.index}-0`;
  }
  gift = (await send(clerk, accomplice, { set_quota: { relation, amount: '50000.00' } })).id;
  payments = submit(...['30000.00', '19900.00', '100.00'].map((amount, at) => revision(PHARMACY, `B${at}`, 1, stranger, amount)));
  await Promise.all([clerk.close(), accomplice.close()]);
});

test('a supervisor finds the case, its clerk and all her work', async () => {
  const supervisor = await signIn('guo.wei');
  await supervisor.visit('risks');
  assert.equal(await supervisor.text('.tasks .primary'), LAST_MONTH, 'it opens on a whole month');
  await supervisor.press(RISKS.slice(-7));
  await supervisor.sees(/共济支付 50,000\.00/);
  assert.match(await supervisor.text('.cards'), /P41010000001\s+50,000\.00\s+0\.00.*liu\.yang/s);
  await supervisor.inspectBoth('risks');
  await supervisor.press('河南郑州 liu.yang');
  await supervisor.sees(/liu\.yang：/);
  assert.match(await supervisor.text('.case'), /P41010000001.*配偶.*30,000\.00/s);
  await supervisor.inspectBoth('case');
  await supervisor.press('查看该经办人的业务');
  await supervisor.sees('业务台账');
  assert.equal(await supervisor.page.locator('.items tbody tr').count(), 14);
  await supervisor.inspectBoth('office');
  const [download] = await Promise.all([supervisor.page.waitForEvent('download'), supervisor.press('全部导出为 csv')]);
  assert.match(readFileSync(await download.path(), 'utf8').split('\r\n')[1], new RegExp(`设置额度.*已办理.*,50000\\.00,.*刘洋.*${gift}`));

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
  await auditor.visit(RISKS);
  await auditor.sees(/共济支付 0\.00/);
  await auditor.close();
});

test('he suspends the pharmacy, and recovers the payments of its case in one item', async () => {
  const supervisor = await signIn('guo.wei'), colleague = await signIn('gao.jun');
  await supervisor.visit(RISKS);
  await supervisor.press(PHARMACY);
  await supervisor.sees(PHARMACY);
  await supervisor.press('暂停该机构');
  await supervisor.sees('其他业务');
  await supervisor.choose('虚假结算', '虚假结算');
  await supervisor.fill('案号', 'JC-1');
  await finish(supervisor, colleague, 'suspend', /P41010000001.*虚假结算/s);
  assert.equal(query('institution', PHARMACY).institution.suspension.file, 'JC-1');

  await supervisor.visit(RISKS);
  await supervisor.press(PHARMACY);
  await supervisor.page.getByRole('button', { name: '全选' }).click();
  await supervisor.page.locator(`[value="${payments[2]}"]`).uncheck();
  await supervisor.fill('案号', 'JC-1');
  await finish(supervisor, colleague, 'recover', /追回 49,900\.00.*JC-1.*P41010000001.*2 笔/s);
  assert.deepEqual(payments.map(payment => query('payment', payment).payment.refunded), ['30000.00', '19900.00', '0.00']);
  assert.equal(query('relation', relation).relation.unused, '0.00');

  for (const [term, count] of /** @type {const} */ ([['c-1', 2], [payments[2], 0], [payments[1], 1]])) {
    await supervisor.visit('office');
    await supervisor.fill('业务单号', term);
    await supervisor.page.keyboard.press('Enter');
    await until(`${term} finds ${count} items`, async () => await supervisor.page.locator('.items tbody tr').count() === count);
  }
  const [download] = await Promise.all([supervisor.page.waitForEvent('download'), supervisor.press('全部导出为 csv')]);
  assert.match(readFileSync(await download.path(), 'utf8').split('\r\n')[1], new RegExp(`${stranger}\t","${owner}\t`));
  await Promise.all([supervisor.close(), colleague.close()]);
});

test('the approver of many recoveries sees their institutions, days and patients on one screen', async () => {
  const donor = randomUUID(), patients = [randomUUID(), randomUUID(), randomUUID()], caller = { agency: AREA };
  const pharmacies = [2, 3, 4, 5, 6].map(number => `P4101000000${number}`);
  submit(...[donor, ...patients].map(person => ({ caller, enrol_person: { person, insurance: 'INSURANCE_EMPLOYEE', area: AREA } })),
    { caller, credit_account: { person: donor, amount: '9000.00', period: LAST_MONTH } },
    ...pharmacies.map(institution =>
      ({ caller: { province: '41' }, register_institution: { institution, kind: 'INSTITUTION_KIND_PHARMACY', area: AREA, wallet_open: true } })));
  const relations = submit(...patients.map(beneficiary => ({ caller, propose_relation: { donor, beneficiary, kinship: 'KINSHIP_CHILD' } })));
  submit(...relations.map(one => ({ caller, set_quota: { relation: one, amount: '3000.00' } })));
  // The last pharmacy takes the most.
  const bills = Array.from({ length: 120 }, (_, at) => ({ beneficiary: patients[at % 3], institution: pharmacies[at % 5], amount: `${1 + at % 5}0.00` }));
  const paid = submit(...bills.map((bill, at) => revision(bill.institution, `B${at}`, 1, bill.beneficiary, bill.amount)));
  const today = dayAt(Date.parse(query('payment', paid[119]).payment.at));

  const maker = await signIn('guo.wei'), checker = await signIn('tang.xin');
  await maker.visit(`risks/${today.slice(0, 7)}/donor/${donor}`);
  assert.equal(await hidesRows(maker), false);
  await maker.press('全选 120 笔');
  await maker.inspect('case-many');
  await maker.page.locator('[name=file]').fill('JC-2');
  await maker.press('下一步');
  await maker.answer();
  await maker.page.getByRole('button', { name: '提交复核' }).click();
  await maker.sees('待复核');
  const address = new URL(maker.page.url()).hash.slice(2);
  await maker.close();

  await checker.visit(address);
  await checker.page.locator('.preview .facts', { hasText: 'P4101' }).waitFor();
  assert.match(await checker.text('.preview .facts'),
    new RegExp(`JC-2.*P41010000006、P41010000005、P41010000004 等 5 家.*120 笔.*3 名.*${today}.*3,600\\.00`, 's'));
  await checker.inspectBoth('recover-many-approval');
  for (const name of ['复核通过', '退回']) {
    const { y, height } = await checker.page.getByRole('button', { name }).boundingBox();
    assert.ok(y + height <= 768, `${name} needs scrolling`);
  }
  await checker.press('逐笔查看全部 120 笔');
  const rows = await checker.page.locator('.preview tbody tr').allInnerTexts();
  assert.deepEqual(rows.map((/** @type {string} */ row) => row.split(/\s+/).join(' ')).sort(),
    bills.map((bill, at) => `${paid[at]} ${today} ${bill.beneficiary.slice(0, 8)}…${bill.beneficiary.slice(-4)} ${bill.institution} ${bill.amount}`).sort());
  assert.equal(await hidesRows(checker), false);
  await checker.page.getByRole('button', { name: '复核通过' }).click();
  await checker.sees('已办理');
  assert.match(await checker.text('.slip'), /JC-2.*等 5 家.*120 笔.*3,600\.00/s);
  await checker.inspect('recover-many-slip');
  await checker.close();
});

test('a login with every role sees all its tabs whole', async () => {
  const clerk = await signIn('tang.xin');
  for (const lang of ['zh', 'en']) {
    for (const width of [1366, 1024, 800]) {
      await clerk.page.setViewportSize({ width, height: 768 });
      const { tabs, clipped, rows } = await clerk.page.evaluate(() => {
        // The widest count that an inbox is likely to have.
        document.querySelector('.tabs .count')?.replaceChildren('99');
        const links = [...document.querySelectorAll('.tabs a:not([hidden])')];
        const isClipped = (/** @type {Element} */ part) => {
          const { left, right, top, bottom } = part.getBoundingClientRect();
          return [left + 1, right - 1].some(x => !part.contains(document.elementFromPoint(x, (top + bottom) / 2)));
        };
        return { tabs: links.length, rows: new Set(links.map(link => link.getBoundingClientRect().top)).size,
          clipped: [...links, ...document.querySelectorAll('.top > button')].filter(isClipped).map(part => part.textContent) };
      });
      assert.deepEqual({ tabs, clipped }, { tabs: 11, clipped: [] }, `${lang} at ${width}`);
      if (width === 1366) assert.equal(rows, 1, lang);
      await clerk.inspect(`all-tabs-${width}`);
    }
    await clerk.switchLanguage();
  }
  await clerk.close();
});

test('the nation opens an area, and changes single values of its settings', async () => {
  const maker = await signIn('he.ping'), checker = await signIn('lin.tao');
  const tomorrow = dayAt(Date.now() + 2 * 86_400_000), year = String(Number(tomorrow.slice(0, 4)) + 1);
  await maker.visit('other');
  await maker.inspectBoth('other');
  /** @type {Array<[string, Record<string, string>, RegExp]>} */
  const work = [
    ['register_area', { area: '４１９９００' }, /419900/],
    ['set_area_open', { area: '419900', from: `${tomorrow} 9:00`, until: `${year}-02-01` }, /09:00.起.*未开通\s+开通至.\d+-02-01/s],
    ['set_area_open', { from: `${year}-03-01`, area: '419900' }, /未开通\s+长期开通/],
    ['set_tariff', { area: '419900', premium: 'PREMIUM_RESIDENT', year, effective: tomorrow, exactly: '400' }, /未设置\s+400\.00/],
    ['set_calendar', { year, holidays: `${year}-10-01～${year}-10-03` }, /10-01~.*10-03\s+普通日期\s+节假日/],
    [`set_calendar/${year}`, { holidays: `${year}-10-01~${year}-10-03，${year}年1月1日` }, /新值\s+\d+-01-01\s+普通日期/],
    ['set_policy', { effective: `${year}-03-01`, 'policy.raise_max': '2000' }, /新值\s+单次额度上限（元）\s+不限\s+2,000\.00/],
    ['set_policy', { 'policy.own_account_first': 'false', effective: `${year}-04-01` }, /新值\s+先用个人账户\s+是\s+否/],
    ['set_policy', { effective: tomorrow, 'policy.hold_ms': '45' }, /同时写入已排定于.*03-01.*04-01.*30\s+45/s],
  ];
  for (const [address, fields, will] of work) {
    await maker.visit(`${address.startsWith('set_') ? 'settings' : 'other'}/${address}`);
    // The form has begun with a version.
    if (/policy|\//.test(address)) await maker.page.waitForFunction(() => [...document.querySelectorAll('input')].filter(one => one.value).length > 1);
    for (const [name, value] of Object.entries(fields)) {
      await maker.page.locator(`[name="${name}"]`)[/premium|first/.test(name) ? 'selectOption' : 'fill'](value);
    }
    await finish(maker, checker, address.split('/')[0], will);
  }
  const { policy, versions } = query('policy'), held = { ...policy, hold_ms: '2700000' }, capped = { ...held, raise_max: '2000.00' };
  const byDate = new Map(versions.map((/** @type {Api.PolicyVersion} */ version) => [version.effective, version.policy]));
  assert.deepEqual([...byDate.values()].slice(-3), [held, capped, { ...capped, own_account_first: false }]);
  assert.equal(query('calendar', year).calendar.holidays.length, 4);
  await maker.visit('settings/419900');
  assert.match(await maker.text('main'), /400\.00.*单次额度上限（元）\s+不限\s+\d+-03-01.起：2,000\.00/s);
  assert.match(await maker.text('main'), /停办额度开始\s+不停办/);
  await maker.inspectBoth('settings');
  await maker.press('修改');
  await maker.page.locator('.editing').waitFor();
  assert.equal(await maker.text('.tabs [aria-current]'), '参数');
  await maker.inspect('set_area_terms');
  await Promise.all([maker.close(), checker.close()]);
});

test('a form of a setting keeps only what was typed, and a refusal names the field or the day', async () => {
  const maker = await signIn('he.ping'), year = Number(dayAt(Date.now() + 2 * 86_400_000).slice(0, 4)) + 1;
  const field = (/** @type {string} */ name) => maker.page.locator(`[name="${name}"]`);
  const begun = (/** @type {string} */ name) => until(`${name} has a value`, () => field(name).inputValue());
  const there = async () => {
    await maker.switchLanguage();
    await maker.page.reload();
    await maker.sees(/./);
    await maker.switchLanguage();
  };
  await maker.visit('settings/set_policy');
  await begun('policy.refund_days');
  await field('policy.refund_days').fill('90');
  await field('effective').fill(dayAt(Date.now()));
  const [, example] = /今天生效的，请写明时刻.*例如 (.*)。/.exec(await maker.check()) || [];
  await maker.inspect('set_policy-today');
  await field('effective').fill(example);
  assert.match(await maker.check(), /退费期限（天）\s+不限\s+90/);
  await field('effective').fill(`${year}-03-01`);
  assert.match(await maker.check(), /同一时间已排定另一项变更.*予保留/);
  await maker.inspect('set_policy-same-time');

  await field('effective').fill(`${year}-06-01`);
  await until('the form has the version of June', async () => await field('policy.raise_max').inputValue() === '2000.00');
  // A colleague changes another value meanwhile.
  const june = { ...query('policy').versions.at(-1).policy, proposal_days: 20 };
  submit({ caller: { national: {} }, set_policy: { effective: `${year}-05-01T00:00:00+08:00`, policy: june } });
  await there();
  await begun('policy.proposal_days');
  await maker.press('下一步');
  await maker.answer();
  assert.deepEqual(await maker.page.locator('.changes tbody tr').allInnerTexts(), ['退费期限（天）\t不限\t90']);

  for (const [name, value, words] of /** @type {const} */ ([['hold_ms', '999999', /“预授权有效时间（分钟）”应在.*之间/],
    ['refund_days', '99999999999', /退费期限（天） ?过大/]])) {
    await field(`policy.${name}`).fill(value);
    assert.match(await maker.check(), words);
    assert.equal(await maker.page.locator(':focus').getAttribute('name'), `policy.${name}`);
  }
  await maker.inspectBoth('set_policy-refused', () => begun('policy.proposal_days'));

  await maker.visit(`settings/set_calendar/${year}`);
  await begun('holidays');
  await field('holidays').fill(`${year}-10-01~${year}-10-03`);
  await there();
  await maker.press('下一步');
  assert.match(await maker.answer(), /-01-01\s+节假日\s+普通日期/);
  await field('workdays').fill(`${year + 1}-01-02`);
  assert.match(await maker.check(), new RegExp(`${year + 1}-01-02 不在`));
  await maker.close();
});

test('the only approver is told that nobody could approve his own item', async () => {
  const approver = await signIn('lin.tao');
  await approver.visit('other/suspend');
  assert.match(await approver.text('.panel'), /没有其他人可以复核/);
  assert.equal(await approver.page.locator('main input').count(), 0);
  await approver.inspectBoth('no-approver');
  const suspend = { party: { institution: 'P41010000002' }, reason: 'SUSPENSION_REASON_OTHER', file: 'JC-3' };
  assert.equal((await post(approver, '/desk/items', { transactions: [{ suspend }] })).error.reason, 'NO_APPROVER');
  await approver.close();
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
