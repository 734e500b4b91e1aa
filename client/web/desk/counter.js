// 窗口: from the card to the person's page.
import { h } from '../dom.js';
import { answer } from '../parts.js';
import { t } from '../words.js';
import { me } from './api.js';
import { cardField } from './card.js';
import { plainForm } from './form.js';
import { go } from './orders.js';

/** A number that was typed into the search, on its way to the card's field. */
let sought = '';

/** @param {string} number */
export function findCard(number) {
  sought = number;
  go('#/counter');
}

export function counterPage() {
  const card = cardField({ name: 'card', label: t('card.number'), value: sought });
  const form = plainForm({ key: 'counter', fields: [card], end: h('p.buttons', h('button.primary', t('counter.find'))),
    submit: values => go(`#/person/${values.card}`) });
  form.querySelector('input')?.setAttribute('data-focus', '');
  if (sought) setTimeout(() => form.requestSubmit());
  sought = '';
  return h('div.counter', answer(t('counter.title'), t(me.has_person_key ? 'counter.more' : 'card.keyless')),
    h('section', form, me.has_person_key && h('p.muted.private', t('counter.private'))));
}
