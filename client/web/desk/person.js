// The console's page of a person, with the forms of the counter.
import { h } from '../dom.js';
import { answer, section } from '../parts.js';
import { personView, recordsOf } from '../person.js';
import { isPerson } from '../target.js';
import { t } from '../words.js';
import { itemsOf, me, worksAs } from './api.js';
import { bindTask } from './bind.js';
import { maskOf, withOwner } from './card.js';
import { counterPage } from './counter.js';
import { correctionTasks } from './corrections.js';
import { titleOf } from './explain.js';
import { Mistake } from './fields.js';
import { mistakeOf } from './form.js';
import { itemTable } from './lists.js';
import { measureLink } from './measures.js';
import { clerkName, officeName } from './names.js';
import { premiumTask } from './premium.js';
import { reasonOf } from './refusals.js';
import { relationTasks } from './relations.js';
import { fieldsOf } from './steps.js';
import { weServe, served } from './tasks.js';
import { focusForm, workForm } from './work.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('./tasks.js').Task} Task */
/** @typedef {import('./tasks.js').Subject} Subject */

/** @type {Record<string, Task>} By their names in addresses, in the order of their buttons. */
const tasks = { bind: bindTask, ...relationTasks, premium: premiumTask, ...correctionTasks };

/** @type {(task: Task, subject: Subject) => boolean} */
const isOffered = (task, subject) => worksAs('counter') && task.applies(subject) &&
  (!task.fits || subject.relatives.some(relative => task.fits?.(relative, subject)));

/** @type {(forecast: Api.Result, subject: Subject) => Mistake|undefined} The ledger does not say whose wallet is closed. */
function closedWallet(forecast, { id, person }) {
  if (reasonOf(forecast) !== 'WALLET_INACTIVE') return undefined;
  if (!person || person.wallet_active) return new Mistake('', t('task.wallet.theirs'));
  return new Mistake('', t('task.wallet.own'), h('a', { href: `#/person/${id}/wallet` }, t('task.wallet')));
}

/** @param {Subject} subject The buttons of the tasks, and the place of the open form. Its name is in the address, so that a link can open it. */
function workplace(subject) {
  const offered = Object.keys(tasks).filter(name => isOffered(tasks[name], subject));
  const buttons = offered.map(name => h(tasks[name].isRare ? 'button.link' : 'button',
    { type: 'button', name, 'aria-expanded': 'false', onclick: () => open(name) }, t(`task.${name}`)));
  const place = h('div.work');
  let turn = 0;

  /** @type {(name: string, chosen?: string) => void} */
  function note(name, chosen) {
    if (place.isConnected) history.replaceState(history.state, '', ['#/person', subject.id, name, chosen].filter(Boolean).join('/'));
    for (const button of buttons) button.setAttribute('aria-expanded', String(button.name === name));
  }
  /** @type {(name: string, chosen?: string) => Promise<void>} */
  async function open(name, chosen) {
    if (!offered.includes(name)) return;
    const task = tasks[name], mine = ++turn;
    const close = () => {
      note('');
      place.replaceChildren();
      buttons[offered.indexOf(name)].focus();
    };
    note(name, chosen);
    try {
      const work = await task.work({ ...subject, relatives: subject.relatives.filter(one => task.fits?.(one, subject)) }, chosen);
      if (mine !== turn) return;
      place.replaceChildren(workForm({ key: `${name}/${chosen || ''}`, title: t(`task.${name}`), close, ...work,
        refused: (forecast, values) => work.refused?.(forecast, values) || closedWallet(forecast, subject) }));
      focusForm(place);
    } catch (failure) {
      place.replaceChildren(h('p.error', { role: 'alert' }, mistakeOf(failure).message));
      place.scrollIntoView({ block: 'nearest' });
    }
  }
  return { place, open, usual: buttons.filter(one => !one.matches('.link')), rare: buttons.filter(one => one.matches('.link')) };
}

/** @param {Api.Person} person Leads to the form that suspends the person, or lifts that. */
function measureOf(person) {
  const type = person.suspension || person.account_stop ? 'lift_suspension' : 'suspend';
  return (me.office === 'national' || weServe(person)) && measureLink(type, person.person);
}

/** @type {(item: Item, subject: Subject) => boolean} */
function concerns({ steps }, { id, relatives }) {
  const fields = fieldsOf(steps[0]);
  return [fields.person, fields.id, fields.new_id].includes(id) || relatives.some(({ relation }) => relation.relation === fields.relation);
}

/** @param {Item} item The ledger knows nothing of a death or a correction until it is approved. */
const waitingNotice = item => h('p.pending', t('task.waiting', { what: titleOf(item), maker: clerkName(item.maker) }), ' ',
  h('a', { href: `#/item/${item.id}` }, t('form.other')));

/** @type {(id: string, work: Element[]) => Element} The ledger does not tell an unknown person from one of another area. */
const unknownPage = (id, work) => h('div.counter',
  answer(t('stranger.title'), maskOf(id) && t('stranger.card', { number: maskOf(id) })),
  h('section', h('ul.advice', h('li', t('stranger.typo')), me.office !== 'national' &&
    h('li', t('stranger.elsewhere', { office: officeName(me.office) })), h('li', t(worksAs('counter') ? 'stranger.bind' : 'stranger.new'))),
  h('p.links', h('a', { href: '#/counter' }, t('stranger.again')))), h('div', work));

/** @type {import('../frame.js').Page} The address has the id, then an institution, or a task and its relation. */
export async function deskPersonPage([id, name, chosen]) {
  if (!isPerson(id || '')) return counterPage();
  // The items have the cards with which relatives were bound, so they come before the page is drawn.
  const [records, waiting, items] = await Promise.all([recordsOf(id, name),
    worksAs('counter') ? itemsOf('list=inbox').catch(() => []) : [], itemsOf(`list=person&id=${id.toLowerCase()}`).catch(() => [])]);
  /** @type {Subject} */
  const subject = { id: records?.person.person || id, person: records?.person || null, relatives: records?.relatives || [] };
  const { place, open, usual, rare } = workplace(subject);
  served.person = subject.id;
  const links = [...rare, records && measureOf(records.person)].filter(Boolean);
  const page = records && await personView(records, {
    form: [waiting.filter(item => concerns(item, subject)).map(waitingNotice), place],
    tasks: usual.length + links.length > 0 && h('section.tasks', h('h2', t('task')), h('p.buttons', usual), h('p.rare', links)),
    items: items.length > 0 && section(t('item.record'), h('div.scroll', itemTable(items, true))),
  });
  // This comes last, because a form without fields checks itself only if it is on the page at once.
  await open(name, chosen);
  return page ? withOwner(page, [id, subject.id]) : unknownPage(id, [h('p.buttons.tasks', usual), place]);
}
