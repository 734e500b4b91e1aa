// Bills as they stand, the money of relations, and recoveries that are withdrawn. Jiangsu's own book keeps its donors' accounts,
// and the ledger keeps those of Henan.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { accounts, startBridge } from './book.mjs';
import { addresses, signIn } from './clerk.mjs';
import { approve, as, begin, finish, isPlain } from './counter.mjs';
import { dayAt, goTo, HOSPITALS, LAST_MONTH, query, revision, startLedger, submit } from './ledger.mjs';
import { openOffices, STAFF } from './office.mjs';
import { until } from './programs.mjs';
import { sheetsOf } from './workbook.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */
/** @typedef {{donor: string, patient: string, relation: string}} Family */

const HOSPITAL = HOSPITALS[410100];
const PHARMACY = 'P41010000001';
const SUZHOU = { agency: '320500' };
const ZHENGZHOU = { agency: '410100' };

/** @type {Clerk} */
let suzhou;
/** @type {Clerk} */
let maker;
/** @type {Clerk} */
let checker;
/** The pharmacy's bill of the last month, of which 100.00 were recovered in that month. */
let oldBill = '';

/** @type {(caller: {agency: string}, patient?: string) => Family} Binds a new donor of an area to a patient in Zhengzhou. */
function bind(caller, known) {
  const donor = randomUUID();
  const patient = known || randomUUID();
  const resident = { person: patient, insurance: 'INSURANCE_RESIDENT', area: ZHENGZHOU.agency };
  const [relation] = submit(
    { caller, enrol_person: { person: donor, insurance: 'INSURANCE_EMPLOYEE', area: caller.agency } },
    ...(known ? [] : [{ caller: ZHENGZHOU, enrol_person: resident }]),
    { caller, propose_relation: { donor, beneficiary: patient, kinship: 'KINSHIP_PARENT' } },
  ).slice(-1);
  return { donor, patient, relation };
}

/** @type {(yuan: number) => Promise<Family>} The donor is in Jiangsu's book, which freezes her quota. */
async function inJiangsu(yuan) {
  const family = bind(SUZHOU);
  accounts.set(family.donor, { balance: 9000_00, frozen: 0, spent: 0, version: '' });
  submit({ caller: SUZHOU, set_quota: { relation: family.relation, amount: yuan.toFixed(2) } });
  await until('the quota is funded', () => query('relation', family.relation).relation.limit === yuan.toFixed(2));
  return family;
}

/** @type {(yuan: number, patient?: string) => Family} The donor is in Henan, and gives all that she has. */
function inHenan(yuan, patient) {
  const family = bind(ZHENGZHOU, patient);
  const amount = yuan.toFixed(2);
  submit(
    { caller: ZHENGZHOU, credit_account: { person: family.donor, amount, period: LAST_MONTH } },
    { caller: ZHENGZHOU, set_quota: { relation: family.relation, amount } },
  );
  return family;
}

/** @type {Map<string, number>} The highest revision of each bill. */
const revisions = new Map();

/** @type {(family: Family, number: string, amounts: number[], institution?: string) => string} Returns the id of the first revision. */
function bill({ patient }, number, amounts, institution = HOSPITAL) {
  const ids = amounts.map(yuan => {
    revisions.set(number, (revisions.get(number) || 0) + 1);
    return submit(revision(institution, number, Number(revisions.get(number)), patient, yuan.toFixed(2)))[0];
  });
  return ids[0];
}

/** @type {(payment: string, amount: string, file: string) => string} */
const recover = (payment, amount, file) => submit({ caller: ZHENGZHOU, recover: { payment, amount, file } })[0];

/** @type {(family: Family, amount: string) => unknown} The donor gives recovered money away, so it cannot be taken again. */
const giveAway = ({ relation }, amount) => submit({ caller: ZHENGZHOU, set_quota: { relation, amount } });

before(async () => {
  await startLedger({ henanIsOutside: false });
  const pharmacy = { institution: PHARMACY, kind: 'INSTITUTION_KIND_PHARMACY', area: '410100', wallet_open: true };
  submit({ caller: { province: '41' }, register_institution: pharmacy });
  const family = inHenan(500);
  const recovery = recover(bill(family, 'OLD-1', [500]), '300.00', 'JC-1');
  giveAway(family, '300.00');
  submit({ caller: ZHENGZHOU, withdraw_recovery: { recovery, file: 'SS-1' } });
  oldBill = bill(inHenan(200), 'OLD-2', [200], PHARMACY);
  recover(oldBill, '100.00', 'JC-2');
  await goTo(Date.now());
  submit({ caller: { national: {} }, close_period: { month: LAST_MONTH } });
  await startBridge();
  STAFF['gao.jun'] = { name: '高军', office: '41', role: 'approver' };
  await openOffices('32', '41');
  [suzhou, maker, checker] = [await signIn('li.na'), await signIn('guo.wei'), await signIn('gao.jun')];
});
after(() => Promise.all([suzhou, maker, checker].map(clerk => clerk.close())));

/** @type {(clerk: Clerk, title: string) => Promise<string[]>} The rows of a list of bills, from each bill's number on. */
async function rowsOf({ page }, title) {
  /** @type {string[]} */
  const rows = await page.locator('section.list', { hasText: title }).locator('tbody tr').allInnerTexts();
  return rows.map(row => row.replace(/\s+/g, ' ').replace(/^.*单据号 /, ''));
}

/**
 * Fails unless the pages of both parties have the sums of the relation that Jiangsu's book has.
 * @param {Family} family
 * @param {{granted: number, spent: number, frozen: number}} yuan What the book comes to.
 */
async function agreesWithBook({ donor, patient }, { granted, spent, frozen }) {
  const book = () => [accounts.get(donor)?.spent, accounts.get(donor)?.frozen].join();
  await until('the book has caught up', () => book() === [spent * 100, frozen * 100].join());
  await suzhou.visit(`person/${donor}`);
  await maker.visit(`person/${patient}`);
  for (const clerk of [suzhou, maker]) {
    const [words, ...cells] = await clerk.page.locator('.family td').allInnerTexts();
    const [given, paid, returned, left, retained] = [...cells, /另有 (\S+)\s元尚未解冻/.exec(words)?.[1] || ''].map(
      text => Number(text.replace(/[^\d.]/g, '')),
    );
    assert.deepEqual([given, paid, left + retained, returned], [granted, spent, frozen, granted - spent - frozen]);
    await isPlain(clerk);
  }
}

/** @type {(clerk: Clerk, button: string) => Promise<Buffer>} */
async function download({ page }, button) {
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: button }).click()]);
  return readFileSync(await file.path());
}

/** @type {(payment: string, file: string, will: RegExp) => Promise<string>} Returns the item, which waits for its approver. */
async function prepareWithdrawal(payment, file, will) {
  await maker.visit(`payment/${payment}`);
  await maker.press('撤回追回');
  await maker.sees('其他业务');
  await maker.fill('案号', file);
  return finish(maker, will, '撤回追回：待复核');
}

test('a person has one row for each bill as it stands, and its present amount finds it', async () => {
  const family = await inJiangsu(500);
  bill(family, 'A1', [80, 120, 60, 0]);
  const raised = bill(family, 'A2', [500, 700]);
  const short = 'A2 未能全额支付的原因 子女：额度已用完 700.00 500.00';
  await maker.visit(`person/${family.patient}`);
  assert.deepEqual(await rowsOf(maker, '共济消费记录'), [`${short} – 已结算`, 'A1 0.00 – – 已撤销']);

  /** @type {(typed: string, said: string) => Promise<string[]>} */
  async function find(typed, said) {
    await maker.fill('按金额查找', typed);
    await maker.page.keyboard.press('Enter');
    await maker.page.locator('section.list', { hasText: said }).waitFor();
    return rowsOf(maker, '共济消费记录');
  }
  assert.deepEqual(await find('120', '没有金额为 120.00 元的单据'), []);
  assert.deepEqual(await find('７００元', 'A2'), [`${short} – 已结算`]);
  assert.deepEqual(await find('七百', '请输入金额'), []);
  assert.equal((await find(' ', 'A1')).length, 2);

  recover(raised, '50.00', 'JC-3');
  await maker.visit(`person/${family.patient}`);
  assert.match((await rowsOf(maker, '共济消费记录'))[0], / 700\.00 500\.00 50\.00 有追回$/);
  await maker.inspectBoth('bills-patient');
  await suzhou.visit(`person/${family.donor}`);
  assert.deepEqual(
    await rowsOf(suzhou, '亲属的消费记录'),
    ['A2 – 500.00 其中本人共济 450.00 50.00 有追回', 'A1 – – – 已撤销'],
    "the donor's office does not see the amount of a bill",
  );
  await suzhou.inspectBoth('bills-donor');
});

test('a donor who shares a bill sees her part, and a search goes beyond the first page', async () => {
  const first = inHenan(100);
  const second = inHenan(900, first.patient);
  bill(first, 'B', [250]);
  submit(...Array.from({ length: 25 }, (_, at) => revision(HOSPITAL, `B${at}`, 1, first.patient, '1.00')));
  await maker.visit(`person/${second.donor}`);
  assert.equal((await rowsOf(maker, '亲属的消费记录')).length, 20);
  await maker.fill('按金额查找', '250');
  await maker.page.keyboard.press('Enter');
  await maker.page.getByText('其中本人共济').waitFor();
  assert.deepEqual(await rowsOf(maker, '亲属的消费记录'), ['B 250.00 250.00 其中本人共济 150.00 – 已结算']);
});

test('a bill says why cash is left, also if its last revision has moved no money', async () => {
  /** @type {(payment: string) => Promise<string>} */
  const reasons = payment => maker.visit(`payment/${payment}`).then(() => maker.text('.passed'));
  assert.match(
    await reasons(bill(await inJiangsu(500), 'C1', [500, 700])),
    /其中 200\.00 元未能共济\s+子女：额度已用完/,
  );
  await isPlain(maker);
  await maker.inspectBoth('bill-unmoved');
  assert.match(await reasons(bill(inHenan(500), 'C2', [300, 800, 650])), /其中 150\.00 元未能共济\s+子女：额度已用完/);

  const family = inHenan(400);
  const payment = bill(family, 'C3', [400, 100]);
  bill(family, 'C4', [300]);
  bill(family, 'C3', [400]);
  assert.match(await reasons(payment), /其中 300\.00 元未能共济\s+子女：额度已用完/);
});

test("both parties' pages agree with the book after revisions that move no money", async () => {
  const family = await inJiangsu(500);
  await agreesWithBook(family, { granted: 500, spent: 0, frozen: 500 });
  assert.equal(await suzhou.title(), '共济给父母 · 剩余额度 500.00 元');
  assert.equal(await maker.title(), '由子女共济 · 本人可用额度 500.00 元');
  for (const [asked, spent] of [
    [300, 300],
    [800, 500],
    [650, 500],
    [700, 500],
    [400, 400],
    [400, 400],
  ]) {
    bill(family, 'N', [asked]);
    await agreesWithBook(family, { granted: 500, spent, frozen: 500 - spent });
    assert.match(
      (await rowsOf(maker, '共济消费记录')).join(),
      new RegExp(`^N .*${asked}\\.00 ${spent}\\.00 – 已结算$`),
    );
    assert.deepEqual(await rowsOf(suzhou, '亲属的消费记录'), [`N – ${spent}.00 – 已结算`]);
  }
  for (const clerk of [suzhou, maker]) await clerk.hasInView('.family, section.list, aside .facts');
  await suzhou.hasInView('.tasks');
});

test('they agree after a refund is undone in an ended relation, and retained money is not listed twice', async () => {
  const family = await inJiangsu(7000);
  bill(family, 'D', [300, 0]);
  submit({ caller: SUZHOU, release_relation: { relation: family.relation } });
  await agreesWithBook(family, { granted: 7000, spent: 0, frozen: 300 });
  assert.equal((await suzhou.text('main')).match(/300\.00/g)?.length, 1);
  await suzhou.inspectBoth('relation-ended');

  submit(revision(HOSPITAL, 'D', 3, family.patient, '300.00', true));
  await agreesWithBook(family, { granted: 7000, spent: 300, frozen: 0 });
  assert.deepEqual(await rowsOf(maker, '共济消费记录'), ['D 300.00 300.00 – 已结算']);
});

test('a quota with retained money says which part can be taken back today', async () => {
  const family = await inJiangsu(1000);
  const caller = { institution: HOSPITAL };
  const [payment] = submit({
    caller,
    settle: { beneficiary: family.patient, institution: HOSPITAL, amount: '400.00' },
  });
  submit({ caller, track_cancellation: { payment, reference: 'CX-1', step: 'CANCELLATION_STEP_SENT' } });
  await suzhou.visit(`person/${family.donor}`);
  await begin(suzhou, '收回误设额度');
  await suzhou.fill('收回金额', '1000');
  await suzhou.fill('案号', 'YB-3');
  assert.match(
    await suzhou.check(),
    /400\.00 元来自近期退费，\d{4}-\S+ 起方可收回。其余部分今天即可收回|最多可填 600\.00/,
  );
  await suzhou.hasInView('.error:not(:empty)');
  await suzhou.inspect('recall-retained');
  await suzhou.fill('收回金额', '600');
  assert.match(await suzhou.check(), /收回未使用的额度 600\.00 元/);
});

test('an institution and a relative elsewhere appear with the names that the ledger has', async () => {
  const family = await inJiangsu(100);
  const payment = bill(family, 'P', [60]);
  await as('liu.yang', async clerk => {
    await clerk.page.route(`**/v1/institutions/${HOSPITAL}`, (/** @type {any} */ route) =>
      route.fulfill({ json: { institution: { name: '郑州市示例医院' } } }),
    );
    await clerk.visit(`person/${family.patient}`);
    assert.match(await clerk.text('.family'), /由子女共济 江苏苏州/);
    await clerk.page.locator('section.list', { hasText: '郑州市示例医院' }).waitFor();
    await clerk.visit(`payment/${payment}`);
    assert.match(await clerk.text('aside'), /医药机构\s+郑州市示例医院/);
  });
});

test('a recovery warns against a correction, and its withdrawal takes the money from the donor again', async () => {
  const family = await inJiangsu(500);
  const payment = bill(family, 'E', [500]);
  await maker.visit(`payment/${payment}`);
  await maker.press('追回付款');
  await maker.sees('其他业务');
  await maker.fill('追回金额', '300');
  await maker.fill('案号', 'JC-4');
  await approve(checker, await finish(maker, /不要再为此调减单据[^]*扣两次/, '待复核'), '已办理');
  assert.match(await checker.text('.slip'), /扣两次/);
  await until('the book has the money back', () => accounts.get(family.donor)?.spent === 200_00);

  const item = await prepareWithdrawal(payment, 'SS-4', /重新扣取 300\.00 元[^]*原追回案号\s+JC-4\s+案号\s+SS-4/);
  await checker.visit(item);
  await checker.inspectBoth('withdrawal-approval');
  await approve(checker, item, '撤回追回：已办理');
  assert.match(
    await checker.text('.slip'),
    new RegExp(`${payment}[^]*${HOSPITAL}[^]*重新扣取 300\\.00[^]*郭伟[^]*高军`),
  );
  await until('the book has spent it again', () => accounts.get(family.donor)?.spent === 500_00);
  await checker.press('查看该笔结算');
  await checker.sees('该单据由亲属共济支付 500.00 元');
  assert.match(await checker.text('.life'), /已撤回（案号 SS-4），款项已重新扣取[^]*撤回追回 300\.00 元，案号 SS-4/);
  assert.doesNotMatch(await checker.text('aside'), /撤回追回/);

  await checker.visit('office');
  await checker.fill('业务单号', 'SS-4');
  await checker.page.keyboard.press('Enter');
  await checker.page.locator('.items', { hasNotText: 'JC-4' }).waitFor();
  const [row] = sheetsOf(await download(checker, '全部导出为工作簿'))['业务台账'].slice(3);
  assert.deepEqual(
    [1, 3, 5, 11, 15, 16].map(column => row[column]),
    ['撤回追回', '300', 'SS-4', family.patient, payment, HOSPITAL],
  );
});

test('one search finds a bill, a case and an item, and asks before it takes a passport for a bill', async () => {
  bill(inHenan(50), '20270110', [45]);
  await maker.search('20270110');
  await maker.sees('共济支付 45.00 元');
  await maker.search('SS-4');
  await maker.sees('SS-4：1 项业务');
  await maker.inspectBoth('found-items');
  await maker.press('撤回追回');
  await maker.sees('撤回追回：已办理');
  const item = maker.page.url().split('/').pop();
  await maker.search('苏医保〔2027〕9号');
  await maker.sees('未找到 苏医保');
  await maker.search(item);
  await maker.sees('撤回追回：已办理');

  bill(inHenan(50), 'E12345678', [46]);
  await maker.search('E12345678');
  await maker.sees('是证件号码，还是单据号');
  await maker.inspectBoth('found-which');
  assert.ok(!addresses.join().includes('E12345678'));
  await maker.press('查找单据');
  await maker.sees('共济支付 46.00 元');
});

test('the area owes what cannot be taken again, and an item that has promised otherwise is not sent', async () => {
  const family = inHenan(500);
  const payment = bill(family, 'F', [500]);
  const recovery = recover(payment, '300.00', 'JC-5');
  const outdated = await prepareWithdrawal(payment, 'SS-5', /重新扣取 300\.00 元/);
  giveAway(family, '300.00');
  await approve(checker, outdated, '已失效');

  const item = await prepareWithdrawal(payment, 'SS-5', /无法重新扣取[^]*向机构补付 300\.00 元/);
  await approve(checker, item, '撤回追回：已办理');
  await checker.inspectBoth('withdrawal-slip');
  await maker.visit(`payment/${payment}`);
  assert.match(await maker.text('.records'), /统筹区应向该机构补付 300\.00 元[^]*已撤回（案号 SS-5），款项不再扣取/);
  assert.doesNotMatch(await maker.text('aside'), /撤回追回/);
  await maker.inspectBoth('bill-debt');
  bill(family, 'F', [400]);
  await maker.visit(`person/${family.patient}`);
  assert.deepEqual(await rowsOf(maker, '共济消费记录'), ['F 400.00 400.00 200.00 统筹区补付 200.00 有追回']);

  for (const [id, words] of [
    [recovery, '该笔追回已经撤回或撤销'],
    [payment, '该笔追回不存在'],
  ]) {
    await maker.visit(`other/withdraw_recovery/${id}`);
    await maker.fill('案号', 'SS-6');
    assert.match(await maker.check(), new RegExp(`^${words}`));
  }
});

test('a payment without revisions shows its debt, and only the office that was paid is offered a withdrawal', async () => {
  const family = inHenan(500);
  const settle = { beneficiary: family.patient, institution: HOSPITAL, amount: '500.00', bill: 'G' };
  const [payment] = submit({ caller: { institution: HOSPITAL }, settle });
  recover(payment, '120.00', 'JC-6');
  giveAway(family, '120.00');
  await approve(checker, await prepareWithdrawal(payment, 'SS-7', /补付 120\.00 元/), '已办理');
  await maker.visit(`payment/${payment}`);
  assert.match(await maker.text('.records'), /统筹区应向该机构补付 120\.00 元[^]*已撤回（案号 SS-7）/);
  await maker.inspect('payment-debt');

  const other = bill(await inJiangsu(90), 'H', [90]);
  recover(other, '90.00', 'JC-7');
  await suzhou.visit(`payment/${other}`);
  assert.match(await suzhou.text('.life'), /追回 90\.00 元/);
  assert.doesNotMatch(await suzhou.text('aside'), /撤回追回/);
});

test("a month's payees include its debt for withdrawn recoveries", async () => {
  await approve(checker, await prepareWithdrawal(oldBill, 'SS-2', /补付 100\.00 元/), '已办理');
  await as('ma.li', async finance => {
    await finance.press('查看拨付');
    await finance.sees('拨付 600.00 元');
    await finance.inspect('month-payees-debt');
    const [heads, ...rows] = sheetsOf(await download(finance, '下载拨付表'))['拨付'].slice(2);
    const hospital = rows.find(row => row.includes(HOSPITAL)) || [];
    assert.deepEqual(
      ['本月发生额', '其中：共济支付', '其中：撤回追回'].map(head => hospital[heads.indexOf(head)]),
      ['500', '200', '300'],
    );
  });
});

test("supervisors see a recovered bill that was cancelled, with the patient's later bills", async () => {
  const family = inHenan(900);
  recover(bill(family, 'K1', [400], PHARMACY), '400.00', 'JC-8');
  bill(family, 'K1', [0], PHARMACY);
  bill(family, 'K2', [399], PHARMACY);
  bill(family, 'K3', [20]);
  await maker.visit(`risks/${dayAt(Date.now()).slice(0, 7)}`);
  const rows = await maker.page.locator('.lowered tbody tr').allInnerTexts();
  assert.equal(rows.length, 1, rows.join('\n'));
  assert.match(rows[0], /P41010000001[^]*400\.00.元[^]*JC-8[^]*K1，0\.00.元，已撤销[^]*K2，399\.00.元，已结算\s*$/);
  await maker.inspectBoth('risks-lowered');
  await maker.visit(`risks/${LAST_MONTH}`);
  assert.match(await maker.text('main'), /此后均未被机构调减或撤销/);

  const path = `/v1/months/${dayAt(Date.now()).slice(0, 7)}/lowered-bills`;
  /** @param {Clerk} clerk */
  const ask = ({ page }) =>
    page.evaluate(async (/** @type {string} */ address) => {
      const response = await fetch(address);
      return [response.status, (await response.json()).lowered?.length];
    }, path);
  await as('liu.yang', async counter => assert.deepEqual(await ask(counter), [403, undefined]));
  await as('zhao.lei', async ofJiangsu => assert.deepEqual(await ask(ofJiangsu), [200, 0]));
});
