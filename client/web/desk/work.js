// A form for one piece of work. It is checked, says in words what will happen, and is then confirmed.
import { h } from '../dom.js';
import { t } from '../words.js';
import { draft } from './api.js';
import { explain, preview } from './explain.js';
import { Mistake } from './fields.js';
import { plainForm } from './form.js';
import { forget } from './kept.js';
import { order } from './orders.js';
import { reasonOf, refusalWords } from './refusals.js';
import { isDone } from './steps.js';

/** @typedef {import('./form.js').Values} Values */
/**
 * @typedef {Object} Work
 * @property {string} key Names the form on its page.
 * @property {string} title
 * @property {string} [intro]
 * @property {import('./form.js').Form['fields']} fields
 * @property {(values: Values) => Api.Sent<Api.Transaction>[] | Promise<Api.Sent<Api.Transaction>[]>} transactions The value `note` becomes the item's note.
 * @property {(values: Values) => Record<string, string>} [references] The bank's, by the payees' provinces.
 * @property {Record<string, string>} [fieldOf] The field that a refusal concerns, by its reason.
 * @property {(forecast: Api.Result, values: Values, transaction?: Api.Transaction) => Mistake|undefined} [refused] For refusals that need more than that.
 * @property {(problem: import('../server.js').Problem) => Mistake|undefined} [failed] For errors of the desk that the form can say better.
 * @property {import('./form.js').Form['changed']} [changed]
 * @property {() => void} [close] Gives the form a button to cancel it. Escape does the same.
 */

/** @type {(work: Work, values: Values) => Promise<import('./api.js').Item>} Fails if the ledger would refuse. */
async function check(work, values) {
  const item = await draft({ transactions: await work.transactions(values), note: values.note, references: work.references?.(values) })
    .catch(problem => Promise.reject(work.failed?.(problem) || problem));
  if (item.may.includes('send')) return item;
  const forecast = item.steps.map(step => step.forecast).find(one => one && !isDone(one)) || /** @type {Api.Result} */ ({});
  throw work.refused?.(forecast, values, item.steps.find(step => step.forecast === forecast)?.transaction) || new Mistake(work.fieldOf?.[reasonOf(forecast)] || '', refusalWords(forecast));
}

/**
 * Returns the form in a panel. A form without fields is checked as soon as it is on the page.
 * @param {Work} work
 * @returns {HTMLElement}
 */
export function workForm(work) {
  const close = () => {
    forget(work.key);
    work.close?.();
  };
  const cancel = () => work.close && h('button', { type: 'button', onclick: close }, t('form.cancel'));
  const first = h('p.buttons', h('button.primary', t('form.check')), cancel()), second = h('div');
  const discard = () => {
    first.hidden = false;
    second.replaceChildren();
  };
  const form = plainForm({ key: work.key, fields: work.fields, end: [first, second], changed(element) {
    discard();
    work.changed?.(element);
  }, async submit(values, isCurrent) {
    discard();
    const item = await check(work, values), words = preview(item, await explain(item));
    if (!isCurrent()) return;
    const confirm = h('button.primary', { type: 'button', onclick() {
      // Back must not offer the same work again.
      forget(work.key);
      order(item, 'send');
    } }, t(item.needs_approval ? 'form.submit' : 'form.confirm'));
    first.hidden = true;
    second.replaceChildren(words, h('p.buttons', confirm, cancel()));
    // Not the button: a second press of Enter must not confirm what nobody has read.
    words.focus({ preventScroll: true });
    second.scrollIntoView({ block: 'nearest' });
  } });
  if (!work.fields.some(Boolean)) setTimeout(() => form.isConnected && form.requestSubmit());
  const onkeydown = (/** @type {KeyboardEvent} */ event) => event.key === 'Escape' && !event.isComposing && work.close && close();
  return h('section.panel', { onkeydown, 'aria-label': work.title }, h('h2', work.title), work.intro && h('p.intro', work.intro), form);
}

/** @param {Element} panel Puts the focus on the first field of a form that is not filled in yet. */
export function focusForm(panel) {
  const shown = /** @type {HTMLInputElement[]} */ ([...panel.querySelectorAll('input, select, button')])
    .filter(control => !control.closest('[hidden]'));
  const isOpen = (/** @type {HTMLInputElement} */ control) => control.type === 'radio'
    ? !control.closest('fieldset')?.querySelector(':checked') : !control.value && control.getAttribute('aria-required') !== 'false';
  const first = shown.find(isOpen);
  first?.setAttribute('data-focus', ''); // For the frame, if the form is not on the page yet.
  first?.focus();
}
