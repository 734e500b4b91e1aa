// Tells a province of the areas whose premiums of this year or the next nobody can pay.
import { area } from '../areas.js';
import { h } from '../dom.js';
import { find } from '../server.js';
import { t } from '../words.js';

/** @param {string} province Its two digits. Any other office gets no notice. */
export async function tariffNotice(province) {
  if (!/^\d\d$/.test(province)) return null;
  const missing = (await find(`/v1/provinces/${province}`))?.province.missing_tariffs ?? [];
  const years = [...new Set(missing.map(({ year }) => year))].sort();
  const lines = years.map(year => {
    const areas = missing.filter(one => one.year === year).map(one => one.area);
    const links = areas.map(code => [' ', h('a', { href: `#/settings/${code}` }, area(code))]);
    return h('p', t('setting.tariff.missing', { year }), links);
  });
  return lines.length > 0 ? h('div.pending', lines) : null;
}
