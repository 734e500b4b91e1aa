// 其他业务: all work that belongs neither to a person's page nor to the month's end.
import { h } from '../dom.js';
import { answer, section } from '../parts.js';
import { t } from '../words.js';
import { catalogue, worksAs } from './api.js';
import { approvedForm } from './approval.js';
import { generalWork } from './general.js';
import { labelOf } from './general-words.js';
import { mayTake, measures } from './measures.js';
import { go } from './orders.js';
import { SETTINGS } from './setting-entries.js';
import { settingWork } from './setting-form.js';
import { focusForm } from './work.js';

/** A transaction type belongs to the first group that fits. The page of the settings leads to those of none. */
const GROUPS = {
  danger: /activate_rules|time_back|merge_area|account_keeping|^reverse|terminate/,
  abuse: /suspen|recover/,
  registers: /register_|institution/,
  funds: /prepayment/,
  transfers: /transfer|move_within/,
  relations: /quota|relation|application|direct|priority/,
  accounts: /credit|debit|payout/,
  persons: /person|coverage|status|retired/,
};

/** @param {string} type */
const groupOf = type => Object.entries(GROUPS).find(([, pattern]) => pattern.test(type))?.[0] || (type in SETTINGS ? '' : 'registers');

/** @type {import('../frame.js').Page} The address has a transaction type, and what it is about. */
export async function otherPage([name, ...subject]) {
  const special = Object.keys(measures).filter(mayTake)
    .map(type => ({ name: type, title: t(`type.${type}`), work: () => measures[type](subject[0]) }));
  const general = [...catalogue.values()].filter(type => type.is_offered && worksAs('counter', 'finance'))
    .map(type => ({ name: type.name, title: labelOf(type), work: () => type.name in SETTINGS ? settingWork(type.name, subject) : generalWork(type) }));
  const chosen = [...special, ...general].find(task => task.name === name);
  if (chosen) {
    const page = name in SETTINGS ? 'settings' : 'other';
    const panel = approvedForm({ key: name, title: chosen.title, close: () => go(`#/${page}`), ...await chosen.work() });
    focusForm(panel);
    return h(name in SETTINGS ? 'div.listing.editing' : 'div.counter', answer(t(`page.${page}`)), h('div', panel));
  }
  const [danger, ...usual] = Object.keys(GROUPS).map(group => {
    const tasks = [...special, ...general].filter(task => groupOf(task.name) === group);
    return tasks.length > 0 && section(t(`general.group.${group}`), group === 'danger' && h('p.intro', t('general.danger')),
      h('p.buttons', tasks.map(task => h('a.button', { href: `#/other/${task.name}` }, task.title))));
  });
  return h('div.listing', answer(t('page.other'), t('general.more')), h('div.cards', usual), danger && h('div.danger', danger));
}
