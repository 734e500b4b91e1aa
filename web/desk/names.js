// The names of offices and of clerks.
import { area } from '../areas.js';
import { placeOf } from '../provinces.js';
import { nameOf, t } from '../words.js';

/** @param {string} office An area, a province or `national`. */
export function officeName(office) {
  if (office === 'national') return t('desk.nation');
  return office.length === 2 ? t('desk.province', { name: nameOf(placeOf(office)) }) : area(office);
}

/** @param {import('./api.js').Clerk} clerk */
export const clerkName = ({ login, name }) => name ? t('desk.clerk', { name, login }) : login;
