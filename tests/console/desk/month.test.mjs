// A month's end between Jiangsu and Henan, in Chromium behind nginx, with the keyboard alone. Each test goes on where the
// one before it has ended.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { places } from '../../../client/web/provinces.js';
import { signIn } from './clerk.mjs';
import { dayAt, goTo, HOSPITALS, LAST_MONTH as MONTH, LAST_MONTH_AT, query, revision, startLedger, submit } from './ledger.mjs';
import { openOffices } from './office.mjs';
import { path } from './programs.mjs';
import { sheetsOf, unzip } from './workbook.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */
/** @typedef {{finance: Clerk, approver: Clerk}} Office */

const NANJING = '320100', SUZHOU = '320500', ZHENGZHOU = '410100', LUOYANG = '410300';
const FROM_SUZHOU = '江苏苏州 → 河南郑州', FROM_NANJING = '江苏南京 → 河南郑州';
const DAY_MS = 86_400_000;

/** @type {Office} */
let jiangsu;
/** @type {Office} */
let henan;
/** @type {Office} */
let nation;

/** @type {(payer: string, payee: '320500'|'410100', amount: string) => void} A parent's bill is paid from a child's quota. */
function spend(payer, payee, amount) {
  const donor = randomUUID(), beneficiary = randomUUID(), institution = HOSPITALS[payee], caller = { agency: payer };
  const [, , relation] = submit(
    { caller, enrol_person: { person: donor, insurance: 'INSURANCE_EMPLOYEE', area: payer } },
    { caller: { agency: payee }, enrol_person: { person: beneficiary, insurance: 'INSURANCE_RESIDENT', area: payee } },
    { caller, propose_relation: { donor, beneficiary, kinship: 'KINSHIP_PARENT' } });
  submit({ caller: { province: payer.slice(0, 2) }, fund_quota: { relation, amount, reference: `DJ-${relation}` } },
    revision(institution, `B-${relation}`, 1, beneficiary, amount));
}

/** @type {(finance: string, approver: string) => Promise<Office>} */
const officeOf = async (finance, approver) => ({ finance: await signIn(finance), approver: await signIn(approver) });

// Jiangsu's fund will advance all of Nanjing's 300.00, and 400.00 of Suzhou's 650.00.
before(async () => {
  await startLedger();
  submit({ caller: { national: {} }, adjust_prepayment: { province: '32', size: '700.00' } },
    { caller: { province: '32' }, fund_prepayment: { province: '32', amount: '700.00' } });
  spend(NANJING, ZHENGZHOU, '300.00');
  spend(SUZHOU, ZHENGZHOU, '650.00');
  spend(LUOYANG, SUZHOU, '120.50');
  spend(NANJING, SUZHOU, '80.00');
  await goTo(Date.now());
  await openOffices('32', '41', 'national');
});

/** @type {(clerk: Clerk, address?: string) => Promise<string>} Opens a page of the month's end, and returns its text. */
async function look(clerk, address = 'month') {
  await clerk.visit(address);
  await clerk.page.getByText('正在检查其他月份').waitFor({ state: 'hidden' });
  return clerk.text('main');
}

/** @type {(clerk: Clerk, words: string, headline: string|RegExp) => Promise<void>} Follows a link or a button to its page. */
async function follow(clerk, words, headline) {
  const former = await clerk.page.locator('main h1').elementHandle();
  await clerk.press(words);
  await former.waitForElementState('hidden');
  await clerk.sees(headline);
}

/** @type {(clerk: Clerk, action: string, subject: string) => Promise<void>} Presses the button of an action in one row. */
async function choose(clerk, action, subject) {
  for (let rows = 0; ; rows++) {
    await clerk.tabTo(action);
    if (await clerk.page.locator(':focus').getAttribute('aria-label') === `${action}：${subject}`) break;
    assert.ok(rows < 10, `no button ${action} for ${subject}`);
    await clerk.page.keyboard.press('Tab');
  }
  await follow(clerk, action, subject);
}

/** @param {Clerk} clerk Hands the item of a form that was checked to the approver. */
const handIn = clerk => follow(clerk, '提交复核', '待复核');

/** @type {(approver: Clerk, title: string) => Promise<string>} Opens an item from the inbox, and returns what it will do. */
async function review(approver, title) {
  await approver.visit('inbox');
  await follow(approver, title, '待复核');
  return approver.text('.preview');
}

/** @type {(office: Office, title: string, headline?: string) => Promise<void>} The second person reads the same, and approves. */
async function fourEyes({ finance, approver }, title, headline = '已办理') {
  const promised = await finance.text('.preview > ul');
  await handIn(finance);
  assert.ok((await review(approver, title)).includes(promised));
  await follow(approver, '复核通过', headline);
}

/** @type {(clerk: Clerk, button: string) => Promise<{name: string, content: Buffer}>} */
async function download(clerk, button) {
  const [file] = await Promise.all([clerk.page.waitForEvent('download'), clerk.press(button)]);
  await clerk.page.locator('.downloads [data-state=saved]').waitFor();
  return { name: file.suggestedFilename(), content: readFileSync(await file.path()) };
}

/** @type {(clerk: Clerk, direction: string, province: string) => Promise<number[]>} The figures of a row of the page. */
async function figuresOf(clerk, direction, province) {
  const cells = await clerk.page.locator(`table.${direction} tbody tr`, { hasText: province }).locator('[data-figure]').allInnerTexts();
  return cells.map((/** @type {string} */ cell) => Number(cell.replace(/,/g, '')));
}

/**
 * Downloads the statement, compares it with the page, and returns the page's figures for another province.
 * @param {Clerk} clerk
 * @param {string} province
 */
async function agreed(clerk, province) {
  await look(clerk);
  const sheets = sheetsOf((await download(clerk, '下载对账单')).content);
  /** @type {(row: string[]|undefined, from: number, until: number) => number[]} An empty cell is zero. */
  const amounts = (row = [], from, until) => Array.from({ length: until - from }, (_, at) => Number(row[from + at] || 0));
  const cover = sheets['对账单'].find(([name]) => name === `${province}省`);
  const order = sheets['付款单'].find(([direction, name]) => direction === '应付' && name === `${province}省`);
  const payable = await figuresOf(clerk, 'payable', province), receivable = await figuresOf(clerk, 'receivable', province);
  assert.deepEqual(payable, [...amounts(cover, 1, 5), ...amounts(order, 5, 8)]);
  assert.deepEqual(receivable, amounts(cover, 5, 9));
  return { payable, receivable };
}

/**
 * What Jiangsu owes Henan must be the same on both pages and in both statements.
 * @param {{paid: number, unconfirmed?: number, toPayee?: number, toFund?: number, received: number}} expected
 */
async function bothRead({ paid, unconfirmed = 0, toPayee = 0, toFund = 0, received }) {
  assert.deepEqual((await agreed(jiangsu.finance, '河南')).payable, [950, 700, paid, 950 - paid, unconfirmed, toPayee, toFund]);
  assert.deepEqual((await agreed(henan.finance, '江苏')).receivable, [950, 700, received, 250 - received]);
}

/** @type {(clerk: Clerk, file: string) => Promise<string>} Asks for a file of the month by its address, which must be refused. */
const refusalOf = (clerk, file) => clerk.page.evaluate(async (/** @type {string} */ address) => {
  const response = await fetch(address);
  return `${response.status} ${(await response.json()).error.reason}`;
}, `/desk/statements/${MONTH}/${file}`);

test('the nation closes the month with a second person', async () => {
  jiangsu = await officeOf('chen.jing', 'zhao.lei');
  henan = await officeOf('ma.li', 'guo.wei');
  nation = await officeOf('he.ping', 'lin.tao');
  assert.match(await look(jiangsu.finance), /暂无待办[^]*待国家经办机构关账/);
  assert.equal(await refusalOf(jiangsu.finance, 'statement.xlsx'), '409 MONTH_OPEN');
  await jiangsu.finance.inspectBoth('month-open');

  const { finance } = nation;
  assert.match(await look(finance), /1 项待办[^]*可以关账/);
  await finance.inspectBoth('month-nation-open');
  await follow(finance, '关账', '关账');
  assert.match(await finance.answer(), /关账不能撤销[^]*1,070\.50 元[^]*江苏\s+950\.00\s+120\.50/);
  await finance.inspectBoth('month-close', () => finance.answer());
  const promised = await finance.text('.preview > ul');
  await handIn(finance);
  assert.match(await look(finance), /待本单位复核/);
  assert.ok((await review(nation.approver, '关账')).includes(promised));
  await follow(nation.approver, '复核通过', '已办理');
  // The page that she has left open learns of the approval by itself.
  await finance.page.clock.fastForward(15_000);
  await finance.page.getByText('待本单位复核').waitFor({ state: 'hidden' });
  assert.match(await nation.approver.text('.slip'), /4 项，1,150\.50 元/);
  assert.match(await look(finance), /江苏、河南尚未确认完毕[^]*江苏\s+950\.00\s+0\.00\s+950\.00\s+120\.50\s+0 \/ 3/);
});

test('the tab of the open page asks for it again', () => follow(jiangsu.finance, '月结', '1 项待办'));

test('a province is told of the areas that lack a tariff for this year or the next', async () => {
  const year = Number(dayAt(Date.now()).slice(0, 4)), effective = new Date(Date.now() + DAY_MS).toISOString();
  /** @type {(areas: string) => RegExp} */
  const notice = areas => new RegExp(`${year} 年居民医保缴费标准，无法缴费： ${areas}\\s+.*${year + 1} 年.*郑州.*洛阳`);
  assert.match(await look(henan.finance), notice('河南郑州 河南洛阳'));
  submit({ caller: { province: '41' }, set_tariff: { area: ZHENGZHOU, premium: 'PREMIUM_RESIDENT', year, exactly: '400.00', effective } });
  assert.match(await look(henan.finance, 'settings'), notice('河南洛阳'));
  await henan.finance.inspect('settings-tariffs');
});

test('both sides download their files, which agree with their pages after the advance', async () => {
  await bothRead({ paid: 0, unconfirmed: 950, received: 0 });
  const { finance } = jiangsu, stem = `gongji-${MONTH}-32`;
  const order = await download(finance, '下载付款单'), archive = await download(finance, '下载全部文件');
  assert.deepEqual([order.name, archive.name], [`${stem}-order.xlsx`, `${stem}.zip`]);
  const files = unzip(archive.content);
  const ends = ['-check.csv', '-details.csv', '-payees.csv', '-provinces.csv', '-summary.csv', '.xlsx'];
  assert.deepEqual([...files.keys()].sort(), ends.map(end => stem + end));
  const sheets = sheetsOf(/** @type {Buffer} */ (files.get(`${stem}.xlsx`)));
  assert.deepEqual(sheetsOf(order.content), { 付款单: sheets['付款单'] });
  assert.match(String(files.get(`${stem}-check.csv`)), /[0-9a-f]{8}-[0-9a-f]{4}-/, "it has the cluster's id");
  assert.deepEqual(readdirSync(join(path('items-32'), 'statements')), []);
});

test('paying the hospitals is the last task, with its total and its sheet', async () => {
  const { finance } = jiangsu;
  await look(finance);
  await finance.page.locator('.payees', { hasText: '向定点医药机构拨付 200.50' }).waitFor();
  await finance.inspect('month-payees');
});

test('a download that fails says why on the page', async () => {
  const { finance } = jiangsu, folder = join(path('items-32'), 'statements');
  rmdirSync(folder);
  writeFileSync(folder, '');
  await finance.press('下载对账单');
  await finance.page.locator('.downloads [data-state=failed]').waitFor();
  assert.match(await finance.text('.shown .downloads output'), /下载未成功。经办台无法写入文件/);
  await finance.inspect('month-download-failed');
  rmSync(folder);
});

test('a month with more lines than an item takes is confirmed in parts, each with whole provinces', async context => {
  const { finance } = jiangsu, { page } = finance;
  const [sample] = query('clearing', MONTH).lines;
  const others = places.filter(({ code }) => code !== '32');
  const lines = others.flatMap(({ code }) => Array.from({ length: 180 }, (_, at) => ({ ...sample, payee: `${code}${100 + at}0` })));
  await page.route('**/clearing?*', (/** @type {any} */ route) => route.fulfill({ json: { lines, next_page_token: '' } }));
  // The ledger does not have these lines, so the desk is not asked about them.
  await page.route('**/desk/items', (/** @type {any} */ route) => route.abort());
  context.after(() => page.unrouteAll());
  await look(finance);
  assert.equal(await page.locator('table.payable tbody tr').count(), 31);
  const [request] = await Promise.all([page.waitForRequest('**/desk/items'), finance.press('全部确认')]);
  assert.equal(request.postDataJSON().transactions.length, 27 * 180);
  assert.match(await finance.text('.intro'), /其余 720 项/);
  assert.match(await look(finance, `month/${MONTH}/task/confirm`), /共 5,580 项/);
  assert.equal(await page.locator('tbody tr').count(), 31, 'a long list has a row for each province');
});

test('a disputed line is left out of the waiting confirmation', async () => {
  const { finance, approver } = jiangsu;
  await look(finance);
  await follow(finance, '全部确认', '全部清算项');
  assert.match(await finance.answer(), /4 项[^]*不能撤销[^]*应付河南\s+2\s+950\.00\s+应收河南\s+1\s+120\.50\s+江苏省内\s+1\s+80\.00/);
  await finance.inspectBoth('month-confirm', () => finance.answer());
  await handIn(finance);
  assert.match(await look(finance), /暂无待办[^]*待本单位复核[^]*2 项已提交/);
  assert.match(await look(finance, `month/${MONTH}/lines/32/41`), /已提交，待复核/);
  assert.equal(await finance.page.locator('[data-action]').count(), 0, 'the lines are not offered again');
  assert.match(await look(approver), /1 项待办[^]*复核陈静/);

  const other = henan.finance;
  await look(other, `month/${MONTH}/lines/32/41`);
  await choose(other, '提出异议', FROM_NANJING);
  await other.choose('金额不符', '重复计算');
  await other.fill('案号', '豫医保异〔2026〕3号');
  assert.match(await other.check(), /异议不能撤销[^]*重复计算，案号 豫医保异〔2026〕3号/);
  await other.inspectBoth('month-dispute', () => other.check());
  await fourEyes(henan, '提出异议');

  await review(approver, '确认清算项');
  await follow(approver, '复核通过', /4.项中已办理 3.项/);
  assert.match(await approver.text('.slip'), /江苏南京 → 河南郑州 300\.00\s+该清算项在经办之后有变化/);
  await approver.inspect('month-skipped');
  const open = query('clearing', MONTH).lines.filter((/** @type {any} */ line) => !line.payer_confirmed && !line.payee_confirmed);
  assert.deepEqual(open.map((/** @type {any} */ line) => line.amount), ['300.00']);
});

test('the other side confirms all but the disputed line at once, and then both confirm that one', async () => {
  await look(jiangsu.finance);
  await jiangsu.finance.inspectBoth('month');
  await look(henan.finance);
  await follow(henan.finance, '全部确认', '全部清算项');
  assert.doesNotMatch(await henan.finance.answer(), /江苏南京 → 河南郑州/);
  assert.match(await henan.finance.text('.intro'), /不含有异议的 1 项/);
  await fourEyes(henan, '确认清算项');
  await bothRead({ paid: 0, unconfirmed: 300, toPayee: 250, toFund: 400, received: 0 });
  for (const office of [jiangsu, henan]) {
    await look(office.finance);
    await follow(office.finance, '办理', '有异议的清算项');
    assert.match(await office.finance.text('main'), /河南提出异议：重复计算，案号 豫医保异〔2026〕3号/);
    await choose(office.finance, '确认', FROM_NANJING);
    assert.match(await office.finance.answer(), /河南提出异议/);
    await fourEyes(office, '确认清算项');
    const after = await look(office.finance);
    assert.doesNotMatch(after, /须核实后逐项确认/);
    if (office === jiangsu) assert.match(after, /等待中[^]*有异议.*本方已确认，待对方确认/);
  }
  await bothRead({ paid: 0, toPayee: 250, toFund: 700, received: 0 });
});

test('a part payment goes to the fund first', async () => {
  const { finance, approver } = jiangsu;
  await look(finance);
  await follow(finance, '河南', '应付河南');
  await choose(finance, '标记付款', FROM_SUZHOU);
  assert.match(await finance.text('.intro'), /未付 650\.00 元。其中付给收方 250\.00 元，归还预付金 400\.00 元/);
  await finance.fill('本次付款金额', '651');
  assert.match(await finance.check(), /不得超过未付金额 650\.00 元[^]*请填写银行流水号/);
  await finance.fill('本次付款金额', '450');
  await finance.fill('银行流水号', 'GH-0001');
  assert.match(await finance.check(), /付给收方 50\.00 元，归还预付金 400\.00 元[^]*尚有 200\.00 元未付[^]*GH-0001/);
  await finance.inspectBoth('month-pay-part', () => finance.check());
  await fourEyes(jiangsu, '标记部分付款');
  assert.match(await approver.text('.slip'), /450\.00\s+50\.00\s+400\.00[^]*GH-0001/);
  await bothRead({ paid: 450, toPayee: 200, toFund: 300, received: 50 });
});

/** @param {string} amount Jiangsu asks to take back a part of what Suzhou has paid. */
async function recall(amount) {
  const { finance } = jiangsu;
  await look(finance, `month/${MONTH}/lines/32/41`);
  await choose(finance, '撤回付款', FROM_SUZHOU);
  await finance.fill('撤回金额', amount);
  await finance.fill('案号', 'YB-2026-9');
  assert.match(await finance.check(), /收方同意前，该金额仍计为已付/);
}

test('a recall can be withdrawn, and otherwise waits for the payee', async () => {
  const { finance } = jiangsu;
  await recall('450');
  await finance.inspectBoth('month-recall', () => finance.check());
  await fourEyes(jiangsu, '申请撤回付款', '待收方同意');
  await look(finance, `month/${MONTH}/lines/32/41`);
  await finance.inspectBoth('month-lines');
  await choose(finance, '取消撤回申请', FROM_SUZHOU);
  await finance.fill('案号', 'YB-2026-9');
  assert.match(await finance.check(), /已付金额保持不变/);
  await finance.inspectBoth('month-withdraw', () => finance.check());
  await fourEyes(jiangsu, '取消撤回申请');
  assert.doesNotMatch(await look(henan.finance), /申请撤回/);

  await recall('300');
  await fourEyes(jiangsu, '申请撤回付款', '待收方同意');
  await bothRead({ paid: 450, toPayee: 200, toFund: 300, received: 50 });
  assert.match(await look(finance), /本方申请撤回 1 项付款，共 300\.00 元/);
  assert.match(await look(henan.finance), /付方申请撤回 1 项付款，共 300\.00 元/);
  await henan.finance.inspectBoth('month-payee');
  await follow(henan.finance, '办理', '待本方同意的撤回申请');
  await choose(henan.finance, '同意撤回', FROM_SUZHOU);
  assert.match(await henan.finance.answer(), /尚有 500\.00 元未付[^]*案号 YB-2026-9/);
  await henan.finance.inspectBoth('month-accept', () => henan.finance.answer());
  await fourEyes(henan, '同意撤回付款');
  await bothRead({ paid: 150, toPayee: 250, toFund: 550, received: 0 });
});

test("the province's page of the clearing has no command line", async () => {
  assert.match(await look(jiangsu.finance, `months/${MONTH}`), /江苏应付/);
  await jiangsu.finance.inspect('month-province-console');
});

test('a city sees and downloads only its own lines, and nobody gets buttons that are not theirs', async () => {
  const city = await signIn('sun.yue'), viewer = await signIn('zhou.min');
  assert.deepEqual(await agreed(city, '河南'), { payable: [650, 400, 150, 500, 0, 250, 250], receivable: [120.5, 0, 0, 120.5] });
  const { name, content } = await download(city, '下载对账单');
  assert.equal(name, `gongji-${MONTH}-${SUZHOU}.xlsx`);
  assert.ok(!sheetsOf(content)['清算'].some(row => row.includes(NANJING) && row.includes(ZHENGZHOU)));
  await city.inspectBoth('month-city');
  await look(city, `months/${MONTH}`);
  await city.inspectBoth('month-city-console');
  assert.doesNotMatch(await look(city, `month/${MONTH}/lines/32/41`), /南京/);
  for (const clerk of [city, viewer, jiangsu.approver]) {
    assert.match(await look(clerk), /应付[^]*河南/);
    assert.equal(await clerk.page.locator('[data-action]').count(), 0);
    assert.equal(await clerk.page.locator('.downloads').count(), clerk === viewer ? 0 : 1);
    assert.match(await look(clerk, `month/${MONTH}/pay/32/41`), /无权/);
  }
  assert.equal(await refusalOf(viewer, 'order.xlsx'), '403 WRONG_ROLE');
  await Promise.all([city.close(), viewer.close()]);
});

test('all provinces are paid with one approval, and the nation sees that all is done', async () => {
  const { finance, approver } = jiangsu;
  await look(finance);
  await follow(finance, '标记付款', '全部清算项');
  assert.match(await finance.text('.transfers'), /付给收方\s+归还预付金\s+银行流水号\s+应付河南\s+2\s+800\.00\s+250\.00\s+550\.00/);
  await finance.inspectBoth('month-transfers');
  await finance.fill('江苏省内：银行流水号', 'GH-0001');
  assert.match(await finance.check(), /银行流水号 GH-0001 已用于另一张业务单[^]*以下 1 项/, 'that was another line');
  await finance.fill('应付河南', 'GH-0001');
  assert.match(await finance.check(), /已标记过同一清算项.*查看该业务单/);
  assert.match(await finance.focused(), /^应付河南/);
  await finance.inspect('month-reference-used');
  await finance.fill('应付河南', 'GH-0002');
  await finance.fill('江苏省内', 'GH-0003');
  assert.match(await finance.check(), /^(?![^]*已用于)[^]*应付河南\s+2\s+800\.00\s+250\.00\s+550\.00\s+GH-0002\s+江苏省内.*GH-0003/);
  await finance.inspectBoth('month-pay', () => finance.check());
  await handIn(finance);
  await review(approver, '标记付款');
  await approver.inspectBoth('month-review');
  await follow(approver, '复核通过', '已办理');
  await approver.inspectBoth('month-slip');
  await look(nation.finance);
  await nation.finance.inspectBoth('month-nation');

  assert.match(await look(finance, `month/${MONTH}/lines/32/32`), /GH-0003/);
  await finance.inspect('month-paid');
  await finance.visit('office');
  await finance.fill('业务单号', 'ｇｈ－0002');
  await finance.page.keyboard.press('Enter');
  assert.match(await finance.text('.items'), /标记付款.*陈静.*赵磊/s);

  await look(henan.finance);
  await follow(henan.finance, '标记付款', '应付江苏');
  for (const amount of ['120.50', '１２０', '1,120.50元']) {
    await henan.finance.fill('应付江苏：银行流水号', amount);
    assert.match(await henan.finance.check(), /此处不填金额/);
  }
  await henan.finance.inspect('month-transfer-refused');
  await henan.finance.fill('应付江苏', '20270004');
  assert.match(await henan.finance.check(), /120\.50\s+0\.00\s+20270004/);
  await fourEyes(henan, '标记付款');
  await bothRead({ paid: 950, received: 250 });
  for (const { finance: clerk } of [jiangsu, henan, nation]) {
    assert.match(await look(clerk), /含所有月份/);
    assert.equal(await clerk.page.locator(`.todo a[href*="${MONTH}"]:not([href$=payees])`).count(), 0);
  }
  assert.equal(query('fund', '32').fund.balance, '700.00');
});

test("the auditor's export has each payment with its amount and its reference, however it was marked", async () => {
  const { approver } = jiangsu;
  await approver.visit('office');
  const rows = sheetsOf((await download(approver, '全部导出为工作簿')).content)['业务台账'];
  assert.deepEqual(rows[2].slice(3, 6), ['金额', '银行流水号', '案号']);
  const paid = rows.filter(row => row[4]?.startsWith('GH-')).map(row => `${row[4]} ${row[3]}`);
  assert.deepEqual(paid.sort(), ['GH-0001 450', 'GH-0002 300', 'GH-0002 500', 'GH-0003 80']);
  assert.ok(rows.some(row => row[3] === '300' && row[5] === 'YB-2026-9'));

  const [approved, failure, details] = ['复核时间', '未办理原因', '办理内容'].map(heading => rows[2].indexOf(heading));
  const refused = rows.filter(row => row[2] === '未能办理');
  assert.match(refused.map(row => `${row[approved]} ${row[failure]}`).join(), /^[\d-]{10} [\d:]{8} 该清算项在经办之后有变化/);
  await henan.approver.visit('office');
  const theirs = sheetsOf((await download(henan.approver, '全部导出为工作簿')).content)['业务台账'];
  assert.ok(theirs.some(row => row[details] === '原因说明：重复计算'));
});

test('a recall in a month that was paid long ago is found from the page of a later one', async () => {
  await goTo(Date.now() + 32 * DAY_MS);
  const line = { month: MONTH, payer: NANJING, payee: SUZHOU }, later = dayAt(LAST_MONTH_AT + 25 * DAY_MS).slice(0, 7);
  submit({ caller: { national: {} }, close_period: { month: later } },
    { caller: { province: '32' }, recall_clearing: { ...line, amount: '80.00', file: 'YB-2026-10' } });
  await jiangsu.finance.page.reload();
  assert.match(await look(jiangsu.finance), /1 项待办[^]*申请撤回 1 项付款，共 80\.00 元[^]*该月无往来/);
  await jiangsu.finance.page.locator('.payees', { hasText: /拨付 200\.50.*没有应付的款项/ }).waitFor();
  await Promise.all([jiangsu, henan, nation].flatMap(({ finance, approver }) => [finance.close(), approver.close()]));
});
