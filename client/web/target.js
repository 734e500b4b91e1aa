// Tells where a text leads that somebody types or pastes: to provinces, a month, a payment or a person.
import { areas } from './areas.js';
import { placeOf, places } from './provinces.js';
import { now } from './server.js';
import { amountOf, plain } from './typed.js';
import { monthAt, monthsUntil, nameOf, shortened, t } from './words.js';

/** The codes of provinces and areas by their names in small letters. The first of several wins. */
const codes = new Map();
const name = (code, ...given) =>
  given.map(one => one.toLowerCase()).forEach(one => codes.has(one) || codes.set(one, code));
name('66', '新疆生产建设兵团', '新疆兵团');
name('632500', '海南州');
places.forEach(({ code, zh, en, short, letters }) => name(code, zh, en, short, letters, code));
areas.forEach(({ zh, en }, code) => name(code, zh, en));

const names = [...codes.keys()].sort((a, b) => b.length - a.length), isChinese = one => /[\u4e00-\u9fff]/.test(one);
const peoples = '壮|回|维吾尔|朝鲜|土家|苗|侗|布依|藏|羌|彝|白|傣|景颇|傈僳|哈尼|蒙古|哈萨克|柯尔克孜';
const NAMES = new RegExp(`(${names.filter(isChinese).join('|')})(?:(?:(?:${peoples})族?)*自治[区州]|地区|[省市州盟])?|` +
  `(?<![\\w.'/-])(${names.filter(one => !isChinese(one)).join('|')})(?![\\w.'/-])`, 'g');
/** The words between names in a question. */
const BETWEEN = new RegExp('[欠应付收给向对跟和与同到至的在多少钱款账清算结往来节点]|[-→>=、,:/·&+ ]|' +
  "\\b(?:what|how much|is|does|do|did|owes?|owed|pays?|gets?|to|from|by|and|the|in|for|of|between|province|city|nodes?|'s)\\b", 'g');

const ENGLISH = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
/** `2026年10月`, `10 月份`; `2026-10`, `2026/10`, `202610`; `October 2026`. */
const MONTHS = [/(?<!\d)(?:(20\d\d) ?年 ?)?(\d\d?) ?月份?/, /(?<![\w./-])(20\d\d)[-/.]?(0[1-9]|1[0-2])(?![\w./-])/,
  new RegExp(`\\b()(${ENGLISH.join('|')})[a-z]{0,6}\\b(?: (20\\d\\d))?`)];
/** `2026-10-03`, `2026年10月3日 10:21`; `10月3日`. */
const DAYS = [/^(20\d\d)[年/.-](\d\d?)[月/.-](\d\d?)日?(?: [\d:]+)?$/, /^()(\d\d?)月(\d\d?)日?$/];
/** The number of an identity card, with its date of birth. It must get into no address. */
const IDENTITY = /(?<![a-z\d])\d{6}(?:(?:19|20)\d\d[01]\d[0-3]\d{4}[\dx]|\d\d[01]\d[0-3]\d{4})(?![a-z\d])/;
/** True also for a number in groups, and for one that a reader has read twice. */
export const isCard = text => [plain(text), plain(text).replace(/ /g, '').replace(/^(\d{6})-(\d{8})-/, '$1$2').replace(/^(\w{18})\1+$/, '$1')]
  .some(form => IDENTITY.test(form.toLowerCase()));

/** True for a day of the calendar: `2026-10-03`. */
export const isDay = text => /^\d{4}-\d\d-\d\d$/.test(text) && (new Date(text).toJSON() || '').startsWith(text);

/** Reads a day. Without a year, its month is the latest one. */
function dayIn(text) {
  const [, year, month, date] = DAYS.map(form => form.exec(text)).find(Boolean) || [];
  const day = month && `${monthIn(`${year && `${year}年`}${month}月`)[0]}-${date.padStart(2, '0')}`;
  return day && isDay(day) ? day : '';
}

/** Takes a month out of a text. Without a year, it is the latest one. */
function monthIn(text) {
  const found = MONTHS.map(form => form.exec(text)).find(Boolean);
  if (!found) return [null, text];
  const month = String(ENGLISH.indexOf(found[2]) + 1 || found[2]).padStart(2, '0'), year = found[1] || found[3];
  const whole = year ? `${year}-${month}` : monthsUntil(monthAt(now()), 12).find(one => one.endsWith(`-${month}`));
  return /-(0[1-9]|1[0-2])$/.test(whole) ? [whole, text.replace(found[0], ' ')] : [null, text];
}

/** Reads a question such as `江苏欠河南` or `苏州 10月`. */
function position(text) {
  const [month, rest] = monthIn(text.replace(/([\u4e00-\u9fff]) (?=[\u4e00-\u9fff])/g, '$1')), found = [];
  const more = rest.replace(NAMES, (_, zh, en) => {
    found.push(codes.get(zh || en));
    return ' ';
  });
  const [from, to, third] = [...new Set(found.map(code => placeOf(code)))];
  if (more.replace(BETWEEN, '') || third || !from && !month) return null;
  if (!from) return { href: `#/months/${month}`, word: t('search.month', { id: month }) };
  if (/节点|node/.test(more)) return { href: `#/node/${from.code}`, word: t('here', { name: nameOf(from) }) };
  const begin = `#/months/${month || 'last'}`;
  if (!to) return { href: `${begin}/${from.code}`, word: t('months.home', { name: nameOf(from) }) };
  // 河南应收江苏 asks for what Jiangsu owes.
  const [payer, payee] = /收|owed by|gets?/.test(more) && !/付|欠/.test(more) ? [to, from] : [from, to];
  return { href: `${begin}/${payer.code}/${payee.code}`,
    word: t('pair.owes', { from: nameOf(payer), to: nameOf(payee) }) };
}

export const isInstitution = text => /^[A-Z]\d{11}$/.test(text);
export const isPerson = text => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text);
export const isAmount = text => /^\d+\.\d\d$/.test(text);
/** True for a text that can be a reference or the number of a bill. */
export const isReference = text => /^[\w./:-]{1,64}$/.test(text) && /\d/.test(text);

/** The word before a value on a receipt. */
const LABEL =
  /[\u4e00-\u9fff]*(?:号码?|[代编]码|结算 ?ID|单据|账单|金额|合计|费用)[: ]*|\b(?:payment|reference|bill|institution|amount)[: ]+/gi;

/**
 * Returns the address, and the words for it. A text that needs more has only words. Null if nobody can read it.
 * @param {string} text
 * @returns {?{href?: string, word: string}}
 */
export function target(text) {
  const given = plain(text), small = given.toLowerCase();
  if (!given) return null;
  if (isCard(text)) return { word: t('overview.identity') };
  const day = dayIn(small);
  if (day) return { href: `#/payment/day/${day}`, word: t('daily.of', { day }) };
  const found = position(small);
  if (found) return found;
  const to = (page, id, word) => ({ href: `#/${page}/${id}`, word: t(word, { id }) });
  const bare = given.replace(LABEL, ' ').trim();
  if (isPerson(bare)) return to('person', bare.toLowerCase(), 'search.person');
  if (/^[0-9a-f]{8}\.{3}[0-9a-f]{4}$/i.test(bare)) {
    const id = shortened.get(bare.toLowerCase().replace('...', '…'));
    return id ? to('person', id, 'search.person') : { word: t('overview.short') };
  }
  if (/^\d+ ?- ?\d+$/.test(bare)) return to('payment', bare.replace(/ /g, ''), 'search.payment');

  const [code] = /\b[A-Z]\d{11}\b/i.exec(bare) || [''], institution = code.toUpperCase();
  const rest = bare.replace(code, ' ').replace(/^[\s/,]+|[\s/,]+$/g, ''), amount = amountOf(rest);
  if (institution && !rest) return to('payment', institution, 'search.institution');
  if (amount && rest !== String(parseInt(rest, 10)) && !/^0\d/.test(rest)) {
    const href = `#/payment/${institution && `${institution}/`}${amount}`;
    return { href, word: t('search.amount', { id: amount }) };
  }
  if (!isReference(rest)) return null;
  const href = `#/payment/${institution || 'any'}/${encodeURIComponent(rest)}`;
  return { href, word: t(amount && !institution ? 'search.any' : 'search.reference', { reference: rest }) };
}

/** Goes where a text leads. Returns what to say if it leads nowhere. */
export function follow(text) {
  const found = target(text);
  if (found && found.href) location.hash = found.href;
  if (found) return found.href ? '' : found.word;
  return text.trim() ? t('search.unknown') + t('search.examples') : t('search.examples');
}
