// Jiangsu's own book, with the four calls of docs/province/bridge-calls.md, and the bridge between it and the ledger.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { after } from 'node:test';
import { node } from './ledger.mjs';
import { ledgerCertificate, path, serve } from './programs.mjs';

/** @typedef {{balance: number, frozen: number, spent: number, version: string}} Account Amounts are fen. */

/** @type {Map<string, Account>} By the ids of their owners. */
export const accounts = new Map();
/** @type {Set<string>} The calls that were done. */
const references = new Set();

/** @type {Record<string, {balance: number, frozen: number, spent: number}>} What each call adds, for each fen. */
const CALLS = {
  '/freeze': { balance: 0, frozen: 1, spent: 0 }, '/unfreeze': { balance: 0, frozen: -1, spent: 0 },
  '/spend': { balance: -1, frozen: -1, spent: 1 }, '/give_back': { balance: 1, frozen: 1, spent: -1 },
};

/** @type {(name: string, call: any) => {result: string, account?: Account}} */
function decide(name, { person, amount, reference, expected_version: expected, version }) {
  const account = accounts.get(person), signs = CALLS[name];
  if (!account) return { result: 'ACCOUNT_UNKNOWN' };
  if (references.has(`${person} ${reference}`)) return { result: 'OK', account };
  if (account.version !== expected) return { result: 'VERSION_DIFFERS', account };
  const next = { balance: account.balance + signs.balance * amount, frozen: account.frozen + signs.frozen * amount,
    spent: account.spent + signs.spent * amount, version };
  if (next.frozen < 0 || next.frozen > next.balance) return { result: 'BALANCE_EXCEEDED', account };
  references.add(`${person} ${reference}`);
  accounts.set(person, next);
  return { result: 'OK', account: next };
}

const server = createServer(async (request, response) => {
  const answer = decide(String(request.url), await json(request));
  response.setHeader('content-type', 'application/json').end(JSON.stringify(answer));
});
after(() => server.close().closeAllConnections());

/** Until this is called, applications for quota wait. */
export async function startBridge() {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
  ledgerCertificate('bridge/32');
  writeFileSync(path('bridge.toml'), `province = 32
    ledger = { nodes = ["${node.api}"], certs = "bridge-32" }
    book = { url = "http://127.0.0.1:${port}", plain = true, store = "bridge-store", checks_per_second = 1 }
    monitor = { listen = "127.0.0.1:0" }`);
  const built = process.env.GONGJI_TEST_BIN;
  const program = built ? [`${built}-bridge`] : ['cargo', 'run', '--quiet', '--package', 'bridge', '--bin', 'gongji-bridge', '--'];
  await serve('bridge', [...program, '--config', path('bridge.toml'), 'run']);
}
