// Every field that the API returns is read by a page, or is listed in hidden.mjs with a reason. The pages are opened with the
// made-up answers, and each field that they take from an answer is recorded with its message.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { speak, word } from '../../client/web/words.js';
import { ADDRESSES, open } from './browser.mjs';
import { COPIED, HIDDEN_FIELDS, HIDDEN_PATHS, UNWORDED, WORDS } from './hidden.mjs';
import { scenes, start } from './mock.mjs';
import { answerOf, fieldAt, fieldsOf, getPaths, pathOf, readApi, typeOfField, valuesOf } from './schema.mjs';

/** @typedef {import('./schema.mjs').Api} Api */
/** @typedef {{paths: Set<string>, fields: Set<string>}} Reads The paths that pages ask for, and each `Message.field` that they read. */

/** Runs in the browser. Wraps each answer, and notes in `window.reads` the address and the names of each field that is read. */
function recordReads() {
  const reads = new Set(), parse = Response.prototype.json;
  /** @type {(value: any, trail: string) => any} */
  function watch(value, trail) {
    if (Array.isArray(value)) return value.map(item => watch(item, trail));
    if (value === null || typeof value !== 'object') return value;
    const fields = Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, watch(inner, `${trail} ${name}`)]));
    // A spread and JSON.stringify ask for the descriptor of a field before its value. They take every field, so they show none.
    const copied = new Set();
    return new Proxy(fields, {
      getOwnPropertyDescriptor: (target, name) => copied.add(name) && Reflect.getOwnPropertyDescriptor(target, name),
      get(target, name) {
        if (!copied.delete(name)) reads.add(`${trail} ${String(name)}`);
        return Reflect.get(target, name);
      },
    });
  }
  Response.prototype.json = async function () {
    const answer = await parse.call(this);
    return this.ok ? watch(answer, new URL(this.url).pathname) : answer;
  };
  Object.assign(window, { reads });
}

/** The scenes of the mock, each with the pages that read more in it. */
const VISITS = [
  { scene: {}, addresses: [...ADDRESSES, 'months/2026-10/31/42'] },
  { scene: scenes.closing(), addresses: ['months/2026-10'] },
  { scene: { names: ['agency/320100'] }, addresses: ['months/2026-10', 'months/2026-11'] },
  { scene: { ...scenes.disk(), ...scenes.down(), ...scenes.installing() }, addresses: ['nation', 'node/54'] },
];

/** @type {(page: any, address: string) => Promise<void>} Goes to a page without loading the modules again, and lets it read all. */
async function show(page, address) {
  await page.evaluate((/** @type {string} */ hash) => {
    document.querySelector('main')?.replaceChildren();
    location.hash = hash;
  }, `#/${address}`);
  await page.waitForSelector('main .command');
  // This page is drawn before its figures arrive.
  if (address === 'nation') await page.waitForFunction(() => /** @type {any} */ (window).reads.has('/v1/activity payments_today'));
  if (address === 'payment/day') await Promise.all([page.waitForEvent('download'), page.locator('.save button').click()]);
}

/** Opens all pages, and returns the lines that `recordReads` has noted. */
async function visitAll() {
  const mock = await start(), { page, visit, close } = await open(mock.address);
  /** @type {string[]} */
  const lines = [];
  try {
    await page.addInitScript(recordReads);
    for (const { scene, addresses } of VISITS) {
      mock.scene = scene;
      await visit('proof');
      for (const address of addresses) await show(page, address);
      lines.push(...await page.evaluate(() => [.../** @type {any} */ (window).reads]));
    }
  } finally {
    await close();
    mock.stop();
  }
  return lines;
}

/** @type {(api: Api, lines: string[]) => Reads} */
function readsOf(api, lines) {
  const reads = { paths: new Set(), fields: new Set() };
  for (const [address, ...names] of [...new Set(lines)].map(line => line.split(' '))) {
    const path = pathOf(api, address) || assert.fail(`the API has no path ${address}`), field = fieldAt(api, path, names);
    reads.paths.add(path);
    if (field) reads.fields.add(field);
  }
  return reads;
}

/** @type {(list: {[key: string]: string}) => string[]} Turns `Leg.area,amount Hold.own` into three fields. */
const fieldsIn = list => Object.values(list).flatMap(text => text.split(/\s+/)).flatMap(entry => {
  const [message, names] = entry.split('.');
  return names.split(',').map(name => `${message}.${name}`);
});

/** @type {(api: Api, paths: string[], hidden: string[]) => Set<string>} All fields that paths return, but those inside hidden ones. */
function reachable(api, paths, hidden) {
  const messages = new Set(paths.map(path => answerOf(api, path))), fields = new Set();
  for (const message of messages) {
    for (const name of fieldsOf(api, message)) {
      fields.add(`${message}.${name}`);
      if (!hidden.includes(`${message}.${name}`)) messages.add(typeOfField(api, message || '', name));
    }
  }
  return fields;
}

/** @type {(api: Api, reads: Reads) => string[]} All that is neither read nor listed, and all that is listed wrongly. */
function faults(api, reads) {
  const hiddenPaths = Object.values(HIDDEN_PATHS).flatMap(text => text.split(/\s+/));
  const hidden = fieldsIn(HIDDEN_FIELDS), listed = [...hidden, ...fieldsIn(COPIED)];
  const paths = getPaths(api), fields = reachable(api, [...reads.paths], hidden);
  return [
    ...paths.filter(path => !reads.paths.has(path) && !hiddenPaths.includes(path)).map(path => `no page asks for ${path}`),
    ...[...fields].filter(field => !reads.fields.has(field) && !listed.includes(field)).map(field => `no page reads ${field}`),
    ...hiddenPaths.filter(path => reads.paths.has(path) || !paths.includes(path)).map(path => `${path} is listed, but asked for or gone`),
    ...listed.filter(field => reads.fields.has(field) || !fields.has(field)).map(field => `${field} is listed, but read or gone`),
  ];
}

/** @type {Promise<string[]>|undefined} */
let visited;
/** @param {Api} api The pages are opened once for all tests. */
const readsFor = async api => readsOf(api, await (visited ||= visitAll()));

test('every field of the API is read by a page, or is listed as hidden', async () => {
  const api = readApi(), found = faults(api, await readsFor(api));
  assert.ok(found.length === 0, `show these, or correct tests/console/hidden.mjs:\n${found.join('\n')}`);
});

test('a new field is found although pages read others of its name, and so are a new path and a stale entry', async () => {
  const api = readApi(), { schemas } = api.components, known = faults(api, await readsFor(api));
  schemas.Cancellation.properties.amount = { type: 'string' };
  delete schemas.Relation.properties.sequence;
  api.paths['/v1/gifts'] = api.paths['/v1/policy'];
  assert.deepEqual(faults(api, await readsFor(api)).filter(fault => !known.includes(fault)),
    ['no page asks for /v1/gifts', 'no page reads Cancellation.amount', 'Relation.sequence is listed, but read or gone']);
});

test('the fields that are read from a copy of their message stand in their modules', () => {
  for (const [modules, entries] of Object.entries(COPIED)) {
    const source = modules.split(' ').map(name => readFileSync(new URL(`../../client/web/${name}`, import.meta.url), 'utf8')).join('');
    for (const field of fieldsIn({ entries })) assert.match(source, new RegExp(`[.{']${field.split('.')[1]}\\b`), field);
  }
});

test('every value of an enumeration that a page reads has a word in both languages', async () => {
  const api = readApi(), { fields } = await readsFor(api);
  const types = [...fields, ...fieldsIn(COPIED)].map(field => typeOfField(api, field.split('.')[0], field.split('.')[1]));
  const read = [...new Set(types)].filter(name => valuesOf(api, name).length > 0);
  assert.deepEqual(read.sort(), [...Object.keys(WORDS), ...Object.keys(UNWORDED)].sort());
  for (const lang of /** @type {const} */ (['zh', 'en'])) {
    await speak(lang);
    for (const [name, { group, except = [] }] of Object.entries(WORDS)) {
      // A value without a word stands for itself.
      const lacking = valuesOf(api, name).filter(value => value.endsWith(`_${word(group, value)}`));
      assert.deepEqual(lacking, except, `${lang}: ${name}`);
    }
  }
});
