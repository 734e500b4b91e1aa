// A day at the counters of Suzhou and Zhengzhou, in Chromium behind nginx. The tests follow one another, as the visitors do.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { before, test } from 'node:test';
import { accounts, startBridge } from './book.mjs';
import { addresses, openDesk, signIn } from './clerk.mjs';
import { approve, as, begin, card, fillBinding, finish, isPlain, masked, serve } from './counter.mjs';
import { dayAt, goTo, idsOf, LAST_MONTH, LAST_MONTH_AT, node, query, startLedger, submit } from './ledger.mjs';
import { desks, openOffices, startDesk, STRANGER } from './office.mjs';
import { agencyCertificate, kill, logs, path } from './programs.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */

const CARDS = {
  // In Suzhou. The ledger does not know the newcomer.
  daughter: card('32050019880312002'), mother: card('32050019600704004'), grandfather: card('32050019380215001'),
  twice: card('32050019750920003'), again: card('32050019750920005'), right: card('32050019750920007'), newcomer: card('32050019950101006'),
  // In Zhengzhou. The ledger does not know the father.
  father: card('41010019580521001'), son: card('41010019840808003'), grandmother: card('41010019401111002'),
  sister: card('41010019900606004'), brother: card('41010019920303005'),
};
const ODD = `${CARDS.daughter.slice(0, -1)}${CARDS.daughter.endsWith('1') ? 2 : 1}`;
const YEAR = Number(dayAt(Date.now()).slice(0, 4)) + 1;
const MARKUP = '<img src=x onerror=alert(1)><b>证明已核</b>';

/** @type {Record<string, string>} The persons' ids, by the names of their cards. */
let ids;
/** @type {Clerk} */
let suzhou;
/** @type {Clerk} */
let zhengzhou;

before(async () => {
  await startLedger({ henanIsOutside: false });
  const found = idsOf(...Object.values(CARDS));
  ids = Object.fromEntries(Object.keys(CARDS).map((name, at) => [name, found[at]]));
  /** @type {(area: string, kind: string, names: string[]) => object[]} */
  const enrol = (area, kind, names) =>
    names.map(name => ({ caller: { agency: area }, enrol_person: { person: ids[name], insurance: `INSURANCE_${kind}`, area } }));
  submit(...enrol('320500', 'EMPLOYEE', ['daughter']), ...enrol('320500', 'RESIDENT', ['mother', 'grandfather', 'twice', 'again']),
    ...enrol('410100', 'EMPLOYEE', ['son']), ...enrol('410100', 'RESIDENT', ['grandmother', 'sister', 'brother']),
    { caller: { agency: '410100' }, credit_account: { person: ids.son, amount: '3000.00', period: LAST_MONTH } },
    { caller: { national: {} }, set_tariff: { area: '410100', premium: 'PREMIUM_RESIDENT', year: YEAR, exactly: '400.00',
      effective: new Date(LAST_MONTH_AT + 3600_000).toISOString() } });
  accounts.set(ids.daughter, { balance: 5000_00, frozen: 0, spent: 0, version: '' });
  await goTo(Date.now());
  await openOffices('32', '41');
  suzhou = await signIn('li.na');
  zhengzhou = await signIn('liu.yang');
});

/** @param {Clerk} clerk The error that a screen reader gives for the control with the focus. */
const errorAtFocus = clerk => clerk.page.evaluate(() => {
  const control = /** @type {Element} */ (document.activeElement), [id] = String(control.getAttribute('aria-describedby')).split(' ');
  return control.getAttribute('aria-invalid') && document.getElementById(id)?.textContent?.replace(/\u00a0/g, ' ');
});

/** @param {Clerk} clerk Sends the open form again, in either language. */
const recheck = clerk => async () => {
  await clerk.page.locator('main form.fields .primary').first().press('Enter');
  await clerk.answer();
};

/** @param {string} name The person's relations as a donor. */
const given = name => query('overview', ids[name]).spendable.given.map((/** @type {any} */ source) => source.relation);

test('three screens lead from the card to a bound relative, and the slip can be printed', async () => {
  const { page } = suzhou;
  assert.match(await suzhou.text('.who'), /李娜\s+江苏苏州 · 窗口经办/);
  await suzhou.inspectBoth('counter');
  await page.reload();
  await suzhou.sees('查询参保人');
  const screens = new Set(['counter']);
  page.on('framenavigated', () => screens.add(page.url().split('/').slice(4, 6).join('/') || 'counter'));

  await page.keyboard.type(`${CARDS.daughter}\n`);
  await page.locator('.person').waitFor();
  await fillBinding(suzhou, CARDS.mother, '父母');
  const item = await finish(suzhou, /共济关系立即生效[^]*被共济人是共济人的父母/, '共济关系已建立');
  assert.deepEqual([...screens], ['counter', `person/${ids.daughter}`, item]);

  const [{ beneficiary, kinship }] = given('daughter');
  assert.deepEqual([beneficiary, kinship], [ids.mother, 'KINSHIP_PARENT']);
  await suzhou.inspectBoth('slip');
  await page.emulateMedia({ media: 'print' });
  const printed = await suzhou.text('body');
  assert.match(printed, new RegExp(`业务回执[^]*320\\*{11}${CARDS.daughter.slice(-4)}[^]*李娜[^]*业务单号[^]*申请人签字`));
  await isPlain(suzhou);
  assert.doesNotMatch(printed, /下一位|我的业务/);
  const paper = (await page.pdf({ preferCSSPageSize: true })).toString('latin1');
  assert.deepEqual(paper.match(/MediaBox \[0 0 \d+/g), ['MediaBox [0 0 594'], 'one upright page of A4');
  await page.emulateMedia({ media: null });
});

test("a quota waits for the province's book, and its slip then shows the book's answer", async () => {
  await suzhou.press('设置额度');
  await suzhou.page.locator('.panel :focus').waitFor();
  await suzhou.page.keyboard.insertText('￥２，０００．５');
  await finish(suzhou, /个人账户冻结 2,000\.50 元/, '待参保地确认');
  await suzhou.inspectBoth('slip-applied');
  await as('wang.fang', async colleague => {
    await colleague.visit(`person/${ids.daughter}/quota`);
    await colleague.page.keyboard.type('200');
    assert.match(await colleague.check(), /尚未生效\s+2,000\.50 元[^]*生效后剩余额度\s+2,200\.50 元/);
  });
  await startBridge();
  await suzhou.sees('额度 2,000.50 元已生效');
  assert.equal(accounts.get(ids.daughter)?.frozen, 2000_50);

  await suzhou.press('查看参保人');
  await suzhou.page.locator('.person').waitFor();
  assert.ok((await suzhou.text('.family')).includes(`共济给父母 江苏苏州 ${masked(CARDS.mother)}`));
  await isPlain(suzhou);
  await suzhou.inspectBoth('person');
  await begin(suzhou, '设置额度');
  assert.match(await suzhou.text('.intro'), /只能增加额度。如需调低/);
  await suzhou.page.keyboard.type('4000');
  // Both quotas together are above 5,000 yuan.
  const item = await finish(suzhou, /4,000\.00/, '待复核');
  await as('wang.fang', approver => approve(approver, item, '额度申请未通过：可用余额不足'));
  await suzhou.sees('额度申请未通过：可用余额不足');
});

test('a wrong check digit is told beside the field, and an odd number is taken only on purpose', async () => {
  await suzhou.press('下一位');
  await suzhou.sees('查询参保人');
  await suzhou.page.keyboard.type(ODD);
  await suzhou.check();
  assert.match(await errorAtFocus(suzhou), /校验位不符/);
  await suzhou.inspectBoth('counter-error', recheck(suzhou));
  await suzhou.choose('已与证件原件核对', '已与证件原件核对');
  await suzhou.page.keyboard.press('Enter');
  await suzhou.sees('未查到该参保人');
  assert.ok(suzhou.page.url().endsWith(idsOf(ODD)[0]));
  await suzhou.inspectBoth('stranger');
});

test('a relative who is new to the ledger is enrolled, and what was typed is kept', async () => {
  await suzhou.page.keyboard.press('/');
  await suzhou.page.keyboard.type(`${CARDS.daughter.slice(0, 17)}\n`);
  assert.match(await suzhou.answer(), /应为 18 位/, 'the search does not take a mistyped card for a reference');
  await suzhou.fill('证件号码', CARDS.daughter);
  await suzhou.page.keyboard.press('Enter');
  await suzhou.page.locator('.person').waitFor();
  await fillBinding(suzhou, CARDS.mother, '父母');
  await suzhou.press('下一步');
  await suzhou.answer();
  assert.match(await errorAtFocus(suzhou), /已有.*共济关系/);
  await suzhou.fill('亲属的证件号码', CARDS.father);
  assert.match(await suzhou.check(), /该亲属首次办理共济/);
  await suzhou.choose('居民医保', '居民医保');
  await suzhou.tabTo('参保地');
  await suzhou.page.keyboard.type('410100');
  await recheck(suzhou)();
  await suzhou.inspectBoth('bind', recheck(suzhou));

  assert.doesNotMatch(await suzhou.text('.preview'), /选反/);
  await suzhou.choose('该亲属是本人的', '子女');
  await recheck(suzhou)();
  assert.match(await suzhou.text('.warning'), /长幼与所选亲属关系不符/);
  await suzhou.tabTo('该亲属是本人的');
  await suzhou.page.keyboard.press('ArrowUp');
  assert.equal(await suzhou.page.locator('.preview').count(), 0, 'a change discards the draft');
  await suzhou.page.keyboard.press('ArrowUp');
  await finish(suzhou, /被共济人将登记为河南郑州的居民医保参保人[^]*父母/, '共济关系已建立');
  const { area, provisional } = query('person', ids.father).person;
  assert.deepEqual({ area, provisional }, { area: '410100', provisional: true });
});

test('a person who is new to the ledger binds a relative', async () => {
  await serve(suzhou, CARDS.newcomer, /未查到该参保人/);
  await fillBinding(suzhou, CARDS.grandfather, '祖父母');
  assert.match(await suzhou.text('.intro'), /本人首次办理共济/);
  await suzhou.choose('居民医保', '职工医保');
  await finish(suzhou, /共济人将登记为江苏苏州的职工医保参保人/, '共济关系已建立');
});

test('relatives in another province open their wallets and propose, and the donor accepts one and declines the other', async () => {
  /** @type {Record<string, string>} */
  const proposals = {};
  for (const name of /** @type {const} */ (['sister', 'brother'])) {
    await serve(zhengzhou, CARDS[name]);
    await begin(zhengzhou, '开通钱包');
    await zhengzhou.answer();
    await finish(zhengzhou, /开通医保钱包/, '医保钱包已开通');
    await serve(zhengzhou, CARDS[name]);
    assert.doesNotMatch(await zhengzhou.text('.tasks'), /开通钱包|设置额度|接受申请/);
    await fillBinding(zhengzhou, CARDS.daughter, '兄弟姐妹');
    await finish(zhengzhou, /向共济人发出申请/, '待共济人接受');
    proposals[name] = await zhengzhou.page.locator('.details dd').first().textContent();
  }
  await serve(suzhou, CARDS.daughter);
  await begin(suzhou, '接受申请');
  await suzhou.page.locator(`[name=relation][value="${proposals.sister}"]`).check();
  await suzhou.fill('用亲属的证件号码', CARDS.brother);
  assert.match(await suzhou.check(), /不是同一位亲属/);
  await suzhou.page.keyboard.press('Escape');
  await begin(suzhou, '接受申请');
  await suzhou.fill('用亲属的证件号码', CARDS.sister);
  await suzhou.check();
  await suzhou.inspectBoth('accept', recheck(suzhou));
  await finish(suzhou, new RegExp(`立即生效[^]*\\*${CARDS.sister.slice(-4)}`), '共济关系已建立');
  await serve(suzhou, CARDS.daughter);
  await begin(suzhou, '拒绝或撤回申请');
  await finish(suzhou, new RegExp(`不建立共济关系[^]*\\*${CARDS.brother.slice(-4)}`), '共济申请已结束');
  assert.deepEqual(given('daughter').map((/** @type {any} */ one) => one.beneficiary).sort(), [ids.mother, ids.father, ids.sister].sort());
});

test('a quota that is too large is refused beside its field, and a mistyped one is taken back by two persons', async () => {
  await serve(zhengzhou, CARDS.grandmother);
  await fillBinding(zhengzhou, CARDS.son, '孙子女');
  await finish(zhengzhou, /被共济人是共济人的祖父母/, '共济关系已建立');
  await zhengzhou.press('设置额度');
  await zhengzhou.page.locator('.panel :focus').waitFor();
  for (const [amount, error] of /** @type {const} */ ([['2o', /最多两位小数/], ['0', /大于零/], ['25000', /最多可填 3,000\.00 元/]])) {
    await zhengzhou.fill('增加额度', amount);
    await zhengzhou.check();
    assert.match(await errorAtFocus(zhengzhou), error);
    assert.equal(await zhengzhou.page.locator(':focus').inputValue(), amount);
  }
  await zhengzhou.inspectBoth('quota-refused', recheck(zhengzhou));
  await zhengzhou.fill('增加额度', '2500');
  await finish(zhengzhou, /冻结 2,500\.00 元[^]*账户可用余额\s+500\.00 元/, '额度已增加 2,500.00 元');

  await serve(zhengzhou, CARDS.son);
  await begin(zhengzhou, '收回误设额度');
  await zhengzhou.page.keyboard.type('2250');
  await zhengzhou.fill('案号', 'YB-2026-12');
  const item = await finish(zhengzhou, /收回未使用的额度 2,250\.00 元[^]*双人复核/, '待复核');
  assert.equal(given('son')[0].unused, '2500.00');
  await as('guo.wei', approver => approve(approver, item, '已收回额度 2,250.00 元'));
  await zhengzhou.sees('已收回额度 2,250.00 元');
  assert.match(await zhengzhou.text('.slip'), /YB-2026-12[^]*刘洋[^]*郭伟/);
});

test("a premium is paid by its tariff, from a relative's quota and in cash", async () => {
  await serve(zhengzhou, CARDS.grandmother);
  await begin(zhengzhou, '缴纳保费');
  await zhengzhou.choose(`${YEAR} 年居民医保费`, `${YEAR} 年居民医保费`);
  const amount = zhengzhou.page.locator('.panel [name=amount]');
  await amount.fill('400.01');
  assert.match(await zhengzhou.check(), /400\.00 元/);
  assert.ok(await errorAtFocus(zhengzhou), 'an amount above the tariff is refused at its field');
  await amount.fill('300');
  assert.match(await zhengzhou.check(), /收取现金 50\.00 元/);
  await amount.fill('');
  await zhengzhou.check();
  await zhengzhou.inspectBoth('premium', recheck(zhengzhou));
  await finish(zhengzhou, /收取现金 150\.00 元[^]*400\.00 元[^]*孙子女共济支付 \S+\s+250\.00 元/, '应收现金 150.00 元');
  await zhengzhou.inspectBoth('slip-premium');
});

test('without a tariff, the counter says so instead of offering a premium', async () => {
  await serve(suzhou, CARDS.mother);
  await suzhou.press('缴纳保费');
  assert.match(await suzhou.text('.work [role=alert]'), /缴费标准/);
  await suzhou.hasInView('.work [role=alert]');
  assert.equal(await suzhou.page.locator('.panel').count(), 0);
});

/** @param {string} amount Fills in a quota of the son, up to the button that confirms it. */
async function prepareQuota(amount) {
  await zhengzhou.visit(`person/${ids.son}/quota`);
  await zhengzhou.page.keyboard.type(amount);
  await zhengzhou.check();
  return zhengzhou.page.getByRole('button', { name: '确认办理' });
}

test('a double click, a reload, and a request or an answer that is cut off each do one thing once', async () => {
  const { page } = zhengzhou;
  await (await prepareQuota('1')).dblclick();
  await zhengzhou.sees('额度已增加 1.00 元');
  await page.reload();
  await zhengzhou.sees('额度已增加 1.00 元');
  assert.equal(given('son')[0].unused, '1.00');

  await page.route('**/send', (/** @type {any} */ route) => route.fetch().then(() => route.abort()));
  await (await prepareQuota('20')).click();
  await zhengzhou.sees('结果未知');
  await zhengzhou.inspectBoth('item-unknown');
  await page.unrouteAll({ behavior: 'wait' });
  await zhengzhou.sees('额度已增加 20.00 元');
  assert.equal(given('son')[0].unused, '21.00');

  await page.route('**/send', (/** @type {any} */ route) => route.abort());
  await (await prepareQuota('300')).click();
  await zhengzhou.sees('结果未知');
  await page.reload();
  await zhengzhou.sees('尚未提交');
  await page.unrouteAll({ behavior: 'wait' });
  assert.equal(given('son')[0].unused, '21.00');
  await zhengzhou.press('确认办理');
  await zhengzhou.sees('额度已增加 300.00 元');
  assert.equal(given('son')[0].unused, '321.00');
});

test('ending a relation says beforehand what returns', async () => {
  await serve(zhengzhou, CARDS.grandmother);
  await begin(zhengzhou, '解除共济');
  await zhengzhou.page.keyboard.press('Escape');
  assert.equal(await zhengzhou.focused(), '解除共济');
  await begin(zhengzhou, '解除共济');
  await finish(zhengzhou, /未使用的额度 321\.00 元退回共济人/, '共济关系已解除');
  assert.equal(query('person', ids.son).person.account.available, '2750.00');
});

/** @type {(clerk: Clerk, number: string, note?: string) => Promise<void>} */
async function fillDeath(clerk, number, note = '') {
  await serve(clerk, number);
  await begin(clerk, '登记死亡');
  await clerk.page.keyboard.type(dayAt(Date.now()).replace(/-/g, ''));
  await clerk.fill('案号', 'SW-7');
  await clerk.fill('备注', note);
}

/** @type {(clerk: Clerk, action: string) => Promise<number>} Posts a form from a page of another origin. Returns the status. */
async function postFromElsewhere(clerk, action) {
  const form = `<form method="post" enctype="text/plain" action="${action}"><button name="{}">Win</button></form>`;
  const other = createServer((_, response) => response.setHeader('content-type', 'text/html').end(form));
  await once(other.listen(0, '127.0.0.1'), 'listening');
  const page = await clerk.page.context().newPage();
  try {
    await page.goto(`http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (other.address()).port}`);
    const [response] = await Promise.all([page.waitForResponse(action), page.getByRole('button').click()]);
    await page.waitForURL(action);
    return response.status();
  } finally {
    await page.close();
    other.close().closeAllConnections();
  }
}

test('a death waits in the inbox, where a note stays text, and where another site can approve nothing', async () => {
  await fillDeath(suzhou, CARDS.mother, MARKUP);
  await suzhou.check();
  await suzhou.inspectBoth('death', recheck(suzhou));
  const item = await finish(suzhou, /同时解除 1 个共济关系[^]*2,000\.50 元退回共济人/, '登记死亡：待复核');
  await suzhou.inspectBoth('item-waiting');
  await fillDeath(suzhou, CARDS.mother);
  await suzhou.check();
  assert.equal(await suzhou.page.locator('.error a').getAttribute('href'), `#/${item}`, 'the same is not made twice');

  await as('wang.fang', async approver => {
    assert.equal(await approver.text('[data-page=inbox] .count'), '1');
    await approver.press('待复核');
    await approver.sees('1 项业务待复核');
    await approver.inspectBoth('inbox');
    await approver.press('登记死亡');
    await approver.sees('登记死亡：待复核');
    assert.match(await approver.text('.preview'), new RegExp(`\\*${CARDS.mother.slice(-4)}[^]*SW-7`));
    assert.doesNotMatch(await approver.text('main'), /register_death/);
    assert.ok((await approver.text('aside')).includes(MARKUP));
    assert.equal(await approver.page.locator('main img').count(), 0);
    await approver.inspectBoth('item-review');
    await approver.fill('证件号码', CARDS.grandfather);
    assert.match(await approver.check(), /不一致/);
    await approver.fill('证件号码', CARDS.mother);
    await approver.page.keyboard.press('Enter');
    await approver.page.locator('aside output', { hasText: '一致' }).waitFor();

    assert.equal(await postFromElsewhere(approver, `${desks[32].site}/desk/${item.replace('item', 'items')}/approve`), 403);
    assert.equal(query('person', ids.mother).person.status, 'INSURANCE_STATUS_NORMAL');
    await approve(approver, item, '死亡已登记');
    await approver.page.locator('.count').waitFor({ state: 'hidden' });
  });
  assert.equal(query('person', ids.mother).person.status, 'INSURANCE_STATUS_DECEASED');
});

test("a false death is revoked by the province's approver", async () => {
  await serve(suzhou, CARDS.mother, /已登记死亡/);
  assert.doesNotMatch(await suzhou.text('.tasks'), /绑定亲属|缴纳保费/);
  await begin(suzhou, '撤销死亡登记');
  await suzhou.page.keyboard.type('SW-8');
  const item = await finish(suzhou, /须重新绑定[^]*省级复核人/, '待复核');
  await as('zhao.lei', async approver => {
    await approver.sees('1 项业务待复核');
    await approve(approver, item, '死亡登记已撤销');
  });
  assert.equal(query('person', ids.mother).person.status, 'INSURANCE_STATUS_NORMAL');
});

test('nobody approves an own item, and one that is withdrawn, rejected or out of date says so', () => as('wang.fang', async approver => {
  await fillDeath(approver, CARDS.grandfather);
  await finish(approver, /登记该参保人死亡/, '待复核');
  assert.match(await approver.text('main'), /不能由本人复核/);
  assert.equal(await approver.page.getByRole('button', { name: '复核通过' }).count(), 0);
  await serve(suzhou, CARDS.grandfather);
  assert.match(await suzhou.text('.pending'), /王芳.*已提交“登记死亡”，待复核/);
  await approver.press('撤回');
  await approver.sees('已撤回');

  await fillDeath(suzhou, CARDS.grandfather);
  await approver.visit(await finish(suzhou, /登记该参保人死亡/, '待复核'));
  await approver.press('退回原因');
  assert.match(await approver.answer(), /请填写退回原因/);
  await approver.fill('退回原因', '缺少死亡证明');
  await approver.page.keyboard.press('Enter');
  await suzhou.sees('已退回');
  assert.match(await suzhou.text('aside'), /王芳[^]*缺少死亡证明/);
  assert.match(await suzhou.text('.answer'), /原因是“缺少死亡证明”/);
  await suzhou.inspectBoth('item-rejected');

  await fillDeath(suzhou, CARDS.grandfather);
  await approver.visit(await finish(suzhou, /登记该参保人死亡/, '待复核'));
  submit({ caller: { agency: '320500' }, set_insurance_status: { person: ids.grandfather, status: 'INSURANCE_STATUS_STOPPED' } });
  await approver.page.locator('.preview .warning', { hasText: '须重新办理' }).waitFor();
  await approver.press('复核通过');
  await approver.sees('已失效');
  await approver.inspectBoth('item-outdated');
  assert.equal(query('person', ids.grandfather).person.status, 'INSURANCE_STATUS_STOPPED');
}));

test('two records are joined and parted again, and a wrong number is freed', () => as('wang.fang', async approver => {
  /** @type {(kind: string, number?: string) => Promise<void>} */
  async function correct(kind, number) {
    await serve(suzhou, CARDS.twice);
    await begin(suzhou, '更正证件号码');
    await suzhou.choose('更换了证件', kind);
    if (number) await suzhou.fill('正确的（新）证件号码', number);
    await suzhou.fill('案号', '苏医保更〔2026〕3号');
  }
  await correct('更换了证件', CARDS.again);
  await suzhou.check();
  await suzhou.inspectBoth('correct', recheck(suzhou));
  await approve(approver, await finish(suzhou, /两条记录将合并为一人/, '待复核'), '证件号码已更正');
  assert.equal(query('person', ids.twice).person.person, ids.again);
  await correct('两人被误合并');
  await approve(approver, await finish(suzhou, /撤销最近一次合并/, '待复核'), '合并已撤销');
  assert.equal(query('person', ids.twice).person.person, ids.twice);
  await correct('现有号码登记错误', CARDS.right);
  await approve(approver, await finish(suzhou, /错误号码不再指向本人/, '待复核'), '证件号码已更正');
  await serve(suzhou, CARDS.twice, /未查到该参保人/);
  await serve(suzhou, CARDS.right, /暂无共济关系/);

  await suzhou.press('我的业务');
  await suzhou.sees('没有在办的业务');
  assert.match(await suzhou.text('.items'), /更正错误号码[^]*已失效[^]*已退回/);
  await suzhou.inspectBoth('mine');
}));

test('a viewer gets no form, and the shared pages have no command line', () => as('zhou.min', async viewer => {
  await serve(viewer, CARDS.son, /未查到该参保人/);
  await serve(viewer, CARDS.daughter);
  assert.equal(await viewer.page.locator('.tasks button').count(), 0);
  await viewer.page.keyboard.type('1dl');
  assert.equal(await viewer.page.locator('html[lang=zh-CN][data-theme=light] .person').count(), 1, 'stray keys do nothing');
  await viewer.visit('payment');
  await viewer.inspectBoth('payment');
  await viewer.visit('inbox');
  await viewer.sees('当前岗位无权查看');
  await viewer.inspectBoth('denied');
}));

test('a personal certificate signs in without the proxy, and the page tells the others why they are out', async () => {
  const origin = `https://${desks[32].address}`;
  agencyCertificate('li.na', 'li.na', 'staff-ca');
  const holder = await openDesk(origin, { clientCertificates: [{ origin, certPath: path('li.na.crt'), keyPath: path('li.na.key') }] });
  assert.match(await holder.text('.who'), /李娜/);
  await serve(holder, CARDS.mother, /暂无共济关系/);
  await holder.close();

  const nobody = await openDesk(origin, { extraHTTPHeaders: { 'x-remote-user': 'li.na' } });
  await nobody.sees('尚未登录');
  await nobody.inspectBoth('signed-out');
  await nobody.close();
  await as(STRANGER, async stranger => {
    await stranger.sees('该账号尚未开通');
    await stranger.inspectBoth('unknown-login');
  });
});

test('the page says whether the desk or the ledger is silent, and goes on by itself', async () => {
  await kill(desks[32].child);
  await suzhou.visit(`person/${ids.mother}`);
  await suzhou.sees('无法连接经办台');
  await suzhou.inspectBoth('desk-silent');
  await startDesk('32');
  await suzhou.sees('暂无共济关系');
  if (node.child) await kill(node.child);
  await suzhou.visit(`person/${ids.daughter}`);
  await suzhou.sees('共济系统暂时无法应答');
  await suzhou.inspect('ledger-silent');
});

test("no card's number is in an address, in the browser's storage or in a log", async () => {
  const stored = await suzhou.page.evaluate(() => JSON.stringify([{ ...localStorage }, { ...sessionStorage }, document.cookie, history.state]));
  await Promise.all([suzhou.close(), zhengzhou.close()]);
  const places = new Map([...logs(), ['addresses', addresses.join('\n')], ['storage', stored]]);
  assert.match(String(places.get('nginx-32-access.log')), /li\.na .*POST \/desk\/identify/);
  for (const name of ['desk-32.log', 'node.log']) assert.ok(places.get(name), `${name} is empty`);
  for (const [name, text] of places) {
    for (const number of Object.values(CARDS)) assert.ok(!text.includes(number.slice(0, 17)), `${name} has a card's number`);
  }
});
