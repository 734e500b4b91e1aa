// Measures when the first page appears on a line of 1 Mbit/s and 200 ms: tests/console/run.sh line.mjs
import { test } from 'node:test';
import { open } from './browser.mjs';
import { start } from './mock.mjs';

const ROUNDS = 7;

/**
 * The time until there is something to read, in milliseconds.
 * @param {string} site
 * @param {number} latency
 */
async function time(site, latency) {
  const { page, close } = await open(site, { ignoreHTTPSErrors: true });
  const line = await page.context().newCDPSession(page);
  const bytes = latency ? 125_000 : -1;
  await line.send('Network.emulateNetworkConditions', {
    offline: false,
    latency,
    downloadThroughput: bytes,
    uploadThroughput: bytes,
  });
  const begun = Date.now();
  await page.goto(site, { waitUntil: 'commit' });
  await page.locator('.answer h1').waitFor();
  const took = Date.now() - begun;
  await close();
  return took;
}

/** @param {number[]} times */
const median = times => times.sort((one, other) => one - other)[(ROUNDS - 1) / 2];

// The runner of the tests starts and ends the browser.
test('a measurement', async context => {
  const mock = await start(0, {}, true);
  context.after(() => mock.stop());
  /** @type {[number[], number[]]} */
  const [fast, slow] = [[], []];
  for (let round = 0; round < ROUNDS; round++) {
    fast.push(await time(mock.address, 0));
    slow.push(await time(mock.address, 200));
  }
  console.log(`${median(slow)} ms on the slow line, ${median(fast)} ms on a fast one; medians of ${ROUNDS}`);
});
