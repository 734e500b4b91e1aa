// The console: its pages, who may see them, and what it says when there is no answer.
import { h, put } from './dom.js';
import { start } from './frame.js';
import { nationPage } from './nation.js';
import { addr, answer, command, problemWords } from './parts.js';
import { hasRole, meet, now, own } from './server.js';
import { catalogues, clock, day, nodeName, t, withTexts } from './words.js';

/** The pages, in the order of their keys. The first one must not wait for the modules and texts of the others. */
const pages = {
  nation: async () => nationPage,
  flow: () => withTexts(import('./flow.js')).then(found => found.flowPage),
  months: () => withTexts(import('./months.js')).then(found => found.monthsPage),
  payment: () => withTexts(import('./payment.js')).then(found => found.paymentPage),
  person: () => withTexts(import('./person.js')).then(found => found.personPage),
  node: () => withTexts(import('./nodes.js')).then(found => found.nodePage),
  proof: () => withTexts(import('./proof.js')).then(found => found.proofPage),
};
/** The roles for which each page has something to show. */
const WIDE = ['national', 'auditor', 'province'], WATCHING = [...WIDE, 'operator'];
const readers = { nation: WATCHING, flow: WIDE, months: [...WIDE, 'agency'], payment: [...WIDE, 'agency', 'institution'],
  person: [...WIDE, 'agency'], node: WATCHING };
const tabs = Object.keys(pages), isOpen = name => !readers[name] || hasRole(...readers[name]);
/** A city begins with its payments, although it also has a clearing. */
const home = () => tabs.find(name => name !== 'months' && isOpen(name));

const time = h('time'), date = h('span.date'), place = h('span');
function tick() {
  if (!own.node || document.hidden) return;
  put(time, clock(now()));
  put(date, day(now()));
  put(place, t('here', { name: nodeName(own.node) }));
}

/** A node without a cluster has nothing to show. */
const unformed = () => h('div', answer(t('unformed', { name: nodeName(own.node) }), t('unformed.more'), 'behind'),
  command('gongji cluster init --help', t('unformed.next')));

/** The page for a `Problem`. Signing in again helps only somebody who is not signed in. */
function trouble(problem) {
  const words = problemWords(problem), option = addr(own.node || {});
  if (problem.status === 401) return h('div', answer(words, t('denied.more')), command(`gongji console${option}`, t('remedy')));
  if (problem.status === 403) {
    return h('div.lookup', answer(words, t('reader.other')), h('p.links', h('a', { href: '#/' }, t('reader.home'))),
      command('gongji cert show', t('reader.check')));
  }
  return h('div', answer(words, t('refused') + (problem.status ? '' : t('silent.again')), 'down'),
    command(problem.status ? `gongji status${option}` : 'systemctl status gongji', t('remedy')));
}

catalogues[0] = './first-';
setInterval(tick, 1000);
start({ pages, tabs, isOpen, trouble, hasKeys: true, home, meet: () => meet().then(tick),
  instead: name => !own.cluster && name !== 'proof' && unformed(), status: () => h('span.here', date, time, place) });
