// The words for an item that replaces a setting: the old and the new value of all that changes, and the date.
import { area } from '../areas.js';
import { h } from '../dom.js';
import { placeOf } from '../provinces.js';
import { nameOf, t } from '../words.js';
import { generalType } from './general-words.js';
import { entriesOf, moment, ranges, startOf, unlessEnded } from './setting-entries.js';
import { fieldsOf, typeOf } from './steps.js';

/** @typedef {import('./api.js').Version} Version */
/** @typedef {import('./api.js').Item} Item */

/** @param {Version} version To whom and to what it applies. */
export const scopeOf = ({ province, area: code, year, premium }) =>
  [
    code ? area(code) : province ? nameOf(placeOf(province)) : t('setting.everywhere'),
    year && t('setting.year', { year }),
    premium && t(`setting.${premium}`),
  ]
    .filter(Boolean)
    .join(' · ');

/** @param {Item} item */
function changesOf({ steps, replacement }) {
  const after = replacement?.after || {};
  const before = unlessEnded(replacement?.before || {}, startOf(after));
  return entriesOf(typeOf(steps[0]))
    .filter(entry => entry.show(before) !== entry.show(after))
    .flatMap(entry => {
      const { label, show, days } = entry;
      if (!days) return [{ entry, label, old: show(before), fresh: show(after) }];
      /** @type {(one: Version, other: Version) => string} */
      const onlyIn = (one, other) => ranges(days(one).filter(date => !days(other).includes(date)));
      return [
        { entry, label: onlyIn(after, before), old: t('setting.ordinary'), fresh: label },
        { entry, label: onlyIn(before, after), old: label, fresh: t('setting.ordinary') },
      ].filter(change => change.label);
    });
}

/** @param {Version} version */
const dateOf = version =>
  startOf(version) ? t('setting.from', { time: moment(startOf(version)) }) : t('setting.approved');

/** @type {import('./explain.js').TypeWords} */
export const settingType = {
  title: generalType.title,
  subject(item) {
    const after = item.replacement?.after || {};
    return [
      scopeOf(after),
      dateOf(after),
      ...changesOf(item).map(({ label, old, fresh }) => `${label} ${old} → ${fresh}`),
    ].join(t('comma'));
  },
  explain(item) {
    const { before = {}, after = {}, later = [] } = item.replacement || {};
    const changes = changesOf(item);
    const warnings = changes.map(({ entry, label, fresh }) => {
      const next = later.find(
        (version, at) => startOf(version) !== startOf(later[at + 1] || {}) && entry.show(version) !== fresh,
      );
      return (
        !!next &&
        h('span.warning', t('setting.undone', { time: moment(startOf(next)), label, value: entry.show(next) }))
      );
    });
    const carried = item.steps.slice(1).map(step => moment(fieldsOf(step).effective));
    const heads = ['setting.entry', 'setting.old', 'setting.new'];
    return {
      will: [
        t(changes.length ? 'setting.will' : 'setting.unchanged'),
        startOf(after) > 0 && startOf(after) === startOf(before) && t('setting.same'),
        carried.length > 0 && t('setting.carried', { times: carried.join(t('list.comma')) }),
        ...warnings,
      ],
      facts: [
        [t('setting.scope'), scopeOf(after)],
        [t('setting.date'), h('b', dateOf(after))],
      ],
      details:
        changes.length > 0 &&
        h(
          'table.changes',
          h(
            'thead',
            h(
              'tr',
              heads.map(key => h('th', t(key))),
            ),
          ),
          h(
            'tbody',
            changes.map(({ label, old, fresh }) => h('tr', h('td', label), h('td', old), h('td', h('b', fresh)))),
          ),
        ),
      back: { href: `#/settings/${after.area || after.province || ''}`, label: t('page.settings') },
    };
  },
};
