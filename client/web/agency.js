// The names of the agencies that records name as callers.
import { city } from './areas.js';
import { placeOf } from './provinces.js';
import { nameOf, t } from './words.js';

/**
 * Names the agency of an area, of a province, or of the nation.
 * @param {{agency?: string, province?: string}} caller gongji.v1.Caller
 */
export function agencyName({ agency, province }) {
  if (agency) return t('agency.area', { name: city(agency) });
  return province ? t('agency.province', { name: nameOf(placeOf(province)) }) : t('agency.national');
}
