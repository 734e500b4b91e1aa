// The folder of a test, the programs that run in it, and their certificates.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { command, root } from '../browser.mjs';

/** @typedef {import('node:child_process').ChildProcess} Child */

/** Nothing should take nearly as long as this, even on a busy machine. A shorter time shows a failure sooner. */
export const PATIENCE_MS = Number(process.env.PATIENCE_MS) || 120_000;

const folder = mkdtempSync(join(tmpdir(), 'gongji-desk-'));
/** @param {string} name A file of the test. */
export const path = name => join(folder, name.replace(/\//g, '-'));

/** The commands of the test itself have all rights. */
export const env = { ...process.env, GONGJI_ADDR: '', GONGJI_CERTS: path('all'), GONGJI_LANG: 'en' };

/** @param {string[]} args The program `gongji` with arguments. */
export const gongjiLine = (...args) => /** @type {[string, string[]]} */ (command(...args)).flat();

/** @type {(line: string[], input?: string) => string} Runs a program to its end, and returns its output. */
export const run = ([program, ...args], input) => execFileSync(program, args, { cwd: root, env, input, encoding: 'utf8', stdio: 'pipe', maxBuffer: Infinity });

/** @type {(args: string[], input?: string) => string} */
export const gongji = (args, input) => run(gongjiLine(...args), input);

/** @type {Set<Child>} */
const children = new Set();

/** @type {(name: string, line: string[]) => Child} Starts a service, whose log is the file NAME.log. */
export function start(name, [program, ...args]) {
  const child = spawn(program, args, { cwd: root, env, stdio: ['pipe', 'pipe', openSync(path(`${name}.log`), 'a')] });
  children.add(child);
  child.on('exit', () => children.delete(child));
  return child;
}

/** @type {(name: string, line: string[]) => Promise<{child: Child, ready: string}>} The same, and waits for its first line. */
export async function serve(name, line) {
  const child = start(name, line);
  for await (const ready of createInterface({ input: /** @type {NodeJS.ReadableStream} */ (child.stdout) })) return { child, ready };
  throw new Error(`${name} has ended: ${readFileSync(path(`${name}.log`), 'utf8')}`);
}

/** @param {Child} child */
export const kill = async child => children.has(child) && child.kill('SIGKILL') && once(child, 'exit');

/** All logs by their names. */
export const logs = () => new Map(readdirSync(folder).filter(name => name.endsWith('.log'))
  .map(name => [name, readFileSync(path(name), 'utf8')]));

/** @type {(what: string, isTrue: () => unknown) => Promise<void>} */
export async function until(what, isTrue) {
  const end = Date.now() + PATIENCE_MS;
  while (!await isTrue()) {
    if (Date.now() > end) throw new Error(`waited in vain until ${what}`);
    await pause(100);
  }
}

/** @type {(name: string, names?: string[]) => void} A folder with a certificate of the ledger's authority. */
export function ledgerCertificate(name, names = [name]) {
  mkdirSync(path(name));
  gongji(['cert', 'request', names[0], '--out', path(name)]);
  const request = readdirSync(path(name)).find(file => file.endsWith('.csr')) || '';
  gongji(['cert', 'sign', join(path(name), request), ...names, '--ca', path('ca')]);
  copyFileSync(join(path('ca'), 'ca.crt'), join(path(name), 'ca.crt'));
}

/**
 * Writes FILE.crt and FILE.key as an agency does, with OpenSSL. Without an issuer, it is an authority.
 * @param {string} file
 * @param {string} name The common name.
 * @param {string} [issuer]
 */
export function agencyCertificate(file, name, issuer) {
  const extensions = ['basicConstraints=CA:FALSE', 'extendedKeyUsage=serverAuth,clientAuth', `subjectAltName=DNS:${name},IP:127.0.0.1`];
  const issued = issuer ? ['-CA', path(`${issuer}.crt`), '-CAkey', path(`${issuer}.key`), ...extensions.flatMap(one => ['-addext', one])] : [];
  run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '90', '-subj', `/CN=${name}`,
    '-keyout', path(`${file}.key`), '-out', path(`${file}.crt`), ...issued]);
}

after(async () => {
  await Promise.all([...children].map(kill));
  rmSync(folder, { recursive: true });
});
