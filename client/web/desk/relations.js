// The tasks on a person's relations, and the wallet that they need.
import { isActive, isProposed } from '../relatives.js';
import { now } from '../server.js';
import { day, fen, money, t } from '../words.js';
import { amountField, choiceField, fileField, Mistake, noteField } from './fields.js';
import { reasonOf } from './refusals.js';
import { isInsured, weServe, relationField } from './tasks.js';

/** @typedef {import('./tasks.js').Task} Task */

/** @type {NonNullable<Task['fits']>} */
const givesQuota = relative => isActive(relative) && !relative.isDonor && !relative.relation.direct;

/** @type {(reasons: string[], field: string) => Record<string, string>} */
const beside = (reasons, field) => Object.fromEntries(reasons.map(reason => [reason, field]));
const OF_AMOUNT = beside(['AMOUNT_OVERFLOW', 'BALANCE_EXCEEDED', 'BELOW_FLOOR', 'RAISE_TOO_LARGE', 'QUOTA_EXCEEDED',
  'CORRECTION_TOO_LARGE', 'MONEY_RETAINED'], 'amount');
const OF_RELATION = beside(['RELATION_NOT_ACTIVE', 'RELATION_NOT_PENDING', 'AREA_CLOSED', 'QUOTA_EXPIRED'], 'relation');

/** @type {(type: string) => Task['work']} The form of a transaction type that has only a relation. */
const onRelation = type => (subject, chosen) => ({
  fields: [relationField(subject, chosen)], transactions: ({ relation }) => [{ [type]: { relation } }], fieldOf: OF_RELATION,
});

/** @type {Task['work']} */
function quota(subject, chosen) {
  const { outside, available } = subject.person?.account || {};
  const hint = !outside && available ? t('field.quota.inside', { amount: money(available) }) : undefined;
  /** @param {string} id An expired quota takes more money only if its expiry is removed. */
  const expiry = id => {
    const until = subject.relatives.find(one => one.relation.relation === id)?.relation.expires_at;
    return until && Date.parse(until) <= now() ? { never: {} } : {};
  };
  return {
    intro: t('task.quota.intro'),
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
  refused(forecast, { relation }) {
    const parts = subject.person?.retained.filter(part => part.relation === relation) || [];
    if (reasonOf(forecast) !== 'MONEY_RETAINED' || !forecast.hint?.from || !parts.length) return undefined;
    const amounts = parts.map(part => money(part.amount)).join(t('list.comma'));
    return new Mistake('amount', t('field.recall.retained', { amounts, day: day(forecast.hint.from) }));
  },
});

/** @type {Task['work']} */
const offer = ({ relatives }) => ({
  fields: [choiceField({ name: 'offer', label: t('field.offer'),
    options: relatives.flatMap(({ relation }) => relation.offers).map(value => ({ value, label: value })) })],
  transactions: values => [{ accept_offer: { offer: values.offer } }],
});

/** @type {Record<string, Task>} */
export const relationTasks = {
  accept: { applies: isInsured, fits: (one, { id }) => isProposed(one) && one.relation.proposed_by !== id, work: onRelation('accept_relation') },
  decline: { applies: isInsured, fits: isProposed, work: onRelation('decline_relation') },
  offer: { applies: isInsured, fits: one => one.isDonor && one.relation.offers.length > 0, work: offer },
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
    fits: (one, subject) => givesQuota(one, subject) && fen(one.relation.unused) > 0,
  },
};
