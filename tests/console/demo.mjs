// Starts `gongji demo` for the tests of a file, and reads what it prints at its end.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { after, before } from 'node:test';
import { command, root } from './browser.mjs';

/**
 * @typedef {object} Demo
 * @property {string} said Its whole output.
 * @property {string} page The origin of the story's page.
 * @property {string} console The origin of the console.
 * @property {NodeJS.ProcessEnv} env The environment, with the variables that it asks to export.
 */

/**
 * @param {...string} flags
 * @returns {Demo} Its fields are there when the first test begins.
 */
export function startDemo(...flags) {
  /** @type {Demo} */
  const demo = { said: '', page: '', console: '', env: { ...process.env } };
  const lastLine = flags.includes('--gateway') ? /curl -s/ : /^└/;
  /** @type {import('node:child_process').ChildProcess} */
  let child;
  before(async () => {
    const [program, args] = /** @type {[string, string[]]} */ (command('demo', '--seed', process.env.GONGJI_TEST_SEED ?? '1', ...flags));
    child = spawn(program, args, { cwd: root, stdio: ['ignore', 'pipe', 'inherit'] });
    for await (const line of createInterface({ input: /** @type {import('node:stream').Readable} */ (child.stdout) })) {
      console.log(line);
      demo.said += `${line}\n`;
      if (lastLine.test(line)) break;
    }
    demo.page = /http:\/\/127[.\d]+:\d+/.exec(demo.said)?.[0] || '';
    assert.ok(demo.page, 'the demo ends before it shows its page');
    demo.console = (await (await fetch(`${demo.page}/site`)).json()).console;
    for (const [, name, value] of demo.said.matchAll(/export (\w+)=(.*)/g)) demo.env[name] = value;
  });
  after(async () => {
    if (child.exitCode !== null) return;
    child.kill('SIGINT');
    await once(child, 'exit');
  });
  return demo;
}
