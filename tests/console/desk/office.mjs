// The desks of Jiangsu, of Henan and of the nation, each behind nginx, and their staff.
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { node } from './ledger.mjs';
import { agencyCertificate, gongji, gongjiLine, ledgerCertificate, logs, path, serve, start, until } from './programs.mjs';

/** @type {Record<string, {name: string, office: string, role: string|string[]}>} The invented staff, by their logins. */
export const STAFF = {
  'li.na': { name: '李娜', office: '320500', role: 'counter' },
  'wang.fang': { name: '王芳', office: '320500', role: ['counter', 'approver'] },
  'sun.yue': { name: '孙悦', office: '320500', role: 'finance' },
  'zhou.min': { name: '周敏', office: '320500', role: 'viewer' },
  'chen.jing': { name: '陈静', office: '32', role: 'finance' },
  'zhao.lei': { name: '赵磊', office: '32', role: 'approver' },
  'liu.yang': { name: '刘洋', office: '410100', role: 'counter' },
  'ma.li': { name: '马丽', office: '41', role: 'finance' },
  'guo.wei': { name: '郭伟', office: '41', role: 'approver' },
  'he.ping': { name: '何平', office: 'national', role: 'finance' },
  'lin.tao': { name: '林涛', office: 'national', role: 'approver' },
};
/** The proxy knows this login, and no desk does. */
export const STRANGER = 'new.colleague';
export const PASSWORD = 'only-for-tests';

/** @typedef {{site: string, address: string, child: import('./programs.mjs').Child}} Desk `site` is its proxy. */
/** @type {Record<string, Desk>} By their offices. */
export const desks = {};

/** @param {string} office The office of its desk. */
export const deskOf = office => office === 'national' ? office : office.slice(0, 2);

/** @type {(office: string, listen: string) => string} */
function settings(office, listen) {
  const staff = Object.entries(STAFF).filter(([, clerk]) => deskOf(clerk.office) === office).map(([login, clerk]) =>
    `staff."${login}" = { name = "${clerk.name}", office = "${clerk.office}", role = ${JSON.stringify(clerk.role)} }`);
  return `listen = "${listen}"
    office = "${office}"
    data_dir = "${path(`items-${office}`)}"
    ${office === 'national' ? '' : `person_key_file = "${path('person.key')}"`}
    tls_cert_file = "${path('desk.crt')}"
    tls_key_file = "${path('desk.key')}"
    certificates = { ca_file = "${path('staff-ca.crt')}" }
    proxy = { ca_file = "${path('proxy-ca.crt')}", common_name = "sso.example" }
    monitor = { listen = "127.0.0.1:0" }
    log = { level = "debug" }
    ${staff.join('\n')}`;
}

/** @param {string} office Starts a desk, or starts it again at its former address. */
export async function startDesk(office) {
  const config = path(`desk-${office}.toml`);
  writeFileSync(config, settings(office, desks[office]?.address || '127.0.0.1:0'));
  const { child, ready } = await serve(`desk-${office}`, gongjiLine('desk', '--new', '--config', config, '--addr', node.api,
    '--certs', path(`desk/${office}`), '--console-files', 'client/web'));
  desks[office] = { ...desks[office], child, address: (/desk=(\S+)/.exec(ready) || [])[1] };
}

/** nginx cannot choose a port by itself. */
async function freePort() {
  const probe = createServer();
  await once(probe.listen(0, '127.0.0.1'), 'listening');
  const { port } = /** @type {import('node:net').AddressInfo} */ (probe.address());
  await once(probe.close(), 'close');
  return port;
}

/** @param {string} office Runs nginx.conf with the test's addresses and files. */
async function startProxy(office) {
  const name = `nginx-${office}`, address = `127.0.0.1:${await freePort()}`;
  const site = readFileSync(new URL('nginx.conf', import.meta.url), 'utf8').replace('127.0.0.1:7707', desks[office].address)
    .replace('listen 443', `listen ${address}`).replace(/\/etc\/nginx\/gongji\/([\w.-]+)/g, (_, file) => path(file));
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(kind => `${kind}_temp_path ${path(`${name}-${kind}`)};`);
  writeFileSync(path(`${name}.conf`), `daemon off; master_process off; pid ${path(`${name}.pid`)}; events {}
    http { access_log ${path(`${name}-access.log`)}; ${folders.join(' ')}\n${site} }`);
  const child = start(name, [existsSync('/usr/sbin/nginx') ? '/usr/sbin/nginx' : 'nginx', '-e', 'stderr', '-c', path(`${name}.conf`)]);
  // It writes its process id when it listens.
  await until('nginx listens', () => existsSync(path(`${name}.pid`)) || child.exitCode !== null);
  if (child.exitCode !== null) throw new Error(`nginx has ended: ${logs().get(`${name}.log`)}`);
  desks[office].site = `https://${address}`;
}

/** @param {string[]} offices Starts their desks and proxies. The ledger must run, with the present time. */
export async function openOffices(...offices) {
  gongji(['scheme', 'key', path('person.key')]);
  for (const authority of ['desk-ca', 'proxy-ca', 'staff-ca']) agencyCertificate(authority, authority);
  agencyCertificate('desk', 'desk.example', 'desk-ca');
  agencyCertificate('site', 'sso.example', 'desk-ca');
  agencyCertificate('proxy', 'sso.example', 'proxy-ca');
  writeFileSync(path('htpasswd'), [...Object.keys(STAFF), STRANGER].map(login => `${login}:{PLAIN}${PASSWORD}\n`).join(''));
  for (const office of offices) {
    ledgerCertificate(`desk/${office}`);
    await startDesk(office);
    await startProxy(office);
  }
}
