// Checks where a text leads that somebody types or pastes into the console.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { target } from '../../client/web/target.js';
import { amountOf } from '../../client/web/typed.js';
import { monthAt, short, speak } from '../../client/web/words.js';

await speak('en');
await speak('zh');
/** @param {string} text */
const leads = text => (target(text) || {}).href || '';
/** @param {[string, string][]} rows */
const check = rows => rows.forEach(([text, href]) => assert.equal(leads(text), href && `#/${href}`, text));

test('amounts are understood as people write them', () => {
  const forms = '48.48 48.48元 ¥48.48 ￥48.48 ４８．４８元 48.48块 金额：48.48元 RMB48.48 合计48.48 48.48元。'.split(' ');
  check([...forms, '¥ 48.48 元', ' 48.48 yuan', 'amount 48.48'].map(text => [text, 'payment/48.48']));
  check([
    ['1,029.53', 'payment/1029.53'],
    ['１，０２９．５３', 'payment/1029.53'],
    ['650元', 'payment/650.00'],
    ['¥48.5', 'payment/48.50'],
    ['650', 'payment/any/650'],
  ]);
  assert.deepEqual(['012.50', '12.345', '1,02.00', ''].map(amountOf), ['12.50', '', '', '']);
});

test('ids, references and institutions are understood with what stands before them on a receipt', () => {
  check([
    ['14-9', 'payment/14-9'],
    ['14－9', 'payment/14-9'],
    ['14 – 9', 'payment/14-9'],
    ['付款编号：47311206-2', 'payment/47311206-2'],
    ['结算 ID：47311206-2', 'payment/47311206-2'],
    ['机构编码 H41010000001', 'payment/H41010000001'],
    ['T7/2026-17', 'payment/any/T7%2F2026-17'],
    ['单据号T7/2026-17', 'payment/any/T7%2F2026-17'],
    ['账单号： B-2026-17', 'payment/any/B-2026-17'],
    ['a/b:c1', 'payment/any/a%2Fb%3Ac1'],
    ['h41010000001', 'payment/H41010000001'],
    ['H41010000001 T7/2026-17', 'payment/H41010000001/T7%2F2026-17'],
    ['机构代码：H41010000001 单据号：T7/2026-17', 'payment/H41010000001/T7%2F2026-17'],
    ['H41010000001 ¥486.20', 'payment/H41010000001/486.20'],
    ['6F9619FF-8b86-4011-b42d-00c04fc964ff', 'person/6f9619ff-8b86-4011-b42d-00c04fc964ff'],
  ]);
});

test('months are understood', () => {
  for (const text of ['2026-11', '2026年11月', '2026 年 11 月份', '2026/11', '202611', '２０２６年１１月', 'Nov 2026', 'november 2026'])
    assert.equal(leads(text), '#/months/2026-11', text);
  assert.match(leads('1月'), /^#\/months\/20\d\d-01$/);
  assert.ok(leads('12月').slice(9) <= monthAt(Date.now()), 'it is not in the future');
});

test('provinces and cities lead to what they owe', () => {
  for (const text of ['江苏', '江苏省', '苏', '苏州', '苏州市', 'JS', 'jiangsu', 'Jiangsu province', 'Suzhou', '32', '江 苏'])
    assert.equal(leads(text), '#/months/last/32', text);
  check([
    ['内蒙古自治区', 'months/last/15'],
    ['新疆维吾尔自治区', 'months/last/65'],
    ['新疆生产建设兵团', 'months/last/66'],
    ['延边朝鲜族自治州', 'months/last/22'],
    ['吉林市', 'months/last/22'],
    ['北京市', 'months/last/11'],
    ['江苏节点', 'node/32'],
    ['江苏 10月', `months/${leads('10月').slice(9)}/32`],
  ]);
});

test('two provinces lead to what the first owes the second', () => {
  const forms = ['江苏 河南', '江苏河南', '江苏欠河南', '江苏应付河南多少钱？', '江苏省→河南省', '苏州欠郑州', '苏豫', '河南应收江苏'];
  const english = ['Jiangsu Henan', 'What does Jiangsu owe Henan?', 'Suzhou to Zhengzhou', 'what does 江苏 owe 河南'];
  for (const text of [...forms, ...english]) assert.equal(leads(text), '#/months/last/32/41', text);
  check([
    ['江苏欠河南 2026年10月', 'months/2026-10/32/41'],
    ['2026-10 江苏 河南', 'months/2026-10/32/41'],
  ]);
});

test('what nobody can read leads nowhere', () => {
  check(['', '  ', '你好', '江苏 河南 安徽', '昆山', 'abc', '2026年13月', '%', '48.48美元', '王小明'].map(text => [text, '']));
});

test('a date leads to the payments of that day', () => {
  check(['2026-10-03', '2026年10月3日', '2026/10/3 10:21'].map(text => [text, 'payment/day/2026-10-03']));
  assert.equal(leads('10月3日'), `#/payment/day/${leads('10月').slice(9)}-03`);
  assert.doesNotMatch(leads('2026-02-30'), /day/);
});

test('an identity number gets into no address', () => {
  const forms = ['11010519491231002X', '身份证号码：11010519491231002x', '110105 19491231 002X', '110105491231002'];
  for (const text of [...forms, '１１０１０５１９４９１２３１００２Ｘ', 'H41010000001 11010519491231002X', '01,11010519491231002X'])
    assert.deepEqual(Object.keys(target(text) || {}), ['word'], text);
  check([['B110105194912310021', 'payment/any/B110105194912310021']]);
});

test('the short form of an id is understood once it was shown', () => {
  const id = '3b009af4-8b86-4011-b42d-00c04fc9a274';
  assert.deepEqual(Object.keys(target('3b009af4…a274') || {}), ['word']);
  check([[short(id), `person/${id}`]]);
});
