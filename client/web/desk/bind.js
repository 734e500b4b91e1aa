// Binds a relative, also one who is new to the ledger.
import { area, areas } from '../areas.js';
import { h } from '../dom.js';
import { placeOf } from '../provinces.js';
import { plain } from '../typed.js';
import { inverse, t } from '../words.js';
import { me } from './api.js';
import { cardField } from './card.js';
import { choiceField, Mistake, selectField, textField } from './fields.js';
import { reasonOf } from './refusals.js';
import { isInsured } from './tasks.js';

/** @typedef {import('./fields.js').Field} Field */
/** @typedef {import('./form.js').Values} Values */

const KINSHIPS = ['PARENT', 'SPOUSE', 'CHILD', 'SIBLING', 'PATERNAL_GRANDPARENT', 'MATERNAL_GRANDPARENT', 'SONS_CHILD', 'DAUGHTERS_CHILD'];

/** @param {string} name Without what people add or leave out: 河南省郑州市 is 河南郑州. */
const bare = name => plain(name).toLowerCase().replace(/[ ,]|省|市|地区/g, '');

/** @param {string} text The codes of the areas that it can mean, by their digits or their names in either language. */
function areasNamed(text) {
  const digits = /(?:^|\D)(\d{6})$/.exec(plain(text));
  if (digits) return [digits[1]];
  return [...areas].filter(([code, { zh, en }]) => {
    const province = placeOf(code);
    return [zh, en, province?.zh + zh, en + province?.en].map(bare).includes(bare(text));
  }).map(([code]) => code);
}

/** @type {(name: string, code?: string) => Field} The ledger knows which areas exist. The built-in names only help with typing. */
function areaField(name, code) {
  const field = textField({ name, label: t('bind.area'), hint: t('bind.area.hint'), value: code && area(code),
    attributes: { class: 'short', list: name }, parse(text) {
      const found = areasNamed(text);
      if (found.length !== 1) throw new Mistake(name, t('bind.area.unknown'));
      return found[0];
    } });
  field.element.append(h('datalist', { id: name }, [...areas.keys()].map(one => h('option', { value: area(one) }, one))));
  return field;
}

/**
 * The insurance of a party whom the ledger does not know. It is out of view until the ledger has said so.
 * @param {'self'|'relative'} party
 * @param {boolean} [isNew] True if it has said so already.
 */
function enrolment(party, isNew) {
  const insurance = choiceField({ name: `${party}-insurance`, label: t('person.insurance'),
    options: ['RESIDENT', 'EMPLOYEE'].map(kind => ({ value: `INSURANCE_${kind}`, label: t(`insurance.${kind}`) })) });
  const place = areaField(`${party}-area`, party === 'self' && me.office.length === 6 ? me.office : undefined);
  const element = h('fieldset.group', { hidden: !isNew }, h('legend', t(`bind.${party}.insured`)), insurance.element, place.element);
  return { name: party, element, read: () => ({ insurance: insurance.read(), area: place.read() }), arrange() {
    if (element.querySelector('input:checked')) element.hidden = false;
  } };
}

/** @type {(id: string, values: Values) => Api.Sent<Api.Transaction>} */
function binding(id, { direction, card, kinship, self, relative }) {
  if (card === id) throw new Mistake('card', t('refusal.SAME_PERSON'));
  const gives = direction === 'gives', seenByDonor = gives ? kinship : /** @type {Values} */ (inverse)[kinship] || kinship;
  const parties = { donor: gives ? id : card, beneficiary: gives ? card : id, kinship: /** @type {Api.Kinship} */ (`KINSHIP_${seenByDonor}`) };
  if (!self && !relative) return { propose_relation: parties };
  return { enrol_and_propose: { ...parties, donor_enrolment: gives ? self : relative, beneficiary_enrolment: gives ? relative : self } };
}

/** @type {import('./tasks.js').Task['work']} */
function work({ id, person }) {
  const directions = person?.insurance === 'INSURANCE_RESIDENT' ? ['gets'] : ['gives', 'gets'];
  const direction = choiceField({ name: 'direction', label: t('bind.direction'), value: 'gives',
    options: directions.map(value => ({ value, label: t(`bind.${value}`) })) });
  const card = cardField({ name: 'card', label: t('bind.card') });
  const kinship = selectField({ name: 'kinship', label: t('bind.kinship'),
    options: KINSHIPS.map(value => ({ value, label: t(`kin.${value}`) })) });
  // Without that area, the ledger would not even tell the office who is unknown, because it acts for neither party.
  const self = enrolment('self', !person), relative = enrolment('relative');
  // What was said about one relative's insurance is not true of the next one. After a reload, only the number is missing.
  let isReplaced = false;
  card.element.addEventListener('focusin', () => { isReplaced = !!card.element.querySelector('input')?.value; });
  card.element.addEventListener('input', () => {
    if (!isReplaced) return;
    for (const input of relative.element.querySelectorAll('input')) Object.assign(input, input.type === 'radio' ? { checked: false } : { value: '' });
    relative.element.hidden = true;
  });

  /** @type {(forecast: Api.Result, values: Values) => Mistake|undefined} */
  function refused(forecast, values) {
    const reason = reasonOf(forecast);
    if (reason === 'NOT_PERMITTED' && !person) return new Mistake('self-area', t('bind.self.elsewhere'));
    if (reason !== 'PERSON_UNKNOWN' || !forecast.hint?.unknown_party || values.relative) return undefined;
    relative.element.hidden = false;
    return new Mistake('relative-insurance', t('bind.relative.unknown'));
  }
  return { intro: person ? undefined : t('bind.self.unknown'), fields: [direction, card, kinship, self, relative],
    transactions: values => [binding(id, values)], refused,
    fieldOf: { DONOR_NOT_ELIGIBLE: 'direction', KINSHIP_OUT_OF_SCOPE: 'kinship', KINSHIP_CONTRADICTS: 'kinship',
      RELATION_EXISTS: 'card', SAME_PERSON: 'card', PERSON_DECEASED: 'card', AREA_UNKNOWN: 'relative-area', AREA_MERGED: 'relative-area' } };
}

/** @type {import('./tasks.js').Task} */
export const bindTask = { applies: subject => subject.person ? isInsured(subject) : me.office !== 'national', work };
