// Checks the files of the console: texts, names, size, and that an old browser can read them.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { areas } from '../../node/console/areas.js';
import { en } from '../../node/console/en.js';
import { places } from '../../node/console/provinces.js';
import { about, fen, monthsUntil, yuan } from '../../node/console/words.js';
import { zh } from '../../node/console/zh.js';
import { words as story } from '../../node/gongji/src/demo/page/words.js';

const read = path => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const names = readdirSync(new URL('../../node/console/', import.meta.url)).filter(name => name !== 'desk');
const files = new Map(names.map(name => [name, read(`node/console/${name}`)]));
const code = [...files]
  .filter(([name]) => name.endsWith('.js') && !['zh.js', 'en.js'].includes(name))
  .map(([, text]) => text)
  .join('\n');

/** All texts by their keys, as the page asks for them. */
const flat = texts =>
  new Map(
    Object.entries(texts).flatMap(([group, found]) =>
      typeof found === 'string'
        ? [[group, found]]
        : Object.entries(found).map(([key, text]) => [key ? `${group}.${key}` : group, text]),
    ),
  );
const chinese = flat(zh),
  english = flat(en);

test('both languages have the same texts with the same values', () => {
  assert.deepEqual([...english.keys()], [...chinese.keys()]);
  const values = text => new Set([...text.matchAll(/\{(\w+)/g)].map(([, name]) => name));
  for (const [key, text] of chinese) {
    if (key === 'list.more') continue; // 北京等 4 省; Beijing and 3 others
    for (const name of values(text))
      assert.ok(values(english.get(key)).has(name), `{${name}} of ${key} is not in English`);
  }
});

test('the story has the same texts in both languages', () => {
  assert.deepEqual(Object.keys(story.en), Object.keys(story.zh));
});

test('the Chinese has no English words but commands and names of files', () => {
  const allowed = /\{\w+\}|(gongji|systemctl)( [a-z-]+)+|\.tlog-proof|\b(csv|English)\b/g;
  for (const [key, text] of [...chinese, ...Object.entries(story.zh)])
    assert.doesNotMatch(text.replace(allowed, ''), /[a-z]{3}/, key);
});

test('every text is used, and every used one exists', () => {
  const used = new Set([...code.replace(/\bh\('[\w.]+'/g, '').matchAll(/'([\w.]+)'/g)].map(([, key]) => key));
  const begun = [...code.matchAll(/`([\w.]+\.)\$\{/g), ...code.matchAll(/word\('(\w+)'/g)].map(([, begin]) =>
    begin.replace(/\.?$/, '.'),
  );
  for (const key of chinese.keys())
    assert.ok(used.has(key) || begun.some(begin => key.startsWith(begin)), `${key} is not used`);
  const groups = new Set(Object.keys(zh).filter(group => typeof zh[group] === 'object'));
  for (const key of used)
    assert.ok(!key.includes('.') || !groups.has(key.split('.')[0]) || chinese.has(key), `${key} is missing`);
});

test('names and reasons are those of the program', () => {
  const rows = read('node/provinces/src/areas.txt')
    .split('\n')
    .filter(line => /^\d/.test(line));
  assert.deepEqual(
    [...areas].map(([area, name]) => `${area} ${name.zh}`),
    rows,
  );
  const provinces = [...read('node/provinces/src/lib.rs').matchAll(/entry\((\d\d), "(.+?)", "(.+?)"/g)];
  assert.deepEqual(
    places.map(place => [place.code, place.en, place.zh]),
    provinces.map(([, ...province]) => province),
  );
  const reasons = read('proto/gongji/v1/reason.proto');
  for (const [name, text] of Object.entries(zh.reason)) {
    const words = new RegExp(`REASON_${name} = [^}]*zh: "(.*)"\\s*en: "(.*)"`).exec(reasons);
    assert.deepEqual([text, en.reason[name]], words.slice(1), name);
  }
});

/** The modules that a module needs before it can run. */
function needed(name, found = new Set()) {
  found.add(name);
  for (const [, other] of files.get(name).matchAll(/from '\.\/(.+?)'/g)) if (!found.has(other)) needed(other, found);
  return found;
}

test('the first page asks for all its modules at once', () => {
  const asked = [...files.get('index.html').matchAll(/(?:modulepreload" href|module" src)="(.+?)"/g)].map(([, name]) => name);
  assert.deepEqual(asked.sort(), [...needed('main.js')].sort());
});

test('the page is small', () => {
  const bytes = names => [...names].reduce((all, name) => all + gzipSync(files.get(name)).length, 0);
  const first = bytes(['index.html', 'first.js', 'console.css', 'zh.js', ...needed('main.js')]),
    all = bytes(files.keys());
  assert.ok(first < 40_000, `${first} compressed bytes for the first page`);
  assert.ok(all < 110_000, `${all} compressed bytes in all`);
  for (const [name, text] of files) {
    const most = /\.css$|^(zh|en)\.js$/.test(name) ? 500 : 300;
    assert.ok(text.split('\n').length <= most, `${name} has more than ${most} lines`);
  }
});

test('nothing is newer than Chromium 86, breaks the content security policy, or comes from elsewhere', () => {
  const newer = [
    /\.at\(-/,
    /findLast/,
    /structuredClone/,
    /hasOwn\b/,
    /replaceAll/,
    /\?\?=|\|\|=|&&=/,
    /:has\(/,
    /:is\(/,
    /:where\(/,
    /\binset:/,
    /aspect-ratio/,
    /@container/,
    /light-dark/,
    /randomUUID/,
    /AbortSignal\.timeout/,
    /^await /m,
  ];
  const forbidden = [/innerHTML/, /\bstyle="/, /\beval\b/, /url\(/, /@import/];
  for (const [name, text] of files) {
    for (const pattern of [...newer, ...forbidden]) assert.doesNotMatch(text, pattern, name);
    for (const [address] of text.matchAll(/https?:\/\/[\w.]+/g)) assert.equal(address, 'http://www.w3.org', name);
  }
});

test('amounts are exact', () => {
  for (const text of ['0.00', '0.05', '486.20', '90000000000000.01'])
    assert.equal(yuan(fen(text)).replace(/,/g, ''), text);
  assert.equal(yuan(fen('-3.20')), '−3.20');
  assert.deepEqual(
    [about(428_966), about(1_178_000_00), about(3_283_000_000_00)],
    ['4,289.66 元', '117.8 万元', '32.83 亿元'],
  );
  assert.deepEqual(monthsUntil('2027-01', 3), ['2026-11', '2026-12', '2027-01']);
});
