// The form of a setting. It begins with the version in force on the chosen date, and changes only what the user has touched.
import { h } from '../dom.js';
import { now } from '../server.js';
import { day, t } from '../words.js';
import { catalogue, me, versionsOf } from './api.js';
import { Mistake, noteField, selectField, textField } from './fields.js';
import { mistakeOf } from './form.js';
import { fieldFor, yesOrNo } from './general.js';
import { begunOf, beginWith } from './kept.js';
import { reasonOf } from './refusals.js';
import { groupsOf, inForce, moment, SETTINGS } from './setting-entries.js';

/** @typedef {import('./api.js').Version} Version */
/** @typedef {import('./fields.js').Field} Field */

const HOUR_MS = 3600_000;

/** @param {Field} field */
const controlOf = field => /** @type {HTMLInputElement} */ (field.element.querySelector('input, select'));

/** @param {Field} field Its value, unless that is still being typed. */
function valueSoFar(field) {
  try {
    return field.read();
  } catch (failure) {
    mistakeOf(failure);
  }
}

/** @param {import('./setting-entries.js').Entry} entry */
function rowOf(entry) {
  const naming = { name: entry.name, label: entry.label, hint: entry.hint, mayBeEmpty: true };
  const field = entry.isSwitch ? selectField({ ...naming, options: yesOrNo() }) : textField(naming);
  field.element.classList.toggle('wide', !!entry.days);
  return { entry, field, control: controlOf(field) };
}

/** @param {Version} calendar The ledger would refuse these without naming the day. */
function checkCalendar({ year, holidays = [], workdays = [] }) {
  /** @type {Array<[string, string, string|undefined]>} */
  const faults = [
    ['holidays', 'setting.otherYear', holidays.find(one => !one.startsWith(`${year}-`))],
    ['workdays', 'setting.otherYear', workdays.find(one => !one.startsWith(`${year}-`))],
    ['workdays', 'setting.clash', holidays.find(one => workdays.includes(one))],
    ['workdays', 'setting.weekday', workdays.find(one => ![0, 6].includes(new Date(one).getUTCDay()))],
  ];
  const [field, key, wrong] = faults.find(([, , found]) => found) || [];
  if (field && key) throw new Mistake(field, t(key, { day: wrong, year }));
}

/** @type {(type: string, given: string[]) => import('./tasks.js').Work} The address may have the values of its keys. */
export function settingWork(type, given) {
  const { keys, date } = SETTINGS[type];
  const present = (/** @type {string} */ name) =>
    given[keys.indexOf(name)] || (name === 'province' && me.office.length === 2 ? me.office : undefined);
  const naming = (catalogue.get(type)?.fields || [])
    .filter(({ path }) => [...keys, date].includes(path[0]))
    .map(field =>
      fieldFor(field, {
        value: present(field.path[0]),
        mayBeEmpty: false,
        ...(field.path[0] === date && { label: t('setting.date') }),
      }),
    );
  const groups = groupsOf(type).map(({ title, entries }) => ({ title, rows: entries.map(rowOf) }));
  const rows = groups.flatMap(group => group.rows);
  /** @type {() => Record<string, string>} */
  const named = () => Object.fromEntries(naming.map(field => [field.name, valueSoFar(field)]));
  /** @param {typeof rows[0]} row */
  const isTouched = ({ control }) => control.value.trim() !== begunOf(control);
  const markTouched = () => rows.forEach(row => row.field.element.classList.toggle('touched', isTouched(row)));
  let asked = '';

  /** Reads the version anew, and puts it into the fields that the user has not touched. */
  async function begin() {
    const names = named();
    const question = (asked = JSON.stringify(names));
    const version = inForce(await versionsOf(type, names), (date && Date.parse(names[date])) || now());
    for (const row of question === asked ? rows : []) {
      const text = row.entry.text(version);
      if (!isTouched(row) || row.control.value === text) beginWith(row.control, text);
    }
    markTouched();
    return version;
  }

  return {
    intro: t('setting.intro'),
    fieldOf: { EFFECTIVE_IN_PAST: date || '', PERIOD_EMPTY: 'until' },
    refused(forecast, values) {
      if (!date || reasonOf(forecast) !== 'EFFECTIVE_IN_PAST' || day(values[date]) !== day(now())) return undefined;
      // A day without a time means its beginning. The example leaves at least an hour for the approval.
      const example = moment(Math.ceil(now() / HOUR_MS + 1) * HOUR_MS);
      return new Mistake(date, t('setting.today', { example }));
    },
    failed({ error: { field, limits } }) {
      const entry = limits && rows.find(row => row.entry.name === field)?.entry;
      if (!entry) return undefined;
      const [least, most] = limits.map(entry.inUnits);
      return new Mistake(field, t('setting.limits', { label: entry.label, least: Math.ceil(Number(least)), most }));
    },
    fields: [
      ...naming,
      ...groups.flatMap(group => [h('h3', group.title || t('setting.values')), ...group.rows.map(row => row.field)]),
      noteField(),
    ],
    changed() {
      markTouched();
      const names = named();
      const isWhole = keys.every(key => names[key]?.length >= ({ area: 6, year: 4 }[key] || 2));
      // The check of the form reads it again, and names a failure.
      if (isWhole && JSON.stringify(names) !== asked) begin().catch(mistakeOf);
    },
    async transactions() {
      const before = await begin();
      /** @type {Version} */
      const after = { ...JSON.parse(JSON.stringify(before)), ...named() };
      rows.filter(isTouched).forEach(({ entry, control }) => entry.set(after, control.value.trim(), begunOf(control)));
      if (rows.every(({ entry }) => entry.show(before) === entry.show(after)))
        throw new Mistake('', t('setting.unchanged'));
      checkCalendar(after);
      return [{ [type]: after }];
    },
  };
}
