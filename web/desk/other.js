// 其他业务: all work that belongs neither to a person's page nor to the month's end.
import { h } from '../dom.js';
import { answer, section } from '../parts.js';
import { t } from '../words.js';
import { catalogue, worksAs } from './api.js';
import { generalWork } from './general.js';
import { labelOf } from './general-words.js';
import { mayTake, measures } from './measures.js';
import { go } from './orders.js';
import { focusForm, workForm } from './work.js';

/** @type {import('../frame.js').Page} The address has a verb, and what it is about. */
export async function otherPage([name, subject]) {
  const special = Object.keys(measures).filter(mayTake)
    .map(verb => ({ name: verb, title: t(`verb.${verb}`), work: () => measures[verb](subject) }));
  const general = [...catalogue.values()].filter(verb => verb.is_offered && worksAs('counter', 'finance'))
    .map(verb => ({ name: verb.name, title: labelOf(verb), work: () => generalWork(verb) }));
  const chosen = [...special, ...general].find(task => task.name === name);
  if (chosen) {
    const panel = workForm({ key: name, title: chosen.title, close: () => go('#/other'), ...await chosen.work() });
    focusForm(panel);
    return h('div.counter', answer(t('page.other')), h('div', panel));
  }
  /** @type {(title: string, tasks: typeof special) => Element|false} */
  const group = (title, tasks) => tasks.length > 0 && section(title, h('p.buttons',
    tasks.sort((a, b) => a.title.localeCompare(b.title, 'zh')).map(task => h('a.button', { href: `#/other/${task.name}` }, task.title))));
  return h('div.listing', answer(t('page.other'), t('general.more')), group(t('measure.title'), special), group(t('general.title'), general));
}
