// Serves the console with made-up answers in the shapes of the API: `node mock.mjs [PORT] [SCENE…]`.
//
// Scenes: killed (the leader has just died), tibet (a node is behind), differs, disk (a disk is nearly full), down (a
// node does not answer), closing (October is being closed), quiet (no payments), small (five nodes, as in `gongji
// demo`), drill (the leader can be stopped), stranger (nobody has signed in), hospital (the certificate allows little),
// unformed (the node has no cluster), restarted (the node has not heard from a leader since it started), installing (a
// voter installs a snapshot).
import { execFileSync } from 'node:child_process';
import { createServer } from 'node:http';
import { createSecureServer } from 'node:http2';
import { readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import { gzipSync } from 'node:zlib';
import { fund, header, months } from './clearing.mjs';
import { hold, moneyOf, payments, persona, refund, relations } from './family.mjs';
import { rare } from './rare.mjs';
import { activity, now, status } from './world.mjs';

const PAGE = new URL('../../client/web/', import.meta.url);
const TYPES = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css', '.svg': 'image/svg+xml' };

/** The things that can be the matter with the nation. */
export const scenes = {
  killed: () => ({ killedAt: now() }),
  tibet: () => ({ tibetBehind: true }),
  differs: () => ({ differs: '62' }),
  disk: () => ({ diskFull: '54' }),
  installing: () => ({ installing: '32' }),
  down: () => ({ down: '65' }),
  closing: () => ({ closing: true }),
  quiet: () => ({ quiet: true }),
  drill: () => ({ drill: true }),
  small: () => ({ only: ['11', '32', '41', '44', '51'] }),
  unformed: () => ({ unformed: true }),
  restarted: () => ({ restarted: true }),
  stranger: () => ({ forbidden: { code: 401, paths: /./ } }),
  hospital: () => ({ names: ['institution/H41010000001'], forbidden: { code: 403, paths: /^\/v1\/cluster/ } }),
};

/** The hospital has no name, as in a ledger whose province has not loaded any. */
const INSTITUTIONS = { P41010000007: 'Kangle' };

/** Answers a path below `/v1/`. Returns null if there is no such record. */
function answer(scene, [kind, ...rest], query) {
  const [id, part, reference] = rest,
    one = (name, found) => (found ? { header: header(), [name]: found } : null);
  switch (kind) {
    case 'server':
      return {
        ...status(scene, true).nodes[0],
        cluster: status(scene, true).cluster,
        time: new Date(now()).toISOString(),
        names: scene.names || [],
      };
    case 'cluster':
      return status(scene, query.get('local') === 'true');
    case 'activity':
      return {
        ...activity(scene),
        latest: payments
          .filter(one => ['institution', 'amount'].every(key => !query.get(key) || one[key] === query.get(key)))
          .slice(0, Number(query.get('latest'))),
      };
    case 'persons':
      return persona(rest, query);
    case 'relations':
      return relations[id] && { ...one('relation', relations[id]), money: moneyOf(relations[id]) };
    case 'payments':
      return one(
        'payment',
        payments.find(payment => payment.payment === id),
      );
    case 'refunds':
      return one('refund', id === refund.refund && refund);
    case 'holds':
      return one('hold', id === hold.hold && hold);
    case 'institutions':
      return part === 'payments'
        ? {
            header: header(),
            payments: payments.filter(one => one.institution === id && [one.reference, one.bill].includes(reference)),
          }
        : one('institution', { institution: id, name: INSTITUTIONS[id] });
    case 'provinces':
      return part === 'fund' ? fund(id, query.get('month')) : null;
    case 'months':
      return months(scene, rest, query);
    default:
      return null;
  }
}

/** A key and its certificate for this machine, as a text. */
const certificate = () =>
  execFileSync(
    'openssl',
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -keyout - -out -'.split(' '),
    { stdio: ['ignore', 'pipe', 'ignore'] },
  );

/**
 * Starts the server. Its scene can be changed while it runs, and `silent` makes it drop every request below `/v1/`.
 * @param {number} [port] 0 for a free one.
 * @param {boolean} [secure] Serves it over TLS and HTTP/2, as nodes do.
 */
export async function start(port = 0, scene = {}, secure = false) {
  const mock = { scene, silent: false, asked: [] };
  const pem = secure && certificate(),
    sessions = new Set();
  const server = secure ? createSecureServer({ key: pem, cert: pem, allowHTTP1: true }, serve) : createServer(serve);
  server.on('session', session => sessions.add(session));
  async function serve(request, response) {
    const url = new URL(request.url, 'http://localhost'),
      path = url.pathname;
    const send = (code, type, body) =>
      response.writeHead(code, { 'content-type': type, 'content-security-policy': "default-src 'self'" }).end(body);
    /** @param {string | Buffer} body */
    const pack = body => {
      if (!/gzip/.test(request.headers['accept-encoding'])) return body;
      response.setHeader('content-encoding', 'gzip');
      return gzipSync(body);
    };
    mock.asked.push(path);
    if (path === '/drill') {
      if (request.method === 'POST') mock.scene = { ...mock.scene, ...scenes.killed() };
      return send(mock.scene.drill ? 204 : 404, 'text/plain');
    }
    if (path.startsWith('/v1/')) {
      if (mock.silent) return request.socket.destroy();
      const { code, paths } = mock.scene.forbidden || {};
      if (code && paths.test(path)) {
        return send(code, 'application/json', JSON.stringify({ error: { code, message: 'no', reason: '' } }));
      }
      const parts = path.slice(4).split('/').map(decodeURIComponent);
      const found = rare(parts, url.searchParams) || answer(mock.scene, parts, url.searchParams);
      const missing = {
        error: {
          code: 404,
          status: 'NOT_FOUND',
          message: 'The record does not exist',
          reason: 'REASON_RECORD_UNKNOWN',
        },
      };
      const text = JSON.stringify(found || missing);
      return send(found ? 200 : 404, 'application/json', path === '/v1/cluster' ? pack(text) : text);
    }
    const name = path === '/' ? 'index.html' : path.slice(1);
    const file = /^[\w.-]+$/.test(name) && (await readFile(new URL(name, PAGE)).catch(() => null));
    if (!file) return send(404, 'text/plain', 'not found');
    return send(200, `${TYPES[extname(name)]}; charset=utf-8`, pack(file));
  }
  await new Promise(ready => server.listen(port, '127.0.0.1', ready));
  return Object.assign(mock, {
    address: `http${secure ? 's' : ''}://127.0.0.1:${server.address().port}`,
    stop: () => {
      if (secure) sessions.forEach(session => session.destroy());
      else server.closeAllConnections();
      server.close();
    },
  });
}

if (process.argv[1] === new URL(import.meta.url).pathname) {
  const [port = 0, ...names] = process.argv.slice(2);
  const mock = await start(Number(port), Object.assign({}, ...names.map(name => scenes[name]())));
  console.log(mock.address);
}
