// Starts `gongji demo`, and opens its console in Chromium.
import assert from 'node:assert/strict';
import { execFileSync, execSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { command, everyPage, open, root } from './browser.mjs';
import { startDemo } from './demo.mjs';

const HOSPITAL = 'H32050000001';
/** The time in which the page shows that the leader is gone, and the factor for machines with much else to do. */
const SHOWN_MS = 3000,
  BUSY = 3;

const demo = startDemo('--gateway'),
  options = { cwd: root, env: demo.env };

/** A UUIDv7 of this moment. */
function requestId() {
  const time = Date.now().toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}

/** Submits transactions with the program. Returns the last event. */
function submit(...transactions) {
  const input = transactions.map(one => JSON.stringify({ request_id: requestId(), ...one })).join('\n');
  const results = execFileSync(...command('submit'), { ...options, input, encoding: 'utf8' });
  return JSON.parse(results.trim().split('\n').pop()).events[0];
}

/** A daughter in Zhengzhou, whose account the ledger keeps, helps her father in Suzhou. Returns the id of the payment. */
function pay(amount) {
  const daughter = randomUUID(),
    father = randomUUID(),
    month = new Date(Date.now() + 8 * 3600_000).toISOString().slice(0, 7);
  const hers = { caller: { person: daughter } },
    suzhou = { caller: { agency: '320500' } },
    zhengzhou = { caller: { agency: '410100' } };
  const { relation_proposed: proposed } = submit(
    { ...zhengzhou, enrol_person: { person: daughter, insurance: 'INSURANCE_EMPLOYEE', area: '410100' } },
    { ...suzhou, enrol_person: { person: father, insurance: 'INSURANCE_RESIDENT', area: '320500' } },
    { ...zhengzhou, credit_account: { person: daughter, amount, period: month } },
    { ...hers, propose_relation: { donor: daughter, beneficiary: father, kinship: 'KINSHIP_PARENT' } },
  );
  const { settled } = submit(
    { ...hers, set_quota: { relation: proposed.relation, amount } },
    { caller: { institution: HOSPITAL }, settle: { beneficiary: father, institution: HOSPITAL, amount } },
  );
  return { payment: settled.payment, month };
}

test('a payment appears in the flow, on its page and in the month', async () => {
  const { page, wrong, visit, text, title, close } = await open(demo.console);
  // All other payments between the two provinces are far smaller.
  const { payment, month } = pay('1000000.00');
  await visit('flow');
  await page.locator('.ranks li', { hasText: /河南.*江苏.*1,0\d\d,\d{3}\.\d\d/ }).waitFor();
  await visit(`payment/${payment}`);
  assert.match(await title(), /^1,000,000\.00 元，全部由郑州的子女支付$/);
  await visit('payment');
  await page.locator('tbody tr').first().click();
  await page.locator('.payment .split').waitFor();
  await visit(`months/${month}/41/32`);
  assert.match(await text('.side .figure >> nth=0'), /^1,\d{3},\d{3}\.\d\d$/);
  assert.deepEqual(wrong, []);
  await close();
});

test('the receipt of a payment is checked in the browser', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'gongji-demo-')),
    file = join(folder, 'payment.tlog-proof');
  execFileSync(...command('receipt', pay('88.00').payment, '--out', file), options);
  const { page, wrong, visit, close } = await open(demo.console, { locale: 'zh-CN' });
  await visit('proof');
  await page.getByText('选择文件，查验签名').click();
  await page.setInputFiles('input', file);
  await page.locator('header[data-state="good"]', { hasText: /5 个省中有 [3-5] 个签名/ }).waitFor();
  assert.match(await page.locator('dl').first().innerText(), /金额（元）\s+88\.00/);
  assert.deepEqual(wrong, []);
  await close();
  rmSync(folder, { recursive: true });
});

test("a test person of the sandbox pays with money that Jiangsu's book has frozen", () => {
  const answer = JSON.parse(execSync(/curl -s .*/.exec(demo.said)[0], { encoding: 'utf8' }));
  assert.ok(answer.infcode === 0 && answer.output.setlinfo.acct_mulaid_pay > 0, JSON.stringify(answer));
});

test('the status of the cluster is compressed for browsers that accept it', async () => {
  for (const [accepted, sent] of [['gzip', 'gzip'], ['identity', null]]) {
    const response = await fetch(`${demo.console}/v1/cluster`, { headers: { 'accept-encoding': accepted } });
    assert.equal(response.headers.get('content-encoding'), sent);
    assert.equal((await response.json()).nodes.length, 5);
  }
});

for (const lang of ['zh', 'en']) test(`every page works in ${lang}`, () => everyPage(demo.console, lang));

test('when the leader is killed, its tile changes and the sentence says what to do', async () => {
  const { page, wrong, visit, title, close } = await open(demo.console);
  await visit('nation');
  const leader = await page.locator('.map > .tile[data-role="leader"] b').innerText();
  const well = await title();
  await page.getByText('演练：停止主节点').click();
  const begun = Date.now();
  await page.locator('.map > .tile[data-state="down"]', { hasText: leader }).waitFor();
  await page.locator('.answer', { hasText: /无需处理|重启/ }).waitFor();
  const took = Date.now() - begun;
  assert.notEqual(await title(), well);
  console.log(`shown after ${took} ms`);
  assert.ok(took < SHOWN_MS * BUSY, `shown after ${took} ms`);
  await page.getByText(`${leader}失联，付款正常`).waitFor();
  assert.deepEqual(wrong, []);
  await close();
});
