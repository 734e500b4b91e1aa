// Tells a province of the areas whose premiums of the coming year nobody can pay.
import { area } from '../areas.js';
import { h } from '../dom.js';
import { find, now } from '../server.js';
import { day, t } from '../words.js';

/** @param {string} province Its two digits. Any other office gets no notice. */
export async function tariffNotice(province) {
  if (!/^\d\d$/.test(province)) return null;
  const year = Number(day(now()).slice(0, 4)) + 1;
  const all = (await find(`/v1/provinces/${province}`))?.province.missing_tariffs ?? [];
  const missing = all.filter(one => one.year === year);
  if (missing.length === 0) return null;
  const links = missing.flatMap(one => [' ', h('a', { href: `#/settings/${one.area}` }, area(one.area))]);
  return h('p.pending', t('setting.tariff.missing', { year }), links);
}
