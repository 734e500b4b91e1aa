// The names of offices and of clerks.
import { area } from '../areas.js';
import { h, put } from '../dom.js';
import { placeOf } from '../provinces.js';
import { get } from '../server.js';
import { nameOf, t } from '../words.js';

/** @param {string} office An area, a province or `national`. */
export function officeName(office) {
  if (office === 'national') return t('desk.nation');
  return office.length === 2 ? t('desk.province', { name: nameOf(placeOf(office)) }) : area(office);
}

/** @param {import('./api.js').Clerk} clerk */
export const clerkName = ({ login, name }) => name ? t('desk.clerk', { name, login }) : login;

/** @param {string} name A name of the ledger, such as `staff/320500/li.na`. */
export function staffName(name) {
  const [kind, office, login] = name.split('/');
  return kind === 'staff' ? `${officeName(office)} ${login}` : name;
}

/** @param {string} id A line that names the clerk and the approver of a decision, as soon as the ledger has said who they are. */
export function senderOf(id) {
  const line = h('p.muted');
  get(`/v1/decisions/${id}`).then(({ decision: { sender: { name, staff, approver } } }) => {
    const clerk = staff || name.startsWith('staff/') && staffName(name);
    const words = [clerk ? `${t('slip.maker')} ${clerk}` : t('desk.automatic'), approver && `${t('slip.checker')} ${approver}`];
    put(line, words.filter(Boolean).join(t('comma')));
  }, () => {});
  return line;
}
