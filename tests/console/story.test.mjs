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
    odd: /金额填写有误/, much: /余额不足/, card: /不是就诊人本人/, paid: '650.00 元由共济支付，父亲无需付现金',
    survived: /主节点故障，[\d.]+ 秒后结算成功/, partly: '共济支付 1,300.00 元，现金支付 200.00 元', cash: '1,500.00 元全部由现金支付',
    receipt: '下载凭证', check: '查验凭证', choose: '选择文件', holds: '凭证属实', foreign: /[a-z]{3}/i,
  },
  en: {
    odd: /not an amount/, much: /balance|available/, card: /another person/, paid: 'Her quota pays 650.00 yuan. He needs no cash',
    survived: /The payment took [\d.]+ seconds/,
    receipt: 'Save receipt', check: 'Check it', choose: 'Choose', holds: 'The receipt is true', foreign: /[\u4e00-\u9fff]/,
  },
};
/** The part of a phone's screen, and of a laptop's, that a browser leaves to the page. */
const HEIGHTS = /** @type {Record<number, number>} */ ({ 390: 680, 1280: 780 });

/**
 * Opens the story of a new family.
 * @param {'zh' | 'en'} lang
 * @param {number} width
 */
async function begin(lang, width) {
  const viewport = { width, height: HEIGHTS[width] };
  const opened = await open(site, { lang, viewport, locale: lang === 'zh' ? 'zh-CN' : 'en-GB' }), { page, text } = opened;
  const idle = () => page.locator('main[data-busy="false"]').waitFor();
  /** @param {string} key */
  const find = key => page.locator(`[data-key="${key}"]`);
  /** Presses a button. It shares the screen with the headline and the picture. @param {string} key */
  const press = async key => {
    const box = await find(key).boundingBox();
    assert.ok(box && box.y + box.height <= viewport.height, `${key} is not on the first screen: ${JSON.stringify(box)}`);
    await find(key).click();
    await idle();
    assert.deepEqual(await page.evaluate(() => [scrollY, document.documentElement.scrollWidth]), [0, width], key);
    assert.doesNotMatch((await text('body')).replace(/English|中文/, ''), WORDS[lang].foreign, key);
  };
  /** Turns to a place, where the screen shows only one. @param {string} place */
  const turn = async place => {
    if (await find(place).isVisible()) await press(place);
  };
  /** Her account, his quota, and what the hospital has got. */
  const money = async () => (await page.locator('.station b').allInnerTexts()).join(' ');
  /** Waits until so many nodes have this figure. @param {number} count @param {string} figure */
  const copies = (count, figure) => page.locator('.copies strong', { hasText: figure }).nth(count - 1).waitFor({ timeout: 90_000 });
  /** @param {string} name */
  const picture = async name => {
    if (PICTURES) await page.screenshot({ path: `${PICTURES}/story-${lang}-${width}-${name}.png`, animations: 'disabled' });
  };
  await page.goto(`${site}/`);
  await idle();
  return { ...opened, idle, find, press, turn, money, copies, picture };
}

for (const [lang, width] of /** @type {['zh' | 'en', number][]} */ ([['zh', 1280], ['en', 390], ['zh', 390], ['en', 1280]])) {
  test(`she binds alone, he pays once, and the leader dies: ${lang}, ${width} pixels`, async () => {
    const { page, wrong, text, close, idle, find, press, turn, money, copies, picture } = await begin(lang, width);
    const words = WORDS[lang];
    await copies(5, '0.00');
    await picture('1-start');
    await press('bind');
    // The keyboard goes on where the story does.
    assert.equal(await page.locator(':focus').getAttribute('data-key'), 'give');
    for (const [amount, answer] of /** @type {[string, RegExp][]} */ ([['12.345', words.odd], ['9000', words.much]])) {
      await find('amount').fill(amount);
      await press('give');
      assert.match(await text('h1'), answer);
    }
    await find('amount').fill('２，０００元');
    await press('give');
    assert.deepEqual([await money(), await text('.moved')], ['3,000.00 2,000.00 0.00', '2,000.00 →']);
    await copies(5, '2,000.00');
    await picture('2-given');
    await page.reload();
    await idle();
    await press('charge');
    assert.deepEqual([await text('h1'), await money(), await text('.moved')], [words.paid, '3,000.00 1,350.00 650.00', '650.00 →']);
    await copies(5, '1,350.00');
    await picture('3-paid');

    // The same bill does not pay, also after another one was refused.
    await find('credential').selectOption('daughter');
    await press('charge');
    assert.match(await text('h1'), words.card);
    await find('credential').selectOption('father');
    await press('same');
    assert.equal(await page.locator('.headline').getAttribute('data-said'), 'twice');
    assert.deepEqual([await money(), await page.locator('.paid li').count()], ['3,000.00 1,350.00 650.00', 1]);
    await picture('4-same');

    // A killed node stays away for 15 seconds, so two of the four stories do without one.
    if (PICTURES || (lang === 'zh') === (width === 1280)) {
      const died = page.locator('.copies [data-state="down"]').waitFor({ timeout: 90_000 });
      // The demo takes no wish until it has seen the last node come back.
      do await press('stop');
      while (await page.locator('.headline[data-said="wait"]').count());
      await died;
      assert.match(await text('h1'), words.survived);
      assert.equal(await money(), '3,000.00 1,300.00 700.00');
      await copies(4, '1,300.00');
      await picture('5-survived');
      await copies(5, '1,300.00');
    }

    // The receipt is a file, and the console finds it true.
    await turn('his');
    await picture('6-payments');
    const [saved] = await Promise.all([page.waitForEvent('download'), page.getByText(words.receipt).last().click()]);
    const [checker] = await Promise.all([page.context().waitForEvent('page'), page.getByText(words.check).last().click()]);
    await checker.getByRole('link', { name: words.choose }).click();
    await checker.setInputFiles('input[type=file]', await saved.path());
    await checker.getByText(words.holds).waitFor();
    assert.match(String(await page.locator('.paid a').first().getAttribute('href')), /^http:\/\/127.*#\/payment\/\d+-\d+$/);
    assert.deepEqual(wrong, []);
    await close();
  });
}

test('cash is called cash, and money goes back the way it came', async () => {
  const { page, wrong, text, close, find, press, money } = await begin('zh', 1280);
  await press('bind');
  await find('amount').fill('1300');
  await press('give');
  await find('share').fill('1500');
  await press('charge');
  assert.deepEqual([await text('h1'), await money()], [WORDS.zh.partly, '3,700.00 0.00 1,300.00']);
  await press('charge');
  assert.deepEqual([await text('h1'), await money()], [WORDS.zh.cash, '3,700.00 0.00 1,300.00']);
  // A bill that was refunded could be paid anew, so the one before it is sent again.
  const refund = async () => press(String(await page.locator('.paid button').first().getAttribute('data-key')));
  await refund();
  await press('same');
  assert.equal(await page.locator('.paid li').count(), 2);
  await refund();
  assert.deepEqual([await money(), await text('.moved'), await find('same').count()], ['3,700.00 1,300.00 0.00', '← 1,300.00', 0]);
  await press('end');
  assert.deepEqual([await money(), await text('.moved')], ['5,000.00 0.00 0.00', '← 1,300.00']);
  await find('other').click();
  assert.equal(await text('h1'), 'The relation has ended');
  assert.deepEqual(wrong, []);
  await close();
});
