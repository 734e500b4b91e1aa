// 参数: the current and the scheduled settings that apply to an office.
import { area, areas } from '../areas.js';
import { h } from '../dom.js';
import { answer } from '../parts.js';
import { places } from '../provinces.js';
import { find, now } from '../server.js';
import { day, nameOf, t } from '../words.js';
import { catalogue, me, versionsOf, worksAs } from './api.js';
import { selectField } from './fields.js';
import { plainForm } from './form.js';
import { go } from './orders.js';
import { otherPage } from './other.js';
import { groupsOf, inForce, moment, SETTINGS, startOf } from './setting-entries.js';
import { scopeOf } from './setting-words.js';
import { tariffNotice } from './tariffs.js';

/** @typedef {import('./api.js').Version} Version */

/** @type {(entry: import('./setting-entries.js').Entry, versions: Version[]) => Element} Its value, and each scheduled change. */
function rowOf({ label, show }, versions) {
  const times = [now(), ...new Set(versions.map(startOf).filter(time => time > now()))];
  const values = times.map(time => show(inForce(versions, time)));
  const scheduled = times.map(
    (time, at) =>
      at > 0 &&
      values[at] !== values[at - 1] &&
      h('p.scheduled', t('setting.scheduled', { time: moment(time), value: values[at] })),
  );
  return h('tr', h('th', { scope: 'row' }, label), h('td', values[0], scheduled));
}

/** @type {(type: string, keys: Version, title?: string) => Promise<Element[]>} */
async function cardsOf(type, keys, title = t(`setting.${type}`)) {
  const versions = await versionsOf(type, keys);
  const address = SETTINGS[type].keys.map(key => `/${keys[/** @type {keyof Version} */ (key)]}`).join('');
  const mayEdit = catalogue.get(type)?.is_offered && worksAs('counter', 'finance');
  return groupsOf(type).map(group =>
    h(
      'div.setting',
      h(
        'header',
        h('h3', group.title || title),
        mayEdit &&
          h(
            'a.link',
            { href: `#/settings/${type}${address}`, 'aria-label': `${t('setting.edit')} ${group.title || title}` },
            t('setting.edit'),
          ),
      ),
      h(
        'table',
        h(
          'tbody',
          group.entries.map(entry => rowOf(entry, versions)),
        ),
      ),
    ),
  );
}

/** @type {(title: string, cards: Promise<Element[]>[]) => Promise<Element>} */
const part = async (title, cards) => h('section', h('h2', title), h('div.cards', await Promise.all(cards)));

/** @type {(code: string, years: number[]) => Promise<Element>} */
async function areaPart(code, years) {
  const found = (await find(`/v1/areas/${code}`))?.area;
  if (!found) return h('section', h('h2', area(code)), h('p', t('setting.unregistered')));
  const premiums = /** @type {const} */ (['PREMIUM_RESIDENT', 'PREMIUM_CARE']);
  const tariffs = premiums.flatMap(premium =>
    years.map(year =>
      cardsOf('set_tariff', { area: code, premium, year }, `${t('setting.year', { year })} ${t(`setting.${premium}`)}`),
    ),
  );
  const shown = await part(area(code), [
    cardsOf('set_area_terms', { area: code }),
    cardsOf('set_area_open', { area: code }),
    ...tariffs,
  ]);
  if (found.pool)
    shown.firstElementChild?.after(
      h(
        'p.pending',
        h(
          'a',
          { href: `#/settings/${found.pool}` },
          t('setting.merged', { month: found.merged_from, pool: found.pool }),
        ),
      ),
    );
  return shown;
}

/** @param {string} code Lets the national office choose a province, and both an area. */
function choice(code) {
  const provinces = places
    .filter(place => ['national', place.code].includes(me.office))
    .map(place => ({ value: place.code, label: nameOf(place) }));
  const own = [...new Set([...areas.keys(), code])]
    .filter(one => code && one.length === 6 && one.startsWith(code.slice(0, 2)))
    .map(value => ({ value, label: area(value) }));
  return (
    provinces.length > 0 &&
    h(
      'div.place',
      plainForm({
        key: 'place',
        fields: [
          selectField({ name: 'place', label: t('setting.place'), value: code, options: [...own, ...provinces] }),
        ],
        end: h('p.buttons', h('button', t('go.look'))),
        submit: ({ place }) => go(`#/settings/${place}`),
      }),
    )
  );
}

/** @type {import('../frame.js').Page} The address may have a province or an area, or else names a setting's form. */
export async function settingsPage(address, frame) {
  const [given = ''] = address;
  if (Object.keys(SETTINGS).includes(given)) return otherPage(address, frame);
  const code = /^\d\d(\d{4})?$/.test(given) ? given : me.office.replace('national', '');
  const province = code.slice(0, 2);
  const years = [0, 1].map(ahead => Number(day(now()).slice(0, 4)) + ahead);
  const parts = await Promise.all([
    code.length === 6 && areaPart(code, years),
    !!province &&
      part(scopeOf({ province }), [
        cardsOf('set_province_terms', { province }),
        cardsOf('set_account_keeping', { province }),
      ]),
    part(t('setting.set_policy'), [cardsOf('set_policy', {})]),
    part(
      t('setting.set_calendar'),
      years.map(year => cardsOf('set_calendar', { year }, t('setting.year', { year }))),
    ),
  ]);
  const notice = await tariffNotice(code);
  return h('div.listing.settings', answer(t('setting.title'), t('setting.more')), notice, choice(code), parts);
}
