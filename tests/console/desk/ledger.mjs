// A node with certificates, whose clock begins in the last month. Jiangsu keeps its accounts outside, and so does Henan unless a test says otherwise.
import { mkdtempSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { requestId } from '../request-id.mjs';
import { env, gongji, gongjiLine, ledgerCertificate, path, serve, until } from './programs.mjs';

export const AREAS = ['320100', '320500', '410100', '410300'];
/** The hospitals, by their areas. */
export const HOSPITALS = { 320500: 'H32050000001', 410100: 'H41010000001' };
const HOUR_MS = 3600_000;

/** @param {number} time The day in Beijing. */
export const dayAt = time => new Date(time + 8 * HOUR_MS).toISOString().slice(0, 10);
const TODAY = new Date(dayAt(Date.now()));
/** Noon of the 10th of the last month, and that month. */
export const LAST_MONTH_AT = Date.UTC(TODAY.getUTCFullYear(), TODAY.getUTCMonth() - 1, 10, 4);
export const LAST_MONTH = dayAt(LAST_MONTH_AT).slice(0, 7);

/** The node, while it runs. */
export const node = { child: /** @type {import('./programs.mjs').Child | undefined} */ (undefined), api: '' };

/** @param {number} time */
function setClock(time) {
  writeFileSync(path('clock.new'), String(time - Date.now()));
  renameSync(path('clock.new'), path('clock'));
}

/** @param {number} time Sets the node's clock on, and waits until the node has read it. */
export async function goTo(time) {
  setClock(time);
  await until('the node has the new time', () => Date.parse(JSON.parse(gongji(['status', '-o', 'json'])).time) >= time);
}

/** @param {object[]} transactions All must be done. Returns the position of each, which is the id of what it has made. */
export function submit(...transactions) {
  const file = join(mkdtempSync(path('batch-')), 'lines.jsonl');
  writeFileSync(file, transactions.map(one => `${JSON.stringify({ request_id: requestId(path('clock')), ...one })}\n`).join(''));
  const results = gongji(['submit', '--file', file]).trim().split('\n');
  return results.map(line => JSON.parse(line)).map(({ index, place = 0 }) => `${index}-${place}`);
}

/** @type {(institution: string, bill: string, revision: number, beneficiary: string, amount: string, exact?: boolean) => object} */
export const revision = (institution, bill, revision, beneficiary, amount, exact = false) =>
  ({ caller: { institution }, revise_bill: { bill, revision, beneficiary, amount, exact } });

/** @type {(...args: string[]) => any} Runs `gongji query`. */
export const query = (...args) => JSON.parse(gongji(['query', ...args, '-o', 'json']));

/** @param {string[]} numbers The ids of the persons with these identity cards. */
export const idsOf = (...numbers) =>
  gongji(['person', 'ids', '--person-key', path('person.key'), '--allow-odd-numbers'], numbers.join('\n')).trim().split('\n');

/** @type {(effective: string, henanIsOutside: boolean) => void} Opens the areas, with a hospital in each province. */
function setUp(effective, henanIsOutside) {
  const national = { caller: { national: {} } };
  submit(
    ...AREAS.flatMap(area => [{ ...national, register_area: { area } }, { ...national, set_area_open: { area, from: effective } }]),
    JSON.parse(gongji(['scheme', 'policy', '2026-10', '--from', '2099-01-01']).replace(/2099-01-01[^"]*/, effective)),
    { caller: { province: '32' }, set_account_keeping: { province: '32', effective, outside: true } },
    { caller: { province: '41' }, set_account_keeping: { province: '41', effective, outside: henanIsOutside } },
    ...Object.entries(HOSPITALS).map(([area, institution]) => ({ caller: { province: area.slice(0, 2) },
      register_institution: { institution, kind: 'INSTITUTION_KIND_HOSPITAL', area, wallet_open: true } })));
}

/** Starts the node. Its clock then stands at `at`. */
export async function startLedger({ henanIsOutside = true, at = LAST_MONTH_AT } = {}) {
  gongji(['cert', 'ca', '--out', path('ca')]);
  gongji(['person', 'new-key', '--out', path('person.key')]);
  ledgerCertificate('node/32000001');
  ledgerCertificate('all', ['national', 'province/32', 'province/41', 'operator']);
  setClock(at - 24 * HOUR_MS);
  const { child, ready } = await serve('node', gongjiLine('start', '--new', '--node', '32000001', '--listen-peer', '127.0.0.1:0',
    '--listen-api', '127.0.0.1:0', '--listen-console', '127.0.0.1:0', '--data-dir', path('data'), '--certs', path('node/32000001'),
    '--clock-ahead', path('clock'), '--stop-with-stdin'));
  const [, peer, api] = /peers=(\S+) clients=(\S+)/.exec(ready) || [];
  Object.assign(node, { child, api });
  env.GONGJI_ADDR = api;
  gongji(['cluster', 'init', '--voter', `32000001=${peer},${api}`]);
  setUp(new Date(at - 12 * HOUR_MS).toISOString(), henanIsOutside);
  await goTo(at);
}
