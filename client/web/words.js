// Words, figures and times in the chosen language. Times are Beijing time, as in the ledger.
import { placeOf } from './provinces.js';

/** The texts of the languages that were chosen: zh.js and en.js. */
const texts = {};

/** The choices of the reader. */
export const settings = { lang: /** @type {'zh'|'en'} */ ('zh'), theme: 'light' };

/** How the paths of the files with texts begin. A later file adds to the groups of the earlier ones. */
export const catalogues = ['./'];

async function load(lang) {
  const all = {};
  for (const file of await Promise.all(catalogues.map(begin => import(`${begin}${lang}.js`)))) {
    for (const [key, found] of Object.entries(file[lang]))
      all[key] = typeof found === 'string' ? found : { ...all[key], ...found };
  }
  return all;
}

/** Chooses a language, and loads its texts. */
export async function speak(lang) {
  texts[lang] = await load(lang);
  settings.lang = lang;
}

/**
 * Waits for a module, and for all texts: the console begins with those of its first page alone.
 * @template Module
 * @param {Promise<Module>} module
 */
export async function withTexts(module) {
  const { lang } = settings;
  catalogues[0] = './';
  const [found, all] = await Promise.all([module, load(lang)]);
  texts[lang] = all;
  return found;
}

/** Finds the text of a key: `copy`, or `verdict.well` in the group `verdict`. */
export function textOf(key, lang = settings.lang) {
  const [group, ...rest] = key.split('.'), found = texts[lang][group];
  return typeof found === 'object' ? found[rest.join('.')] : found;
}

/**
 * Returns a text. `{name}` stands for a value, and `{name:one|many}` for the form that fits its number. A value of
 * the API that is newer than this page stands for itself.
 */
export function t(key, values = {}) {
  const text = textOf(key) === undefined ? key.slice(key.indexOf('.') + 1) : textOf(key);
  return text.replace(/\{(\w+)(?::([^|}]*)\|([^}]*))?\}/g, (_, name, one, many) =>
    one === undefined ? values[name] : String(values[name]) === '1' ? one : many);
}

/** Returns the word for a value of an enumeration: `use.PHARMACY` for USE_PHARMACY. */
export const word = (group, value, values) =>
  t(`${group}.${value
    .replace(/^(USE|KINSHIP|WARNING|FITNESS|INSURANCE(_STATUS)?|[A-Z]+_(STATE|CAUSE|KIND|REASON))_/, '')}`, values);

/** What to do about the warnings of nodes. */
export const notices = nodes =>
  [...new Set(nodes.flatMap(node => node.warnings))].map(warning => word('warning', warning)).join('');

/** Joins names: `北京、江苏`. After three, only their number follows. */
export function list(names) {
  if (names.length > 3) return t('list.more', { first: names[0], count: names.length, others: names.length - 1 });
  return names.join(t('list.comma'));
}

export const nameOf = place => place[settings.lang];
export const shortOf = place => settings.lang === 'zh' ? place.short : place.letters;
export const nodeName = node => nameOf(placeOf(node.province));

// Amounts are whole fen, which numbers hold exactly up to 90 万亿元.

/** Reads an amount in yuan with two digits as fen. */
export const fen = text => Number(text.replace('.', ''));

export const count = number => Math.round(number).toLocaleString('en');

/** Formats fen as yuan: `35,178,226.79`. */
export function yuan(amount) {
  const whole = Math.abs(amount);
  return `${amount < 0 ? '−' : ''}${count(Math.floor(whole / 100))}.${String(whole % 100).padStart(2, '0')}`;
}

/** Formats an amount of the API: `1,234.50`. */
export const money = text => yuan(fen(text));

/** Adds up a field of a list, or what a function finds in each of its items. */
export const sum = (list, of = 'amount') =>
  list.reduce((all, one) => all + (typeof of === 'string' ? one[of] : of(one)), 0);

/** Rounds fen for headings: `1.83 亿元`, `¥183.2 million`. */
export function about(amount) {
  const sum = amount / 100, size = Math.abs(sum);
  const chinese = settings.lang === 'zh';
  if (size < 1e4) return chinese ? `${yuan(amount)} 元` : `¥${yuan(amount)}`;
  const one = value => value.toLocaleString('en', { minimumFractionDigits: 1, maximumFractionDigits: 1 });
  if (chinese) return size >= 1e8 ? `${(sum / 1e8).toFixed(2)} 亿元` : `${one(sum / 1e4)} 万元`;
  if (size >= 1e9) return `¥${(sum / 1e9).toFixed(2)} billion`;
  return size >= 1e6 ? `¥${one(sum / 1e6)} million` : `¥${count(sum)}`;
}

/** Shortens a number for a tile: `1.7万`, `17k`. Chinese sentences have a gap after the digits. */
export function brief(number, gap = '') {
  if (settings.lang === 'zh') return number < 1e4 ? count(number) + gap : `${(number / 1e4).toFixed(1)}${gap}万`;
  return number < 1000 ? count(number) : `${(number / 1000).toFixed(0)}k`;
}

const beijing = time => new Date(new Date(time).getTime() + 8 * 3600_000).toISOString();

/** `10:24:07`. */
export const clock = time => beijing(time).slice(11, 19);
/** `2026-11-12`. */
export const day = time => beijing(time).slice(0, 10);
/** `2026-11`. */
export const monthAt = time => beijing(time).slice(0, 7);
/** `10-03 10:21`. */
export const minute = time => beijing(time).slice(5, 16).replace('T', ' ');
/** `2026-10-03 10:21:44`. */
export const second = time => beijing(time).slice(0, 19).replace('T', ' ');

/** `10 月`, `October`. */
export const monthName = month => settings.lang === 'zh' ? `${Number(month.slice(5))} 月`
  : new Date(`${month}-15`).toLocaleString('en', { month: 'long' });

/** `10月`, `Oct`. */
export const monthShort = month => monthName(month).replace(' ', '').slice(0, 3);

/** The months up to one, the oldest first. */
export function monthsUntil(last, number) {
  const [year, month] = last.split('-').map(Number);
  return Array.from({ length: number }, (_, at) =>
    new Date(Date.UTC(year, month - number + at, 1)).toISOString().slice(0, 7));
}

/** The relationship of the beneficiary to the donor, seen from the other side. */
export const inverse = { PARENT: 'CHILD', CHILD: 'PARENT',
  PATERNAL_GRANDPARENT: 'SONS_CHILD', SONS_CHILD: 'PATERNAL_GRANDPARENT',
  MATERNAL_GRANDPARENT: 'DAUGHTERS_CHILD', DAUGHTERS_CHILD: 'MATERNAL_GRANDPARENT' };
/** The donor of a relation, as a relative of the beneficiary. */
export function donorOf(relation) {
  const kinship = relation ? relation.kinship.replace('KINSHIP_', '') : 'UNSPECIFIED';
  return t(`kin.${inverse[kinship] || kinship}`);
}

/** The ids of persons that were shown, by their short forms. */
export const shortened = new Map();

/** Shortens an id of a person: `6f9619ff…64ff`. */
export function short(id) {
  const form = `${id.slice(0, 8)}…${id.slice(-4)}`;
  shortened.set(form, id);
  return form;
}
