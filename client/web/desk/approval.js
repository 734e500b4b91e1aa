// The forms whose items need a second person. Whoever has none learns that in place of the form.
import { h } from '../dom.js';
import { t } from '../words.js';
import { me } from './api.js';
import { workForm } from './work.js';

/** Only the province approves these, also if a city prepares them. */
const PROVINCIAL_TYPES = ['suspend', 'lift_suspension'];

/** @param {string} type True if a colleague could approve an item of this transaction type. */
export const hasApprover = type => (PROVINCIAL_TYPES.includes(type) ? me.has_provincial_approver : me.has_approver);

/** @param {import('./work.js').Work} work Its key is its transaction type, if that is one of the province's. */
export const approvedForm = work =>
  hasApprover(work.key)
    ? workForm(work)
    : h('section.panel', { 'aria-label': work.title }, h('h2', work.title), h('p.pending', t('general.no_approver')));
