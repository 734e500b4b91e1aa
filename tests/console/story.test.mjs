// Starts `gongji demo`, and lives the family's story on its page, in both languages, on a phone and on a screen.
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { open, root } from './browser.mjs';
import { startDemo } from './demo.mjs';

/** The folder for pictures, if somebody wants to look. `zh.png` and `en.png` are those of `docs/story/`. */
const PICTURES = process.env.PICTURES;
/** The longest wait for the bridge or for a node, in milliseconds. */
const PATIENCE = { timeout: 90_000 };

const demo = startDemo();

const WORDS = {
  zh: {
    odd: /金额填写有误/, much: /驳回/, paid: '650.00 元由共济支付，父亲无需付现金', spend: '支出',
    survived: /主节点故障，[\d.]+ 秒后结算成功/, partly: '共济支付 1,300.00 元，现金支付 200.00 元', cash: '1,500.00 元全部由现金支付',
    receipt: '下载凭证', check: '查验已下载的凭证', choose: '选择文件', holds: '凭证属实', foreign: /[a-z]{3}/i,
  },
  en: {
    odd: /not an amount/, much: /declines/, paid: 'Her quota pays 650.00 yuan. He needs no cash', spend: 'spend',
    survived: /The payment took [\d.]+ seconds/,
    receipt: 'Save receipt', check: 'Check saved receipt', choose: 'Choose', holds: 'The receipt is true', foreign: /[\u4e00-\u9fff]/,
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
  const opened = await open(demo.page, { lang, viewport, locale: lang === 'zh' ? 'zh-CN' : 'en-GB' }), { page, text } = opened;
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
  /** Waits until her book has these figures: free, frozen and spent. @param {string} figures */
  const money = figures => page.waitForFunction((/** @type {string} */ wanted) =>
    [...document.querySelectorAll('.station b')].map(figure => figure.textContent).join(' ') === wanted, figures, PATIENCE);
  /** Waits until so many nodes have this figure. @param {number} count @param {string} figure */
  const copies = (count, figure) => page.locator('.copies strong', { hasText: figure }).nth(count - 1).waitFor(PATIENCE);
  /** Waits until the newest row of a record has these cells. @param {string} record @param {...string} cells */
  const newest = (record, ...cells) => page.locator(`.${record} tbody tr:first-child`, { hasText: cells.join('') })
    .waitFor({ state: 'attached', ...PATIENCE });
  /** The key of the headline. */
  const said = () => page.locator('.headline').getAttribute('data-said');
  /** An amount of the page, in fen. @param {string} selector It ends with the amount. */
  const fen = async selector => Number(/[\d,.]+$/.exec(await page.locator(selector).textContent())?.[0].replace(/\D/g, ''));
  /** @param {string} name */
  const picture = async name => {
    if (PICTURES) await page.screenshot({ path: `${PICTURES}/story-${lang}-${width}-${name}.png`, animations: 'disabled', fullPage: true });
  };
  await page.goto(`${demo.page}/`);
  await idle();
  return { ...opened, idle, find, press, turn, money, copies, newest, said, fen, picture };
}

test('the terminal has one link', () => assert.equal(demo.said.match(/http:/g)?.length, 1));

for (const [lang, width] of /** @type {['zh' | 'en', number][]} */ ([['zh', 1280], ['en', 390], ['zh', 390], ['en', 1280]])) {
  test(`her book freezes, he pays while the leader dies, and two clerks clear: ${lang}, ${width} pixels`, async () => {
    const { page, wrong, text, close, idle, find, press, turn, money, copies, newest, said, fen, picture } = await begin(lang, width);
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
    await money('3,000.00 2,000.00 0.00');
    assert.equal(await text('.moved'), '2,000.00 →');
    await copies(5, '2,000.00');
    await picture('2-given');
    await page.reload();
    await idle();
    const owed = await fen('.month .fact b');
    await press('charge');
    await money('3,000.00 1,350.00 650.00');
    assert.deepEqual([await text('h1'), await text('.moved')], [words.paid, '650.00 →']);
    await newest('book', words.spend, '650.00', '1,350.00');
    await newest('month', '650.00');
    await copies(5, '1,350.00');
    await picture('3-paid');

    await press('same');
    assert.deepEqual([await said(), await page.locator('.paid li').count(), await fen('.month .fact b')], ['twice', 1, owed + 65_000]);

    // A killed node stays away for 15 seconds, so two of the four stories do without one.
    if ((lang === 'zh') === (width === 1280)) {
      await find('fee').fill('400');
      const died = page.locator('.copies [data-state="down"]').waitFor(PATIENCE);
      // The demo takes no wish until it has seen the last node come back. On a busy machine, the gateway may give up first.
      do await press('stop');
      while (['wait', 'late', 'notDone'].includes(await said()));
      await died;
      assert.match(await text('h1'), words.survived);
      await money('3,000.00 1,150.00 850.00');
      await copies(4, '1,150.00');
      await picture('5-survived');
      for (const name of PICTURES && width === 1280 ? ['zh', 'en'] : []) {
        await page.screenshot({ path: `${PICTURES}/${name}.png`, animations: 'disabled', fullPage: true });
        await find('other').click();
      }
      await copies(5, '1,150.00');
    }

    // Each story pays a fen of the closed month, which leaves some for the others.
    await turn('desk');
    const unpaid = await fen('.desk .fact b');
    await find('transfer').fill('999999');
    await press('submit');
    assert.equal(await said(), 'tooMuch');
    await find('transfer').fill('0.01');
    await press('submit');
    await press('own');
    assert.deepEqual([await said(), await fen('.desk .fact b')], ['ownItem', unpaid]);
    await picture('6-waiting');
    await press('approve');
    assert.deepEqual([await said(), await fen('.desk .fact b')], ['cleared', unpaid - 1]);
    await picture('7-cleared');

    // The receipt is a file, and the console finds it true.
    await turn('till');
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

test('the page shows no figure before it has read the records', async () => {
  const { page, close } = await open(demo.page, { lang: 'en', locale: 'en-GB' });
  // The request is never answered.
  await page.route('**/records/*/*', () => {});
  await Promise.all([page.waitForRequest('**/records/*/*'), page.goto(`${demo.page}/`)]);
  const shown = await page.locator('main').innerText();
  assert.match(shown, /Loading/);
  assert.doesNotMatch(shown, /0\.00|paid/);
  await close();
});

test('cash is called cash, and money goes back the way it came', async () => {
  const { page, wrong, text, close, find, press, money } = await begin('zh', 1280);
  await press('bind');
  await find('amount').fill('1300');
  await press('give');
  await find('fee').fill('3000');
  await press('charge');
  assert.equal(await text('h1'), WORDS.zh.partly);
  await press('charge');
  assert.equal(await text('h1'), WORDS.zh.cash);
  await money('3,700.00 0.00 1,300.00');
  await press(String(await page.locator('.paid button').first().getAttribute('data-key')));
  await money('3,700.00 1,300.00 0.00');
  assert.deepEqual([await text('.moved'), await find('same').count()], ['← 1,300.00', 0]);
  await find('amount').fill('200');
  await press('give');
  await money('3,500.00 1,500.00 0.00');
  // The refunded money is retained.
  await press('end');
  await money('3,700.00 1,300.00 0.00');
  await find('other').click();
  assert.equal(await text('h1'), 'The relation has ended');
  assert.deepEqual(wrong, []);
  await close();
});

test("the terminal's line pays again and again, and each payment is in the book and in the month's clearing", async () => {
  const { wrong, close, newest, fen, picture } = await begin('en', 1280);
  const line = String(/^ *(.* send revise-bill .* --amount) 20$/m.exec(demo.said)?.[1]), owed = await fen('.month .fact b');
  for (const [typed, amount, frozen] of [['20', '20.00', '1,980.00'], ['20', '20.00', '1,960.00'], ['7.5', '7.50', '1,952.50']]) {
    const answer = execSync(`${line} ${typed}`, { cwd: '/', env: { PATH: process.env.PATH }, encoding: 'utf8' });
    console.log(answer);
    await newest('book', 'Terminal', 'spend', amount, frozen);
    await newest('month', String(/\b\d+-\d+\b/.exec(answer.replace(/[\da-f-]{36}/g, ''))), amount);
  }
  assert.equal(await fen('.month .fact b'), owed + 4_750);
  await picture('8-own');
  assert.deepEqual(wrong, []);
  await close();
});

test('the page on HTTP pays from the same book, and refunds to it', async context => {
  const { wrong, close, newest } = await begin('en', 1280);
  const blocks = readFileSync(new URL('docs/developer/http.md', root), 'utf8').matchAll(/```sh\n(.*?)```/gs);
  const cwd = mkdtempSync(`${tmpdir()}/gongji-http-`);
  context.after(() => rmSync(cwd, { recursive: true }));
  const said = execSync(`set -eu\n${[...blocks].map(block => block[1]).join('')}`, { cwd, env: demo.env, encoding: 'utf8' });
  assert.equal(said.match(/OUTCOME_DONE/g)?.length, 3, said);
  assert.match(said, /"aid":"98.60"/);
  await newest('book', 'Terminal', 'give back', '98.60');
  assert.deepEqual(wrong, []);
  await close();
});

test("an item of the story is approved on the desk's own pages, and the line is paid", async () => {
  const { page, wrong, close, press } = await begin('zh', 1280);
  await press('submit');
  const [desk] = await Promise.all([page.context().waitForEvent('page'), page.getByText('打开赵磊的经办台').click()]);
  await desk.locator('main tbody a').first().click();
  await desk.getByRole('button', { name: '复核通过' }).click();
  await desk.locator('main h1', { hasText: '已办理' }).waitFor(PATIENCE);
  if (PICTURES) await desk.screenshot({ path: `${PICTURES}/desk.png` });
  await page.bringToFront();
  await page.locator('.desk', { hasText: '未付 0.00' }).waitFor(PATIENCE);
  assert.deepEqual(wrong, []);
  await close();
});

test('a story ends with the failure once last month is paid', async () => {
  const { wrong, close, press, said } = await begin('en', 1280);
  for (const step of ['bind', 'give', 'charge']) await press(step);
  do await press('stop');
  while (['wait', 'late', 'notDone'].includes(await said()));
  assert.equal(await said(), 'finished');
  assert.deepEqual(wrong, []);
  await close();
});
