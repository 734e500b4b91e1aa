// The steps of a clerk at a counter, in Chinese.
import assert from 'node:assert/strict';
import { signIn } from './clerk.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */

/** @param {string} digits Adds the check digit to the first 17 of an invented card. */
export const card = digits =>
  digits + '10X98765432'[[...digits].reduce((sum, digit, at) => sum + Number(digit) * 2 ** (17 - at), 0) % 11];

/** @param {string} number What the desk shows of an identity card. */
export const masked = number => `${number.slice(0, 3)}${'*'.repeat(11)}${number.slice(-4)}`;

/** Ids, log positions, and the words that only this project uses. */
const JARGON = /账本|账簿|落实|交易位置|修订|取代|开单方|撤出|bridge|gongji|[\da-f]{8}[…-]|(?<![\w-])\d+-\d(?![\w-])/;

/** @param {Clerk} clerk Fails if the page has jargon outside its details. A slip may have its own number. */
export const isPlain = async clerk =>
  assert.doesNotMatch((await clerk.text('main')).replace(/业务单号\s+\S+/, ''), JARGON);

/** @type {(clerk: Clerk, number: string, headline?: RegExp) => Promise<void>} From the card to the person's page. */
export async function serve(clerk, number, headline = /^(?!查询参保人)/) {
  await clerk.visit('counter');
  await clerk.page.keyboard.type(`${number}\n`);
  await clerk.sees(headline);
}

/** @type {(clerk: Clerk, task: string) => Promise<void>} */
export async function begin(clerk, task) {
  await clerk.press(task);
  await clerk.page.locator('.panel :focus').waitFor();
}

/** @type {(clerk: Clerk, will: RegExp, headline: string|RegExp) => Promise<string>} Checks and confirms. Returns the item's address. */
export async function finish(clerk, will, headline) {
  if (!(await clerk.page.locator('.preview').count())) await clerk.press('下一步');
  assert.match(await clerk.answer(), will);
  await clerk.page.keyboard.press('Tab');
  assert.match(await clerk.focused(), /确认办理|提交复核/);
  await clerk.page.keyboard.press('Enter');
  await clerk.sees(headline);
  return new URL(clerk.page.url()).hash.slice(2);
}

/** @type {(clerk: Clerk, number: string, kinship: string) => Promise<void>} */
export async function fillBinding(clerk, number, kinship) {
  await begin(clerk, '绑定亲属');
  assert.equal(await clerk.focused(), '亲属的证件号码');
  await clerk.page.keyboard.type(number);
  await clerk.choose('该亲属是本人的', kinship);
}

/** @type {(login: string, work: (clerk: Clerk) => Promise<void>) => Promise<void>} */
export async function as(login, work) {
  const clerk = await signIn(login);
  await work(clerk);
  await clerk.close();
}

/** @type {(clerk: Clerk, item: string, headline: string|RegExp) => Promise<void>} */
export async function approve(clerk, item, headline) {
  await clerk.visit(item);
  await clerk.press('复核通过');
  await clerk.sees(headline);
}
