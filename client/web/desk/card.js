// The field for an identity document. Its number goes into the body of one request, and nowhere else.
import { h } from '../dom.js';
import { Problem } from '../server.js';
import { isPerson } from '../target.js';
import { plain } from '../typed.js';
import { t } from '../words.js';
import { identify, masks, me } from './api.js';
import { checkField, Mistake, selectField, textField } from './fields.js';
import { troubleWords } from './refusals.js';

/** The platform's codes of the documents that can be chosen by name. Any other code can be typed. */
const TYPES = ['01', '990201'];
/** What may be wrong with the number of a real person. */
const ODD = ['CHECK_DIGIT', 'BIRTH_DATE', 'FORM'];

/** @type {Map<string, number>} What the identity cards on this page have said, by the persons' ids. It is only in memory. */
const birthYears = new Map();

/** @param {string} person The masked number of a card that was shown for a person. Empty if there was none. */
export const maskOf = person => masks.get(person) || '';

/** @param {string} person The year of birth in the identity card's number by which a person was found. Zero if there was none. */
export const birthYearOf = person => birthYears.get(person) || 0;

/** @type {(page: Element, persons?: string[]) => Element} Puts the first card that is known into the headline. */
export function withOwner(page, persons = []) {
  const mask = persons.map(maskOf).find(Boolean);
  if (mask) page.querySelector('h1')?.append(' ', h('span.whose', mask));
  return page;
}

/** @type {(field: string, text: string) => string} */
function typeCode(field, text) {
  if (!/^\d{1,6}$/.test(plain(text))) throw new Mistake(field, t('card.code.wrong'));
  return plain(text);
}

/**
 * A document's number and type. Its value is the person's id, which may also be typed instead.
 * @param {import('./fields.js').Naming} naming
 * @returns {import('./fields.js').Field}
 */
export function cardField({ name, label, value, isOptional }) {
  const number = textField({ name, label: me.has_person_key ? label : t('person.id'), value, isOptional, attributes: { class: 'card' } });
  const type = selectField({ name: `${name}-type`, label: t('card.type'), value: TYPES[0],
    options: [...TYPES, 'other'].map(code => ({ value: code, label: t(`document.${code}`) })) });
  const code = textField({ name: `${name}-code`, label: t('card.code'), hint: t('card.code.hint'), attributes: { class: 'short' },
    parse: text => typeCode(`${name}-code`, text) });
  const odd = checkField({ name: `${name}-odd`, label: t('card.odd') });
  type.element.hidden = !me.has_person_key;
  const element = h('div.document', number.element, type.element, code.element, odd.element);
  const exception = /** @type {HTMLInputElement} */ (odd.element.querySelector('input'));

  // The exception is made for one number, and not for whatever is typed after it.
  number.element.addEventListener('input', () => {
    exception.checked = false;
  });
  function arrange() {
    code.element.hidden = type.read() !== 'other';
    odd.element.hidden = !exception.checked && !odd.element.contains(document.activeElement);
  }
  async function read() {
    const text = number.read();
    if (!text) return undefined;
    if (isPerson(plain(text))) return plain(text).toLowerCase();
    if (!me.has_person_key) throw new Mistake(name, t('card.keyless'));
    const card = { type: type.read() === 'other' ? code.read() : type.read(), number: text, allow_odd: odd.read() };
    try {
      const { person, mask } = await identify(card), digits = plain(text).replace(/\W/g, '');
      masks.set(person, mask);
      if (card.type === TYPES[0] && digits.length === 18) birthYears.set(person, Number(digits.slice(6, 10)));
      return person;
    } catch (problem) {
      if (!(problem instanceof Problem) || problem.error.field !== 'number') throw problem;
      // A number that begins with a letter is another document, and a long one was read twice.
      odd.element.hidden = !ODD.includes(problem.reason) || !/^\d.{0,24}$/.test(plain(text));
      throw new Mistake(name, troubleWords(problem));
    }
  }
  return { name, element, read, arrange };
}
