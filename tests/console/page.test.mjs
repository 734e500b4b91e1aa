// Opens the console in Chromium, with made-up answers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { everyPage } from './browser.mjs';
import { scenes, start } from './mock.mjs';
import { DEAD, KEPT, MOVING, RECOVERED, SUSPENDED } from './rare.mjs';
import { scene } from './scene.mjs';

for (const lang of ['zh', 'en']) {
  test(`every page works in ${lang}, on a screen and on a phone`, async () => {
    const mock = await start();
    await everyPage(mock.address, lang).finally(mock.stop);
  });
}

scene(
  'when the leader is stopped, its tile changes and the sentence says what to do',
  'nation',
  scenes.drill(),
  async ({ page, text, title }) => {
    assert.equal(await title(), '付款正常，32 省账目一致');
    const tile = name => page.locator('.map > .tile', { hasText: name });
    assert.equal(await tile('北京').getAttribute('data-role'), 'leader');
    for (const name of ['台湾', '香港', '澳门']) assert.match(await tile(name).innerText(), /暂未参加/);
    await page.getByText('演练：停止主节点').click();
    await page.waitForSelector('.map > .tile[data-state="down"]');
    assert.match(await tile('北京').innerText(), /失联/);
    await page.waitForSelector('.map > .tile[data-role="leader"]');
    assert.match(await tile('江苏').getAttribute('data-role'), /leader/);
    await page.getByText('北京失联，付款正常').waitFor();
    assert.equal(await text('.answer p'), '江苏已接任主节点。请北京的值班人员检查并重启节点，数据将自动同步。');
    assert.match(await text('.events'), /江苏当选主节点[^]*北京失联/);
  },
);

scene(
  'a node that is behind is no alarm, and the states are not called equal',
  'nation',
  scenes.tibet(),
  async ({ page, text, title }) => {
    assert.equal(await title(), '西藏正在同步，付款正常');
    assert.equal(await page.locator('.map > .tile[data-state="differs"]').count(), 0);
    assert.match(await text('.map > .tile[data-state="behind"]'), /西藏\s*\+1\.\d万\s*同步中/);
  },
);

scene('a state that differs is an alarm', 'nation', scenes.differs(), async ({ page, title }) => {
  assert.equal(await title(), '甘肃的账目不符');
  assert.equal(await page.locator('.map > .tile[data-state="differs"]').count(), 1);
});

scene('a warning says what to do', 'nation', scenes.disk(), async ({ page, text, title, visit }) => {
  assert.equal(await title(), '西藏有提示，付款正常');
  assert.equal(await text('.answer p'), '磁盘空间不足，请扩容。');
  assert.equal(await page.locator('.map > .tile[data-state="trouble"]').count(), 1);
  await visit('node/54');
  assert.equal(await text('.answer p'), '磁盘空间不足，请扩容。');
});

scene('a voter that cannot vote is named with its reason', 'nation', scenes.installing(), async opened => {
  assert.equal(await opened.title(), '江苏不可用，付款正常');
  assert.equal(await opened.text('.answer p'), '江苏：账本安装完成前不参与投票。');
  assert.equal(await opened.page.locator('.votes [data-state="down"]').count(), 1);
  await opened.visit('node/32');
  assert.equal(await opened.title(), '江苏节点正在运行，但不可用');
});

scene('a node that was down before is an event, and no command asks it', 'nation', scenes.down(), async opened => {
  const { page, text, title, visit } = opened;
  assert.equal(await title(), '新疆失联，付款正常');
  assert.match(await text('.events'), /新疆已经失联/);
  await page.clock.runFor(130_000);
  await page.getByText('新疆已经失联，已 2 分钟').waitFor();
  await visit('node/65');
  assert.match(await text('.next'), /systemctl status gongji/);
  assert.match(await text('.command'), /--addr 10\.0\.32\.1:7701/);
});

scene('the latest payments and their people are a click away', 'payment', {}, async ({ page, text, visit }) => {
  const row = page.locator('tbody tr', { hasText: '486.20' });
  assert.match(await row.innerText(), /H41010000001[^]*已退 60\.00/);
  await row.locator('td').nth(1).click();
  await page.getByText('486.20 元，其中 350.00 元由苏州的子女支付').waitFor();
  assert.equal(await text('.passed li'), '子女：设定的限额已用完');
  for (const found of ['H41010000001', '486.20']) {
    await visit(`payment/${found}`);
    await row.click();
    await page.getByText('486.20 元，其中 350.00 元由苏州的子女支付').waitFor();
  }
  await visit('payment/486.21');
  await page.getByText('未找到 486.21').waitFor();
  assert.match(await text('.answer p'), /^已检索全部结算的个人负担金额。另已检索最近 5 笔结算的其他金额。金额有过调整的单据，[^。]*。$/);
  await visit('person');
  await page.locator('tbody tr').click();
  await page.getByText('当前可用 2,052.40 元').waitFor();
  assert.match(await text('.list'), /426\.20\s+本人账户 86\.20\s+340\.00\s+–\s+已结算/);
});

scene("a donor's page says what stops her quota where her relative lives", `person/${KEPT}`, {}, async ({ text }) => {
  assert.match(await text('.records'), /当前不能使用：统筹区未开通跨省共济/);
  assert.match(await text('.family >> nth=0'), /本月已用 45\.00，每笔上限 300\.00，每月上限 900\.00/);
});

scene("a person's page says what is under way, and by whose decision", `person/${MOVING}`, {}, async ({ visit, text }) => {
  assert.match(await text('.notices'), /郑州 → 深圳）：余额已转出。转移金额 812\.00 元。有步骤已超期[^]*共济关系正在解除/);
  assert.doesNotMatch(await text('main'), /可用 0\.00/, 'a bill that would be refused has no amounts');
  await visit(`person/${SUSPENDED}`);
  assert.match(await text('.answer p'), /冒名就医，案号 JC-2026-4。由河南省级经办机构决定/);
  await visit(`person/${DEAD}`);
  assert.match(await text('.answer p'), /结算至 2026-11-21/, 'the policy has 20 days');
});

scene("a payment's page has its cancellations, and a hold has not frozen the cash", `payment/${RECOVERED}`, {}, async opened => {
  assert.match(await opened.text('.life'), /80\.00（记入共济人账户）[^]*撤销结算尚待医保平台应答/);
  assert.equal(await opened.text('.passed li'), '亲属：新规则', 'the node has the words for a reason that is newer than the page');
  await opened.visit('payment/48210011-0');
  assert.equal(await opened.title(), '已冻结 120.00 元，尚未结算');
});

scene('the flow of one province has only its own sums', 'flow/32/2026-11', {}, async ({ page, text }) => {
  assert.match(await text('.choice'), /10月[^]*11月/);
  for (const line of await page.locator('.ranks li').allInnerTexts()) assert.match(line, /江苏/);
  await page.locator('.ranks li').first().click();
  await page.locator('.ladder').first().waitFor();
  assert.match(await text('.ladder >> nth=0'), /○ 关账/);
});

scene('two voters are too few', 'nation', { only: ['11', '32'] }, async ({ text, title }) => {
  assert.equal(await title(), '再有一个投票节点故障，付款将中断');
  assert.equal(await text('.answer p'), '请用 gongji cluster promote 增加投票节点。');
});

scene('only provinces with a node have one', 'nation', scenes.small(), async ({ page, title }) => {
  assert.equal(await title(), '付款正常，5 省账目一致');
  assert.equal(await page.locator('.map > a[href]').count(), 5);
  assert.equal(await page.getByText('演练').isVisible(), false);
});

scene('old figures are never shown as new', 'nation', {}, async ({ page, mock, text, title, wrong }) => {
  mock.silent = true;
  await page.clock.runFor(9000);
  await page.getByText('江苏节点不应答').waitFor();
  assert.match(await text('.answer p'), /^以下为 10:\d\d:\d\d 的数据/);
  assert.equal(await page.locator('.nation').getAttribute('data-old'), 'true');
  mock.silent = false;
  await page.clock.runFor(3000);
  await page.locator('.nation[data-old="false"]').waitFor();
  assert.equal(await title(), '付款正常，32 省账目一致');
  assert.ok(
    wrong.splice(0).every(message => message.includes('ERR_')),
    'only lost connections',
  );
});

scene('a stranger is told how to sign in', 'nation', scenes.stranger(), async ({ text, title, wrong }) => {
  assert.equal(await title(), '请先登录');
  assert.match(await text('.command'), /gongji console/);
  assert.ok(
    wrong.splice(0).every(message => message.includes('401')),
    'only refusals',
  );
});

scene('a hidden tab asks nothing', 'nation', {}, async ({ page, mock }) => {
  const show = hidden =>
    page.evaluate(value => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, hidden);
  await show(true);
  await page.waitForLoadState('networkidle');
  mock.asked = [];
  await page.clock.runFor(60_000);
  assert.deepEqual(mock.asked, []);
  const asked = page.waitForResponse('**/v1/cluster');
  await show(false);
  await asked;
});

scene(
  'a month that is being closed has no figures yet',
  'months/2026-10',
  scenes.closing(),
  async ({ page, mock, title }) => {
    assert.equal(await title(), '10 月正在关账');
    mock.scene = {};
    await page.clock.runFor(5000);
    await page.waitForSelector('.matrix');
    assert.match(await title(), /^10 月，江苏应付 .* 亿元，应收 .* 亿元$/);
  },
);

scene('keys lead from page to page and through the matrix', 'nation', {}, async ({ page }) => {
  const at = hash => page.waitForFunction(wanted => location.hash === wanted, hash);
  await page.keyboard.press('3');
  await page.locator('.matrix').focus();
  for (const key of ['ArrowDown', 'ArrowDown', 'ArrowRight', 'Enter']) await page.keyboard.press(key);
  await at('#/months/2026-10/34/12');
  await page.keyboard.press('/');
  await page.keyboard.type('47311206-2');
  await page.keyboard.press('Enter');
  await at('#/payment/47311206-2');
  await page.getByText('486.20 元，其中 350.00 元由苏州的子女支付').waitFor();
  await page.keyboard.press('l');
  await page.getByText('486.20 yuan, 350.00 of it paid by their child in Suzhou').waitFor();
  await page.keyboard.press('d');
  assert.equal(await page.locator('html').getAttribute('data-theme'), 'dark');
});

scene('the search finds a payment by whatever is on its receipt', 'nation', {}, async ({ page, mock, text, title }) => {
  const search = async what => {
    await page.locator('.search input').fill(what);
    await page.locator('.search input').press('Enter');
  };
  const forms = ['47311206－2', '单据号：T7/2026-17', 'B-2026-17', 'H41010000001 B-2026-17', '47390517-1'];
  for (const what of forms) {
    await search(what);
    await page.getByText('486.20 元，其中 350.00 元由苏州的子女支付').waitFor();
    await page.goto(`${mock.address}/#/nation`);
    await page.locator('.nation').waitFor();
  }
  // The personal share, and other sums of the same receipt.
  for (const what of ['￥486.20', '1,280.00元']) {
    await search(what);
    await page.locator('main tbody tr', { hasText: '486.20' }).or(page.locator('.payment .split')).first().waitFor();
  }
  mock.asked = [];
  await search('B-2026-18');
  await page.getByText('未找到 B-2026-18').waitFor();
  assert.ok(mock.asked.includes('/v1/institutions/P41010000007/payments/B-2026-18'), 'the ledger was asked');
  assert.match(await text('.answer p'), /^已检索最近收款的 2 家机构的单据号和机构流水号。其他机构请先输入机构编码/);
  await search('H41010000001 B-2026-18');
  await page.getByText('未找到 H41010000001 B-2026-18').waitFor();
  mock.asked = [];
  await search('你好');
  await page.locator('.search output', { hasText: '无法识别。例如：47311206-2' }).waitFor();
  assert.equal(await title(), '未找到 H41010000001 B-2026-18');
});

scene('the search says what one province owes another', 'nation', {}, async ({ page, text }) => {
  const search = async what => {
    await page.locator('.search input').fill(what);
    await page.locator('.search output', { hasText: '↵' }).waitFor();
    await page.locator('.search input').press('Enter');
  };
  await search('江苏欠河南');
  await page.getByText(/^10\s月，江苏应付河南/).waitFor();
  // The months before show the same pair.
  await page.locator('.calendar a', { hasText: '9月' }).click();
  await page.getByText(/^9\s月，江苏应付河南/).waitFor();
  await search('河南省');
  await page.getByText(/^10\s月，河南应付.*，应收/).waitFor();
  assert.match(await text('aside h2 >> nth=0'), /河南与各省/);
  await page.locator('summary', { hasText: '共 62 对省' }).click();
  await page.locator('.list tr', { hasText: '江苏 → 河南' }).click();
  await page.getByText(/^10\s月，江苏应付河南/).waitFor();
});

scene('a node without a cluster says so on every page', 'nation', scenes.unformed(), async opened => {
  const { page, mock, text, title, visit } = opened;
  for (const address of ['nation', 'flow', 'months', 'payment', 'person', 'node']) {
    await visit(address);
    assert.equal(await title(), '江苏节点尚未加入集群', address);
    assert.doesNotMatch(await text('main'), /正常|08:0|1970/, address);
  }
  assert.match(await text('.command'), /gongji cluster init --help/);
  mock.scene = {};
  await page.clock.runFor(3000);
  await page.getByText('江苏节点运行正常').waitFor();
});

scene('a node that has not heard from a leader shows no time of 1970', 'nation', scenes.restarted(), async opened => {
  await opened.page.keyboard.press('2');
  await opened.page.getByText('江苏节点与主节点的连接已中断').waitFor();
  assert.match(await opened.text('.answer p'), /^该节点启动后尚未连接主节点/);
});

scene('an address that was cut off leads to the first page', 'nation', {}, async ({ visit, title }) => {
  await visit('payment/%E6%');
  assert.equal(await title(), '付款正常，32 省账目一致');
});

scene('a page whose code did not arrive is loaded again', 'nation', {}, async ({ page, mock, wrong }) => {
  await page.route('**/flow.js', route => route.abort());
  await page.goto(`${mock.address}/?#/flow`);
  await page.getByText('江苏节点不应答').or(page.getByText('本节点不应答')).waitFor();
  await page.unroute('**/flow.js');
  await page.clock.runFor(3000);
  await page.locator('.flows').waitFor();
  assert.ok(
    wrong.splice(0).every(message => message.includes('ERR_FAILED')),
    'only the lost module',
  );
});
