// Pays a yearly premium. The form offers what the person's area has a tariff for.
import { get, now } from '../server.js';
import { day, money, t } from '../words.js';
import { amountField, choiceField, Mistake } from './fields.js';
import { isInsured } from './tasks.js';

/** @typedef {{premium: Api.Premium, year: number, exactly: string}} Offer */

/** @param {Api.Person} person Returns the premiums of this year and the next that have a tariff. */
async function offersFor({ area, insurance }) {
  const present = Number(day(now()).slice(0, 4));
  const premiums = insurance === 'INSURANCE_RESIDENT' ? ['PREMIUM_RESIDENT', 'PREMIUM_CARE'] : ['PREMIUM_CARE'];
  const found = await Promise.all(premiums.flatMap(premium => [present + 1, present].map(async year => {
    const { current } = await get(`/v1/areas/${area}/tariffs/${premium}/${year}`);
    return current?.exactly ? [/** @type {Offer} */ ({ premium, year, exactly: current.exactly })] : [];
  })));
  return found.flat();
}

/** @param {Offer} offer */
export const premiumName = ({ premium, year }) => t(`premium.${premium.replace('PREMIUM_', '')}`, { year });

/** @type {import('./tasks.js').Task['work']} */
async function work({ id, person }) {
  const offers = await offersFor(/** @type {Api.Person} */ (person));
  if (!offers.length) throw new Mistake('', t('premium.none'));
  const choice = choiceField({ name: 'offer', label: t('premium.which'), options: offers.map((offer, at) => ({ value: String(at),
    label: premiumName(offer), hint: t('premium.tariff', { amount: money(offer.exactly) }) })) });
  const amount = amountField({ name: 'amount', label: t('premium.amount'), isOptional: true });
  return {
    fields: [choice, amount],
    transactions(values) {
      const { premium, year, exactly } = offers[values.offer];
      return [{ pay_premium: { beneficiary: id, premium, year, amount: values.amount || exactly } }];
    },
    fieldOf: { PREMIUM_PAID: 'offer', PREMIUM_NOT_OFFERED: 'offer', PREMIUM_NOT_ELIGIBLE: 'offer', PREMIUM_YEAR_NOT_OPEN: 'offer',
      TARIFF_MISSING: 'offer', PREMIUM_DIFFERS: 'amount', AMOUNT_OVERFLOW: 'amount' },
  };
}

/** @type {import('./tasks.js').Task} */
export const premiumTask = { applies: isInsured, work };
