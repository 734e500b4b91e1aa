// The tasks on a person's relations, and the wallet that they need.
import { now } from '../server.js';
import { fen, money, t } from '../words.js';
import { amountField, choiceField, fileField, noteField } from './fields.js';
import { isInsured, weServe, relationField } from './tasks.js';

/** @typedef {import('./tasks.js').Task} Task */

/** @param {Api.Relation} relation */
const isActive = relation => relation.state === 'RELATION_STATE_ACTIVE';
/** @param {Api.Relation} relation */
const isProposed = relation => relation.state === 'RELATION_STATE_PROPOSED';
/** @type {NonNullable<Task['fits']>} */
const givesQuota = (relation, { id }) => isActive(relation) && relation.donor === id && !relation.direct;

/** @type {(reasons: string[], field: string) => Record<string, string>} */
const beside = (reasons, field) => Object.fromEntries(reasons.map(reason => [reason, field]));
const OF_AMOUNT = beside(['AMOUNT_OVERFLOW', 'BALANCE_EXCEEDED', 'BELOW_FLOOR', 'RAISE_TOO_LARGE', 'QUOTA_EXCEEDED',
  'CORRECTION_TOO_LARGE'], 'amount');
const OF_RELATION = beside(['RELATION_NOT_ACTIVE', 'RELATION_NOT_PENDING', 'AREA_CLOSED', 'QUOTA_EXPIRED'], 'relation');

/** @type {(type: string) => Task['work']} The form of a transaction type that has only a relation. */
const onRelation = type => (subject, chosen) => ({
  fields: [relationField(subject, chosen)], transactions: ({ relation }) => [{ [type]: { relation } }], fieldOf: OF_RELATION,
});

/** @type {Task['work']} */
function quota(subject, chosen) {
  const { outside, available } = subject.person?.account || {};
  const hint = outside ? t('field.quota.outside') : available && t('field.quota.inside', { amount: money(available) });
  /** @param {string} id An expired quota takes more money only if its expiry is removed. */
  const expiry = id => {
    const until = subject.relations.find(one => one.relation === id)?.expires_at;
    return until && Date.parse(until) <= now() ? { never: {} } : {};
  };
  return {
    fields: [relationField(subject, chosen), amountField({ name: 'amount', label: t('field.quota'), hint })],
    transactions: ({ relation, amount }) => [{ set_quota: { relation, amount, ...expiry(relation) } }],
    fieldOf: { ...OF_AMOUNT, ...OF_RELATION },
  };
}

/** @type {Task['work']} */
const recall = (subject, chosen) => ({
  intro: t('task.recall.intro'),
  fields: [relationField(subject, chosen), amountField({ name: 'amount', label: t('field.recall') }), fileField(), noteField()],
  transactions: ({ relation, amount, file }) => [{ recall_import: { relation, amount, file } }],
  fieldOf: { ...OF_AMOUNT, ...OF_RELATION },
});

/** @type {Task['work']} */
const offer = ({ relations }) => ({
  fields: [choiceField({ name: 'offer', label: t('field.offer'),
    options: relations.flatMap(({ offers }) => offers).map(value => ({ value, label: value })) })],
  transactions: values => [{ accept_offer: { offer: values.offer } }],
});

/** @type {Record<string, Task>} */
export const relationTasks = {
  accept: { applies: isInsured, fits: (one, { id }) => isProposed(one) && one.proposed_by !== id, work: onRelation('accept_relation') },
  decline: { applies: isInsured, fits: isProposed, work: onRelation('decline_relation') },
  offer: { applies: isInsured, fits: (one, { id }) => one.beneficiary === id && one.offers.length > 0, work: offer },
  quota: { applies: isInsured, fits: givesQuota, work: quota },
  release: { applies: isInsured, fits: isActive, work: onRelation('release_relation') },
  wallet: {
    applies: subject => isInsured(subject) && !subject.person?.wallet_active,
    work: ({ id }) => ({ fields: [], transactions: () => [{ activate_wallet: { person: id } }] }),
  },
  close: {
    applies: subject => isInsured(subject) && !!subject.person?.wallet_active, isRare: true,
    work: ({ id }) => ({ fields: [], transactions: () => [{ deactivate_wallet: { person: id } }] }),
  },
  recall: {
    applies: ({ person }) => weServe(person?.account), isRare: true, work: recall,
    fits: (one, subject) => givesQuota(one, subject) && fen(one.unused) > 0,
  },
};
