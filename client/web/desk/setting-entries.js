// The entries of each setting, in the units that officials use: how one is shown, and how it is typed.
import { amountOf, plain } from '../typed.js';
import { day, fen, money, second, t } from '../words.js';
import { catalogue } from './api.js';
import { dayOf, Mistake } from './fields.js';
import { labelOf, valueOf } from './general-words.js';
import { timeOf } from './general.js';

/** @typedef {import('./api.js').Version} Version */
/**
 * @typedef {object} Entry
 * @property {string} name
 * @property {string} label
 * @property {string} [hint]
 * @property {boolean} [isSwitch]
 * @property {(version: Version) => string[]} [days] The days, if it is a list of them.
 * @property {(value: number) => string} [inUnits] Writes a number of the API as its field does.
 * @property {(version: Version) => string} show
 * @property {(version: Version) => string} text What its field begins with.
 * @property {(version: Version, text: string, before: string) => void} set `before` is what the field began with.
 */

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
/** What was typed stays after a change of language, so these words count in both. */
const UNLIMITED = /^(不限|no limit)$/i;
const UNOFFERED = /^(未开办|not offered)$/i;

/** @type {Record<string, {keys: string[], date?: string}>} The fields that name each setting, and its date. */
export const SETTINGS = {
  set_policy: { keys: [], date: 'effective' },
  set_province_terms: { keys: ['province'], date: 'effective' },
  set_account_keeping: { keys: ['province'], date: 'effective' },
  set_area_terms: { keys: ['area'], date: 'effective' },
  set_area_open: { keys: ['area'], date: 'from' },
  set_tariff: { keys: ['area', 'premium', 'year'], date: 'effective' },
  set_calendar: { keys: ['year'] },
};

/** A field of the policy belongs to the first group that fits. */
const POLICY_GROUPS = {
  quotas: /raise|closed_|stopped|final/,
  relations: /proposal|donor|releases/,
  payments: /own_account|hold|refund|last_bill/,
  clearing: /confirm|hard_stop|percent|prepayment/,
  transfers: /source|transfer/,
  other: /./,
};

/** @param {Version} version A calendar, and what counts before any version, have always been in force. */
export const startOf = version => Date.parse(version.effective || version.from || '') || 0;

/** @type {(version: Version, time: number) => Version} An opening that has ended is none. */
export const unlessEnded = (version, time) => (Date.parse(version.until || '') <= time ? {} : version);

/** @type {(versions: Version[], time: number) => Version} */
export const inForce = (versions, time) =>
  unlessEnded(versions.filter(version => startOf(version) <= time).slice(-1)[0], time);

/** @param {number|string} time Beijing time, without the zeros at its end. */
export const moment = time => second(time).replace(/( 00:00)?:00$/, '');

/** @param {string[]} days Joins those that follow one another. */
export function ranges(days) {
  /** @type {(one: string, step: number) => boolean} */
  const hasNeighbour = (one, step) => days.includes(day(Date.parse(one) + step * DAY_MS));
  const ends = days.filter(one => !hasNeighbour(one, 1));
  return days
    .filter(one => !hasNeighbour(one, -1))
    .map((first, at) => (first === ends[at] ? first : `${first}~${ends[at]}`))
    .join(t('list.comma'));
}

/** @type {(name: string, text: string) => string[]} Reads days and ranges such as `2027-10-01~2027-10-07`. */
const daysOf = (name, text) =>
  String(plain(text))
    .replace(/ ?([~至]) ?/g, '$1')
    .split(/[ ,、;]+/)
    .filter(Boolean)
    .flatMap(range => {
      const [first, last = first] = range.split(/[~至]/).map(one => Date.parse(dayOf(name, one)));
      const length = (last - first) / DAY_MS + 1;
      if (length < 1 || length > 366) throw new Mistake(name, t('form.day'));
      return Array.from({ length }, (_, at) => day(first + at * DAY_MS));
    });

/** @type {(name: 'holidays'|'workdays', label: string) => Entry} Adds and removes days, so that those of others stay. */
const daysEntry = (name, label) => ({
  name,
  label,
  hint: t('setting.days'),
  days: version => version[name] || [],
  show: version => ranges(version[name] || []) || t('setting.none'),
  text: version => ranges(version[name] || []),
  set(version, text, before) {
    const [typed, earlier] = [text, before].map(list => daysOf(name, list));
    const kept = (version[name] || []).filter(one => typed.includes(one) || !earlier.includes(one));
    version[name] = [...new Set([...kept, ...typed.filter(one => !earlier.includes(one))])].sort();
  },
});

/** @type {(name: string, text: string) => string} */
function yuanOf(name, text) {
  const amount = amountOf(plain(text));
  if (!amount) throw new Mistake(name, t('form.amount'));
  return amount;
}

/** @returns {Entry} */
function tariffEntry() {
  /** @param {Version} version */
  const text = version =>
    version.exactly ||
    (version.any_amount ? t('setting.unlimited') : version.not_offered ? t('setting.unoffered') : '');
  return {
    name: 'exactly',
    label: t('setting.tariff'),
    hint: t('setting.tariff.hint'),
    text,
    show: version =>
      version.exactly ? t('fact.yuan', { amount: money(version.exactly) }) : text(version) || t('setting.unset'),
    set(version, typed) {
      version.any_amount = UNLIMITED.test(typed) ? {} : undefined;
      version.not_offered = UNOFFERED.test(typed) ? {} : undefined;
      version.exactly = version.any_amount || version.not_offered ? undefined : yuanOf('exactly', typed);
    },
  };
}

/** @returns {Entry} */
const openingEntry = () => ({
  name: 'until',
  label: t('setting.opening'),
  hint: t('setting.opening.hint'),
  show: ({ from, until }) =>
    !from ? t('setting.closed') : until ? t('setting.until', { time: moment(until) }) : t('setting.open'),
  text: ({ until }) => (until ? moment(until) : ''),
  set(version, text) {
    version.until = text ? timeOf('until', text) : undefined;
  },
});

/** @param {Version} version */
function hasClosedHours(version) {
  const [from, until] = ['closed_from_minute', 'closed_until_minute'].map(
    name => valueOf(version, { path: ['policy', name] }) || 0,
  );
  return from !== until;
}

/** @type {(field: import('./api.js').Described) => Entry} A switch, an amount, a count, a duration or a time of day. */
function plainEntry(field) {
  const { path, form } = field;
  const name = path.join('.');
  const unit = name.endsWith('window_ms') ? 'day' : name.endsWith('_ms') ? 'minute' : form === 'amount' ? 'yuan' : '';
  const factor = { day: DAY_MS, minute: MINUTE_MS, yuan: 1, '': 1 }[unit];
  const isClock = name.endsWith('_minute');
  const isPause = name.startsWith('policy.closed_');
  const isLimit = /raises_per_day|raise_max|refund_days/.test(name);
  const followsPolicy = isLimit && path[0] === 'terms';
  const words = labelOf(field).replace(/^.* \/ |（(毫秒|当日分钟)）/g, '');
  /** @param {number} value */
  const inUnits = value =>
    isClock ? new Date(value * MINUTE_MS).toJSON().slice(11, 16) : String(Number((value / factor).toPrecision(10)));

  /** @param {Version} version */
  function text(version) {
    const value = valueOf(version, field) ?? (name.endsWith('last_bill_days') ? 30 : '');
    if (value === '' || form === 'bool') return String(value);
    if (isLimit && !Number(value)) return t('setting.unlimited');
    return form === 'amount' ? String(value) : inUnits(Number(value));
  }
  /** @param {string} typed */
  function parse(typed) {
    if (!typed && followsPolicy) return undefined;
    if (!typed) throw new Mistake(name, t('form.empty', { label: words }));
    if (form === 'bool') return typed === 'true';
    const given = isLimit && UNLIMITED.test(typed) ? '0' : plain(typed);
    if (form === 'amount') return yuanOf(name, given);
    const found = (isClock ? /^([01]?\d|2[0-3]):([0-5]\d)$/ : unit ? /^\d+(\.\d+)?$/ : /^\d+$/).exec(given);
    if (!found) throw new Mistake(name, t(isClock ? 'setting.clock' : 'setting.number'));
    if (Number(given) * factor > Number.MAX_SAFE_INTEGER) throw new Mistake(name, t('setting.large', { label: words }));
    return isClock ? Number(found[1]) * 60 + Number(found[2]) : Math.round(Number(given) * factor);
  }
  return {
    name,
    text,
    inUnits,
    isSwitch: form === 'bool',
    label: words[0].toUpperCase() + words.slice(1) + (unit && t(`setting.in.${unit}`)),
    hint: isLimit
      ? t(followsPolicy ? 'setting.follows.hint' : 'setting.limit')
      : isPause
        ? t('setting.pause.hint')
        : undefined,
    show(version) {
      const shown = text(version);
      if (isPause && !hasClosedHours(version)) return t('setting.unpaused');
      if (form === 'bool') return t(shown === 'true' ? 'general.yes' : 'general.no');
      return form === 'amount' && fen(shown) ? money(shown) : shown || t('setting.follows');
    },
    set(version, typed) {
      Object.assign(Object(valueOf(version, { path: path.slice(0, -1) })), { [path[path.length - 1]]: parse(typed) });
    },
  };
}

/** @type {(type: string) => Entry[]} */
export function entriesOf(type) {
  if (type === 'set_tariff') return [tariffEntry()];
  if (type === 'set_area_open') return [openingEntry()];
  const { keys, date } = SETTINGS[type];
  const fields = (catalogue.get(type)?.fields || []).filter(
    ({ path, form }) => ![...keys, date].includes(path[0]) && form !== 'presence',
  );
  return fields.map(field => {
    const [name] = field.path;
    return name === 'holidays' || name === 'workdays' ? daysEntry(name, labelOf(field)) : plainEntry(field);
  });
}

/** @type {(type: string) => Array<{title: string, entries: Entry[]}>} Only the policy has more than one group. */
export function groupsOf(type) {
  const entries = entriesOf(type);
  if (type !== 'set_policy') return [{ title: '', entries }];
  const patterns = Object.values(POLICY_GROUPS);
  return Object.keys(POLICY_GROUPS).map((group, at) => ({
    title: t(`setting.group.${group}`),
    entries: entries.filter(({ name }) => patterns.findIndex(pattern => pattern.test(name)) === at),
  }));
}
