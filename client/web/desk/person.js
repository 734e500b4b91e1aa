// The console's page of a person, with the forms of the counter.
import { h } from '../dom.js';
import { answer, section } from '../parts.js';
import { personPage } from '../person.js';
import { isPerson } from '../target.js';
import { t } from '../words.js';
import { itemsOf, me, worksAs } from './api.js';
import { bindTask } from './bind.js';
import { maskOf, withOwner } from './card.js';
import { counterPage } from './counter.js';
import { correctionTasks } from './corrections.js';
import { titleOf } from './explain.js';
import { mistakeOf } from './form.js';
import { itemTable } from './lists.js';
import { measureLink } from './measures.js';
import { clerkName, officeName } from './names.js';
import { premiumTask } from './premium.js';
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
  (!task.fits || subject.relations.some(relation => task.fits?.(relation, subject)));

/** The buttons of the tasks, and the place of the open form. Its name is in the address, so that a link can open it. */
function workplace() {
  const buttons = h('div.tasks'), place = h('div');
  let turn = 0;

  /** @type {(subject: Subject, name: string, chosen?: string) => void} */
  const note = (subject, name, chosen) => {
    if (element.isConnected) history.replaceState(history.state, '', ['#/person', subject.id, name, chosen].filter(Boolean).join('/'));
    for (const button of buttons.querySelectorAll('button')) button.setAttribute('aria-expanded', String(button.name === name));
  };
  /** @type {(subject: Subject, name: string, chosen?: string) => Promise<void>} */
  async function open(subject, name, chosen) {
    const task = tasks[name], mine = ++turn, close = () => {
      note(subject, '');
      place.replaceChildren();
      [...buttons.querySelectorAll('button')].find(button => button.name === name)?.focus();
    };
    const relations = subject.relations.filter(relation => task.fits?.(relation, subject));
    note(subject, name, chosen);
    try {
      const work = await task.work({ ...subject, relations }, chosen);
      if (mine !== turn) return;
      place.replaceChildren(workForm({ key: `${name}/${chosen || ''}`, title: t(`task.${name}`), close, ...work }));
      focusForm(place);
    } catch (failure) {
      place.replaceChildren(h('p.error', { role: 'alert' }, mistakeOf(failure).message));
    }
  }
  /** @type {(subject: Subject, opened: string, chosen?: string) => Promise<void>} */
  async function offer(subject, opened, chosen) {
    const offered = Object.keys(tasks).filter(name => isOffered(tasks[name], subject));
    const group = (/** @type {boolean} */ isRare) => offered.filter(name => !!tasks[name].isRare === isRare).map(name =>
      h(isRare ? 'button.link' : 'button', { type: 'button', name, 'aria-expanded': 'false', onclick: () => open(subject, name) },
        t(`task.${name}`)));
    buttons.append(h('p.buttons', group(false)), h('p.rare', group(true)));
    element.hidden = !offered.length;
    if (offered.includes(opened)) await open(subject, opened, chosen);
  }
  const element = h('section.work', { 'aria-label': t('task') }, buttons, place);
  return { element, open, offer };
}

/** @type {(item: Item, subject: Subject) => boolean} */
function concerns({ steps }, { id, relations }) {
  const fields = fieldsOf(steps[0]);
  return [fields.person, fields.id, fields.new_id].includes(id) || relations.some(({ relation }) => relation === fields.relation);
}

/** @param {Item} item The ledger knows nothing of a death or a correction until it is approved. */
const waitingNotice = item => h('p.pending', t('task.waiting', { what: titleOf(item), maker: clerkName(item.maker) }), ' ',
  h('a', { href: `#/item/${item.id}` }, t('form.other')));

/** @type {(id: string, work: Element) => Element} The ledger does not tell an unknown person from one of another area. */
const unknownPage = (id, work) => h('div.counter',
  answer(t('stranger.title'), maskOf(id) && t('stranger.card', { number: maskOf(id) })),
  h('section', h('ul.advice', h('li', t('stranger.typo')), me.office !== 'national' &&
    h('li', t('stranger.elsewhere', { office: officeName(me.office) })), h('li', t(worksAs('counter') ? 'stranger.bind' : 'stranger.new'))),
  h('p.links', h('a', { href: '#/counter' }, t('stranger.again')))), work);

/** @type {import('../frame.js').Page} The address has the id, then an institution, or a task and its relation. */
export async function deskPersonPage([id, name, chosen], frame) {
  if (!isPerson(id || '')) return counterPage();
  const work = workplace();
  /** @type {Subject} */
  const subject = { id, person: null, relations: [] };
  /** @type {(relation: Api.Relation, records: {person: Api.Person}) => any} */
  const ofRelation = (relation, { person }) => {
    const known = Object.assign(subject, { id: person.person, person });
    if (!known.relations.some(one => one.relation === relation.relation)) known.relations.push(relation);
    const fitting = Object.keys(tasks).filter(task => isOffered(tasks[task], known) && tasks[task].fits?.(relation, known));
    return fitting.length > 0 && h('p.rare', fitting.map(task =>
      h('button.link', { type: 'button', onclick: () => work.open(known, task, relation.relation) }, t(`task.${task}`))));
  };
  /** @param {{person: Api.Person}} records */
  const ofPerson = ({ person }) => {
    Object.assign(subject, { id: person.person, person });
    return work.element;
  };
  const [page, waiting, items] = await Promise.all([personPage([id, name], frame, { ofPerson, ofRelation }),
    worksAs('counter') ? itemsOf('list=inbox').catch(() => []) : [], itemsOf(`list=person&id=${id.toLowerCase()}`).catch(() => [])]);
  work.element.prepend(...waiting.filter(item => concerns(item, subject)).map(waitingNotice));
  served.person = subject.id;
  await work.offer(subject, name, chosen);
  if (!subject.person) return unknownPage(id, work.element);
  if (items.length) page.querySelector('.records')?.append(section(t('item.record'), h('div.scroll', itemTable(items, true))));
  // Father and mother are told apart by the cards with which they were bound.
  for (const link of page.querySelectorAll('a[href^="#/person/"][title]')) link.append(` ${maskOf(String(link.getAttribute('title')))}`);
  if (me.office === 'national' || weServe(subject.person)) {
    page.querySelector('aside .facts')?.after(h('p', measureLink(subject.person.suspension || subject.person.account_stop ? 'lift_suspension' : 'suspend', subject.id)));
  }
  return withOwner(page, id);
}
