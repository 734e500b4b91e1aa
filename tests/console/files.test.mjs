// Checks the files of the console: texts, names, size, and that an old browser can read them.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { areas } from '../../client/web/areas.js';
import { en as deskEn } from '../../client/web/desk/en.js';
import { en as monthEn } from '../../client/web/desk/month-en.js';
import { zh as monthZh } from '../../client/web/desk/month-zh.js';
import { en as officeEn } from '../../client/web/desk/office-en.js';
import { zh as officeZh } from '../../client/web/desk/office-zh.js';
import { zh as deskZh } from '../../client/web/desk/zh.js';
import { en } from '../../client/web/en.js';
import { zh as firstZh } from '../../client/web/first-zh.js';
import { places } from '../../client/web/provinces.js';
import { about, fen, monthsUntil, yuan } from '../../client/web/words.js';
import { zh } from '../../client/web/zh.js';
import { words as story } from '../../node/cli/src/demo/page/words.js';

const read = path => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const filesIn = folder =>
  new Map(
    readdirSync(new URL(`../../client/web/${folder}`, import.meta.url))
      .filter(name => name.includes('.'))
      .map(name => [folder + name, read(`client/web/${folder}${name}`)]),
  );
const files = filesIn(''),
  deskFiles = filesIn('desk/');
const codeOf = found =>
  [...found]
    .filter(([name]) => name.endsWith('.js') && !/\b(zh|en)\.js$/.test(name))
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
const deskChinese = new Map([...flat(deskZh), ...flat(monthZh), ...flat(officeZh)]),
  deskEnglish = new Map([...flat(deskEn), ...flat(monthEn), ...flat(officeEn)]);

test('both languages have the same texts with the same values', () => {
  assert.deepEqual([...english.keys()], [...chinese.keys()]);
  assert.deepEqual([...deskEnglish.keys()].sort(), [...deskChinese.keys()].sort());
  const values = text => new Set([...text.matchAll(/\{(\w+)/g)].map(([, name]) => name));
  for (const [ours, theirs] of [
    [chinese, english],
    [deskChinese, deskEnglish],
  ]) {
    for (const [key, text] of ours) {
      if (key === 'list.more') continue; // 北京等 4 省; Beijing and 3 others
      for (const name of values(text))
        assert.ok(values(theirs.get(key)).has(name), `{${name}} of ${key} is not in English`);
    }
  }
});

test("the desk replaces only those texts of the console that speak of nodes, certificates and the console's pages", () => {
  const replaced = [...deskChinese.keys()].filter(key => chinese.has(key));
  const expected = `brand home page.person search search.examples waiting silent.first denied.401 denied.403
    reader.several reader.unseen reader.other overview.identity`;
  assert.deepEqual(replaced, expected.split(/\s+/));
  const twice = [...flat(monthZh).keys()].filter(key => flat(deskZh).has(key));
  assert.deepEqual(twice, []);
  for (const [group, found] of [...Object.entries(deskZh), ...Object.entries(monthZh), ...Object.entries(officeZh)])
    for (const earlier of [zh, deskZh]) assert.equal(typeof (earlier[group] ?? found), typeof found, group);
});

test('the story has the same texts in both languages', () => {
  assert.deepEqual(Object.keys(story.en), Object.keys(story.zh));
});

test('the Chinese has no English words but commands and names of files', () => {
  const allowed = /\{\w+\}|(gongji|systemctl)( [a-z-]+)+|\.tlog-proof|\b(csv|English)\b/g;
  for (const [key, text] of [...chinese, ...deskChinese, ...Object.entries(story.zh)])
    assert.doesNotMatch(text.replace(allowed, ''), /[a-z]{3}/, key);
});

/** Checks that code uses all its own texts, and only known ones. */
function checkUse(code, own, known) {
  const used = new Set([...code.replace(/\bh\('[\w.]+'/g, '').matchAll(/'([\w.]+)'/g)].map(([, key]) => key));
  const begun = [...code.matchAll(/`([\w.]+\.)\$\{/g), ...code.matchAll(/word\('(\w+)'/g)].map(([, begin]) =>
    begin.replace(/\.?$/, '.'),
  );
  const unused = own.filter(key => !used.has(key) && !begun.some(begin => key.startsWith(begin)));
  const groups = new Set(known.filter(key => key.includes('.')).map(key => key.split('.')[0]));
  const isKey = key => key.includes('.') && !key.endsWith('.xlsx');
  const missing = [...used].filter(key => isKey(key) && groups.has(key.split('.')[0]) && !known.includes(key));
  assert.deepEqual({ unused, missing }, { unused: [], missing: [] });
}

test('every text is used, and every used one exists', () => {
  const keys = [...chinese.keys()],
    deskKeys = [...deskChinese.keys()];
  checkUse(codeOf(files), keys, keys);
  checkUse(codeOf([...files, ...deskFiles]), deskKeys, [...keys, ...deskKeys]);
});

test('the first page needs only its own texts', () => {
  // The words for relatives stand in words.js, but only other pages ask for them.
  const code = codeOf([...needed('main.js')].map(name => [name, files.get(name)])).replace(/`kin\.|\/\*\*.*/g, '');
  const found = [...code.matchAll(/\b(?:t|word|textOf)\(['`](\w+)/g), ...code.matchAll(/(?<!\bh\()['`](\w+)\.[\w$]/g)];
  assert.deepEqual(found.map(([, group]) => group).filter(group => group in zh && !(group in firstZh)), []);
});

test('names and reasons are those of the program', () => {
  const rows = read('proto/rust/src/areas.txt')
    .split('\n')
    .filter(line => /^\d/.test(line));
  assert.deepEqual(
    [...areas].map(([area, name]) => `${area} ${name.zh}`),
    rows,
  );
  const provinces = [...read('proto/rust/src/provinces.rs').matchAll(/entry\((\d\d), "(.+?)", "(.+?)"/g)];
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
  const first = bytes(['index.html', 'first.js', 'console.css', 'first-zh.js', ...needed('main.js')]),
    all = bytes(files.keys());
  assert.ok(first < 37_000, `${first} compressed bytes for the first page`);
  assert.ok(all < 110_000, `${all} compressed bytes in all`);
  for (const [name, text] of [...files, ...deskFiles]) {
    const most = /\.css$|\b(zh|en)\.js$/.test(name) ? 500 : 300;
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
  for (const [name, text] of [...files, ...deskFiles]) {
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
