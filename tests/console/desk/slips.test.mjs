// First-time donors, bills that are sent as revisions, and slips, each compared with Jiangsu's own book. The ledger begins
// without a person.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { accounts, startBridge } from './book.mjs';
import { signIn } from './clerk.mjs';
import { approve, as, begin, card, fillBinding, finish, isPlain, masked, serve } from './counter.mjs';
import { goTo, HOSPITALS, idsOf, query, revision, startLedger, submit } from './ledger.mjs';
import { openOffices } from './office.mjs';
import { until } from './programs.mjs';

/** @typedef {import('./clerk.mjs').Clerk} Clerk */
/** @typedef {{cards: string[], donor: string, father: string, relation: string}} Family */

const HOSPITAL = HOSPITALS[410100];
const DAY_MS = 86_400_000;

/** @type {Clerk} */
let suzhou;
/** @type {Clerk} */
let zhengzhou;
let families = 0;
/** @type {Map<string, string>} The slips as they were signed, by the addresses of their items. */
const signed = new Map();

before(async () => {
  await startLedger();
  await goTo(Date.now());
  await openOffices('32', '41');
  await startBridge();
  suzhou = await signIn('li.na');
  zhengzhou = await signIn('liu.yang');
});
after(() => Promise.all([suzhou.close(), zhengzhou.close()]));

/** A daughter with 8,000 yuan in Jiangsu's book, and her father. */
function newcomers() {
  const serial = String(++families).padStart(3, '0');
  const cards = [card(`32050019880312${serial}`), card(`41010019580521${serial}`)];
  const [donor, father] = idsOf(...cards);
  accounts.set(donor, { balance: 8000_00, frozen: 0, spent: 0, version: '' });
  return { cards, donor, father };
}

/** @type {(clerk: Clerk, party: 'self'|'relative', insurance: string, area?: string) => Promise<void>} */
async function enrol({ page }, party, insurance, area) {
  await page.locator(`[name=${party}-insurance][value=INSURANCE_${insurance}]`).check();
  if (area) await page.locator(`[name=${party}-area]`).fill(area);
}

/** @type {(donor: string, fen: number) => Promise<void>} */
const bookHasFrozen = (donor, fen) =>
  until(`the book has frozen ${fen} fen`, () => accounts.get(donor)?.frozen === fen);

/** @type {(amount: string) => Promise<Family>} Suzhou binds two persons who are both new, and sets a quota, in one visit. */
async function family(amount) {
  const { cards, donor, father } = newcomers();
  await serve(suzhou, cards[0], /未查到该参保人/);
  await fillBinding(suzhou, cards[1], '父母');
  await enrol(suzhou, 'self', 'EMPLOYEE');
  await suzhou.press('下一步');
  assert.match(await suzhou.answer(), /该亲属首次办理共济/);
  await suzhou.hasInView('.error:not(:empty), [name=relative-area], .panel .primary');
  const area = ['410100', '郑州', '河南省郑州市'][families % 3];
  await enrol(suzhou, 'relative', 'RESIDENT', area);
  if (families === 2) {
    await suzhou.inspect('bind-newcomers');
    // A reload keeps all but the number.
    await suzhou.page.reload();
    await suzhou.sees('未查到该参保人');
    await suzhou.page.locator('[name=card]').pressSequentially(cards[1]);
    assert.equal(await suzhou.page.locator('[name=relative-area]').inputValue(), area);
  }
  await finish(suzhou, /共济人将登记为江苏苏州[^]*被共济人将登记为河南郑州/, '共济关系已建立');
  await isPlain(suzhou);
  await begin(suzhou, '设置额度');
  await suzhou.page.keyboard.type(amount);
  await finish(suzhou, /申请从共济人的个人账户冻结/, '已生效');
  await isPlain(suzhou);
  assert.equal(accounts.get(donor)?.frozen, Number(amount) * 100);
  return { cards, donor, father, relation: query('overview', donor).spendable.given[0].relation.relation };
}

/** @type {(one: Family, bill: string, ...amounts: string[]) => string} Sends revisions, `=300` for exactly 300. Returns the first one's id. */
const bill = ({ father }, number, ...amounts) =>
  amounts.map(
    (amount, at) =>
      submit(revision(HOSPITAL, number, at + 1, father, `${amount.replace('=', '')}.00`, amount[0] === '='))[0],
  )[0];

/** @type {(clerk: Clerk, item: string) => Promise<{now: number, later: number}>} The fen that the open slip gives back to the donor. */
async function sign(clerk, item) {
  const slip = await clerk.text('.slip');
  signed.set(item, slip);
  await isPlain(clerk);
  /** @param {RegExp} pattern */
  const fen = pattern => Number(pattern.exec(slip)?.[1].replace(/\D/g, '') || 0);
  return { now: fen(/^退回共济人\s+([\d,.]+) 元/m), later: fen(/^到期退回共济人\s+([\d,.]+) 元/m) };
}

/** @type {(clerk: Clerk, number: string, will: RegExp) => Promise<{now: number, later: number}>} */
async function release(clerk, number, will) {
  await serve(clerk, number);
  await begin(clerk, '解除共济');
  return sign(clerk, await finish(clerk, will, '共济关系已解除'));
}

test('a new beneficiary is bound to a donor of another province', async () => {
  const { cards, donor } = newcomers();
  submit({
    caller: { agency: '320500' },
    enrol_person: { person: donor, insurance: 'INSURANCE_EMPLOYEE', area: '320500' },
  });
  submit({ caller: { agency: '320500' }, activate_wallet: { person: donor } });
  await serve(zhengzhou, cards[1], /未查到该参保人/);
  await fillBinding(zhengzhou, cards[0], '子女');
  await zhengzhou.page.locator('[name=direction][value=gets]').check();
  await enrol(zhengzhou, 'self', 'RESIDENT', '410300');
  await zhengzhou.press('下一步');
  assert.match(await zhengzhou.answer(), /只能登记本地的参保人/);
  await enrol(zhengzhou, 'self', 'RESIDENT', '410100');
  await finish(zhengzhou, /向共济人发出申请[^]*被共济人将登记为河南郑州/, '待共济人接受');
});

test('a proposal opens only the wallet that it names, and the donor is told that hers is closed', async () => {
  const cards = [card('32050019880312997'), card('41010019580521997')];
  await serve(zhengzhou, cards[1], /未查到该参保人/);
  await fillBinding(zhengzhou, cards[0], '子女');
  await zhengzhou.page.locator('[name=direction][value=gets]').check();
  await enrol(zhengzhou, 'self', 'RESIDENT');
  await zhengzhou.press('下一步');
  await zhengzhou.answer();
  await enrol(zhengzhou, 'relative', 'EMPLOYEE', '江苏');
  await zhengzhou.press('下一步');
  assert.match(await zhengzhou.answer(), /无法确定参保地/);
  await enrol(zhengzhou, 'relative', 'EMPLOYEE', '苏州');
  await zhengzhou.press('下一步');
  assert.deepEqual((await zhengzhou.answer()).match(/同时为.*钱包/g), ['同时为被共济人开通医保钱包']);
  await zhengzhou.hasInView('.preview');
  await finish(zhengzhou, /共济人须已开通医保钱包/, '待共济人接受');

  await serve(suzhou, cards[0]);
  await begin(suzhou, '接受申请');
  await suzhou.press('下一步');
  assert.match(await suzhou.answer(), /^本人的医保钱包未开通/);
  await suzhou.hasInView('.error:not(:empty)');
  await suzhou.inspect('accept-wallet');
  await suzhou.page.locator('.error a').click();
  await suzhou.page.locator('.preview').waitFor();
  await finish(suzhou, /开通医保钱包/, '医保钱包已开通');
  await serve(suzhou, cards[0]);
  await begin(suzhou, '接受申请');
  await finish(suzhou, /立即生效/, '共济关系已建立');
});

test('a slip and the page of the donor retain what the book keeps frozen', async () => {
  const one = await family('500');
  bill(one, 'F', '800', '=300', '=0');
  bill(one, 'G', '200');
  await until(
    'the book has spent the last bill',
    () => accounts.get(one.donor)?.spent === 200_00 && accounts.get(one.donor)?.frozen === 300_00,
  );
  assert.deepEqual(await release(suzhou, one.cards[0], /300\.00 元来自近期退费/), { now: 0, later: 300_00 });
  await suzhou.inspectBoth('slip-retained');
  const retained = query('person', one.donor).person.retained.map((/** @type {Api.RetainedMoney} */ part) =>
    Number(part.amount),
  );
  assert.equal(
    retained.reduce((/** @type {number} */ sum, /** @type {number} */ part) => sum + part),
    300,
  );
});

test('a refund that later bills have spent is not called frozen', async () => {
  const one = await family('1000');
  bill(one, 'H', '300', '=200');
  bill(one, 'I', '800');
  assert.deepEqual(await release(suzhou, one.cards[0], /没有需要退回的额度/), { now: 0, later: 0 });
  await bookHasFrozen(one.donor, 0);
  assert.deepEqual(query('person', one.donor).person.retained, []);
});

test("the father's office, which may not read the donor, says what stays frozen", async () => {
  const one = await family('1000');
  bill(one, 'J', '600', '=0');
  assert.deepEqual(await release(zhengzhou, one.cards[1], /400\.00 元退回共济人[^]*600\.00 元来自/), {
    now: 400_00,
    later: 600_00,
  });
  assert.match(await zhengzhou.text('.slip'), /共济人\s+被共济人的子女/);
  await zhengzhou.inspect('slip-elsewhere');
  await bookHasFrozen(one.donor, 600_00);
});

test('quota that is taken back returns as its slip says, and its approver sees a payment meanwhile', async () => {
  const one = await family('1000');
  bill(one, 'K', '600', '=0');
  await serve(suzhou, one.cards[0]);
  await begin(suzhou, '收回误设额度');
  await suzhou.page.keyboard.type('900');
  await suzhou.fill('案号', 'YB-1');
  const item = await finish(suzhou, /办理后剩余额度\s+100\.00/, '待复核');
  await as('wang.fang', async approver => {
    await approver.visit(item);
    bill(one, 'L', '30');
    await approver.page.locator('.preview', { hasText: /办理后剩余额度70\.00/ }).waitFor();
    await approve(approver, item, '已收回额度');
  });
  await suzhou.sees('已收回额度');
  assert.deepEqual(await sign(suzhou, item), { now: 900_00, later: 0 });
  await bookHasFrozen(one.donor, 70_00);
});

test('a quota that the book declines is not done and does not count, and an approver reads why she is asked', async () => {
  const one = await family('1000');
  /** @type {(amount: string, will: RegExp, headline: string) => Promise<string>} */
  async function raise(amount, will, headline) {
    await suzhou.visit(`person/${one.donor}/quota`);
    await suzhou.page.keyboard.type(amount);
    return finish(suzhou, will, headline);
  }
  const account = /** @type {import('./book.mjs').Account} */ (accounts.get(one.donor));
  account.balance = 2000_00;
  await raise('3000', /请核对后确认/, '额度申请未通过');
  await suzhou.inspectBoth('slip-declined');
  await suzhou.visit('mine');
  assert.match(await suzhou.text('.items tbody tr:first-child'), /3,000\.00[^]*未通过/);
  await suzhou.inspect('mine-declined');
  account.balance = 8000_00;
  await raise('3500', /请核对后确认/, '已生效');

  const item = await raise('600', /双人复核/, '待复核');
  bill(one, 'M', '200');
  await as('wang.fang', async approver => {
    await approver.visit(item);
    assert.match(
      await approver.text('.preview'),
      /合计 5,100\.00 元，超过 5,000\.00 元[^]*现有剩余额度\s+4,300\.00[^]*生效后剩余额度\s+4,900\.00/,
    );
    await approver.inspectBoth('quota-approval');
    await approve(approver, item, '已生效');
  });
  await bookHasFrozen(one.donor, 4900_00);
});

test('a bill is one page, which says nothing about cash', async () => {
  const one = await family('500');
  /** @type {(address: string, name: string) => Promise<string>} */
  async function page(address, name) {
    await zhengzhou.visit(`payment/${address}`);
    await zhengzhou.inspectBoth(name);
    const text = (await zhengzhou.text('.answer')) + (await zhengzhou.text('.records'));
    assert.doesNotMatch(text, /现金|退费/);
    await isPlain(zhengzhou);
    return text;
  }
  const first = bill(one, 'A', '800');
  assert.match(
    await page(first, 'bill-short'),
    /共济支付 500\.00 元[^]*申请 800\.00 元，其中 300\.00 元未能共济\s+子女：额度已用完/,
  );
  const cash = bill(one, 'B', '90', '=0');
  assert.match(await page(cash, 'bill-cancelled'), /现无共济支付[^]*已不再申请[^]*当时有 90\.00 元未能共济/);
  submit(revision(HOSPITAL, 'A', 2, one.father, '300.00', true));
  assert.match(
    await page(first, 'bill-lowered'),
    /共济支付 300\.00 元[^]*已全部由共济支付[^]*共济支付 500\.00[^]*变为 300\.00 元\s+退回子女 200\.00/,
  );
  submit(revision(HOSPITAL, 'A', 3, one.father, '0.00', true));

  const replaced = bill(one, 'C', '300', '=200', '450');
  const [{ payment }] = query('bill', HOSPITAL, 'C').bill.payments;
  submit({ caller: { agency: '410100' }, recover: { payment, amount: '50.00', file: 'JC-9' } });
  const whole = await page(replaced, 'bill-replaced');
  assert.match(
    whole,
    /450\.00 元，其中已追回 50\.00[^]*300\.00[^]*变为 200\.00[^]*变为 450\.00 元\s+重新结算[^]*追回 50\.00 元，案号 JC-9/,
  );
  for (const address of [payment, `${HOSPITAL}/C`]) {
    await zhengzhou.visit(`payment/${address}`);
    assert.ok(whole.endsWith(await zhengzhou.text('.records')), address);
  }
  await suzhou.visit(`payment/${replaced}`);
  assert.equal(await suzhou.page.getByText('该单据已重新结算').getAttribute('href'), `#/payment/${payment}`);
  await suzhou.inspect('payment-replaced');
  bill(one, 'D', '=0');
  assert.match(await page(`${HOSPITAL}/D`, 'bill-never-paid'), /现无共济支付/);

  await serve(zhengzhou, one.cards[1]);
  assert.doesNotMatch(await zhengzhou.text('section.list'), /现金支付|已退 /);
  await zhengzhou.inspect('person-revised');
});

test('after a wrong number is corrected, the next slip has the right one', async () => {
  const one = await family('100');
  const right = card('32050019880312998');
  await serve(suzhou, one.cards[0]);
  await begin(suzhou, '更正证件号码');
  await suzhou.choose('更换了证件', '现有号码登记错误');
  await suzhou.fill('正确的（新）证件号码', right);
  await suzhou.fill('案号', 'YB-2');
  const item = await finish(suzhou, /暂时不能支付/, '待复核');
  await as('wang.fang', approver => approve(approver, item, '证件号码已更正'));
  await release(suzhou, right, /100\.00 元退回共济人/);
  const slip = await suzhou.text('.slip');
  assert.ok(slip.includes(masked(right)) && !slip.includes(masked(one.cards[0])), slip);
});

test('eight days later, a reprint equals the signed slip, and nothing is retained any more', async () => {
  const donors = [...accounts.keys()];
  await bookHasFrozen(donors[1], 300_00);
  await goTo(Date.now() + 8 * DAY_MS);
  await until('the retention has ended', () => !query('person', donors[1]).person.retained.length);
  const readers = [await signIn('zhao.lei'), await signIn('guo.wei')];
  for (const [item, slip] of signed) {
    const reader = readers[Number(slip.includes('刘洋'))];
    await reader.visit(item);
    assert.equal(await reader.text('.slip'), slip);
  }
  await Promise.all(readers.map(reader => reader.close()));
});
