// Starts `gongji demo`, and lives the family's story on its page, in both languages, on a phone and on a screen.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { command, open, root } from './browser.mjs';

/** The folder for pictures, if somebody wants to look. */
const PICTURES = process.env.PICTURES;

/** @type {import('node:child_process').ChildProcess} */
let demo;
let site = '';
before(async () => {
  const [program, args] = /** @type {[string, string[]]} */ (command('demo'));
  demo = spawn(program, args, { cwd: root, stdio: ['ignore', 'pipe', 'inherit'] });
  let isNext = false;
  for await (const line of createInterface({ input: /** @type {import('node:stream').Readable} */ (demo.stdout) })) {
    console.log(line);
    const [found] = /http:\/\/127[.\d]+:\d+/.exec(line) || [];
    if (isNext && found) {
      site = found;
      break;
    }
    isNext = line.includes('yourself') || line.includes('亲自');
  }
  assert.ok(site, 'the demo ends before it shows its page');
});
after(async () => {
  if (demo.exitCode !== null) return;
  demo.kill('SIGINT');
  await once(demo, 'exit');
});

const WORDS = {
  zh: {
    open: '开通医保钱包', send: '发给父亲', accept: '接受', show: '出示医保码', charge: '收费', same: '同一张账单再收一次',
    usable: '现在可以用 2,000.00 元', paid: '收费成功：650.00 元', twice: /已支付|已结算|账单/, aid: '女儿的账户 650.00',
    hers: /女儿还没有开通/, his: /父亲还没有开通/, amount: '金额（元）', odd: /最多两位小数/, much: /只有 5,000.00 元/,
    used: '父亲在医院用了您的 650.00 元', receipt: '下载凭证', check: '查验凭证', choose: '选择文件', holds: '凭证属实',
    stop: '停掉主节点，再付一次', survived: /付款等了 [\d.]+ 秒，只付了一次/,
  },
  en: {
    open: 'Activate the wallet', send: 'Send to my father', accept: 'Accept', show: 'Show the code', charge: 'Charge',
    same: 'Charge the same bill again', usable: '2,000.00 yuan can be used now', paid: '650.00 yuan are paid', twice: /bill/,
    aid: "The daughter's account 650.00", hers: /daughter's wallet/, his: /father's wallet/, amount: 'Amount in yuan',
    odd: /two decimals/, much: /only 5,000.00 yuan/, used: 'Your father has used 650.00 yuan at the hospital',
    receipt: 'Save its receipt', check: 'Check the receipt', choose: 'Choose', holds: 'The receipt is true', stop: 'Stop the leader, and pay again',
    survived: /the payment waited [\d.]+ s, and was done once/,
  },
};

for (const [lang, width] of /** @type {['zh' | 'en', number][]} */ ([['zh', 1280], ['en', 390], ['zh', 390], ['en', 1280]])) {
  test(`she gives, he pays, and the leader dies: ${lang}, ${width} pixels`, async () => {
    const locale = lang === 'zh' ? 'zh-CN' : 'en-GB';
    const { page, wrong, text, close } = await open(site, { lang, width, locale });
    const words = WORDS[lang];
    /** @param {string} name */
    const picture = async name => {
      if (PICTURES) await page.screenshot({ path: `${PICTURES}/story-${lang}-${width}-${name}.png`, fullPage: true });
    };
    /** @param {string} device @param {string} name */
    const press = async (device, name) => {
      await page.locator('main[data-busy="false"]').waitFor();
      await page.locator(`.${device}`).getByRole('button', { name, exact: true }).click();
      await page.locator('main[data-busy="false"]').waitFor();
    };
    await page.goto(`${site}/`);
    await page.locator('.hers').waitFor();

    // Whoever does it in the wrong order learns why.
    await press('hers', words.send);
    assert.match(await text('.hers .said'), words.hers);
    assert.ok((await text('.next')).includes(words.open));
    await press('hers', words.open);
    await press('hers', words.send);
    assert.match(await text('.hers .said'), words.his);
    await press('his', words.open);
    // The keyboard goes on where the story does.
    assert.equal(await text(':focus'), words.send);
    for (const [amount, answer] of /** @type {[string, RegExp][]} */ ([['12.345', words.odd], ['9000', words.much]])) {
      await page.getByLabel(words.amount).fill(amount);
      await press('hers', words.send);
      assert.match(await text('.hers .said'), answer);
    }
    await page.getByLabel(words.amount).fill('２，０００元');
    await press('hers', words.send);
    await page.reload();
    await page.getByRole('button', { name: words.accept, exact: true }).waitFor();
    await picture('asked');
    await press('his', words.accept);
    await page.getByText(words.usable).waitFor();
    await press('his', words.show);
    await press('till', words.charge);
    assert.equal(await text('.till .said'), words.paid);
    assert.ok((await text('.till .paid')).includes(words.aid));
    assert.equal(await text('.hers .said'), words.used);
    await picture('paid');
    await press('till', words.same);
    assert.match(await text('.till .said'), words.twice);

    // The receipt is a file, and the console finds it true.
    const [saved] = await Promise.all([page.waitForEvent('download'), page.getByText(words.receipt).click()]);
    const [checker] = await Promise.all([page.context().waitForEvent('page'), page.getByText(words.check).click()]);
    await checker.getByRole('link', { name: words.choose }).click();
    await checker.setInputFiles('input[type=file]', await saved.path());
    await checker.getByText(words.holds).waitFor();
    await checker.close();

    // The leader that the test before has killed comes back first.
    for (;;) {
      await press('till', words.stop);
      if (!(await text('.till .said')).includes('15')) break;
      await new Promise(done => setTimeout(done, 1_000));
    }
    assert.match(await text('.till .said'), words.survived);
    await picture('survived');
    const wide = await page.evaluate(() => (document.scrollingElement?.scrollWidth || 0) - innerWidth);
    assert.ok(wide <= 0, `${wide} px too wide`);
    assert.deepEqual(wrong, []);

    // Its links lead to the console of a node.
    const link = await page.locator('.till .paid a').first().getAttribute('href');
    assert.match(String(link), /^http:\/\/127.*#\/payment\/\d+-\d+$/);
    await close();
  });
}
