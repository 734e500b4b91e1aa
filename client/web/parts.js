// The parts that several pages share.
import { h, mark, put } from './dom.js';
import { now, own } from './server.js';
import { clock, count, nodeName, t, textOf } from './words.js';

/** What the desk changes in the console's pages: it shows no commands, has its own search, knows some cards, and names clerks. */
export const site = {
  hasCommands: true,
  follow: /** @type {?(text: string) => string} */ (null),
  maskOf: /** @type {(person: string) => string} */ (() => ''),
  senderOf: /** @type {?(decision: string) => Element} */ (null),
};

/** A section with its heading. */
export const section = (title, ...rest) => h('section', h('h2', title), ...rest);

/** Hides ids, log positions and whatever else a citizen does not ask about. */
export const details = (...parts) => h('details.details', h('summary', t('details')), ...parts);

/** The page's answer in a sentence, and what to do about it. */
export function answer(title, more, state = 'well') {
  return h('header.answer', { 'data-state': state }, h('h1', title), more && h('p', more));
}

/** The words for a `Problem`: those of the catalogue, else those of the server. */
export function problemWords(problem) {
  if (!problem.status) return t('silent.first', { node: own.node ? nodeName(own.node) : t('silent.this') });
  if (problem.status === 401 || problem.status === 403) return t(`denied.${problem.status}`);
  return textOf(`reason.${problem.reason}`) || problem.message || t('problem', { status: problem.status });
}

/** The time before which no answer was given. */
const UNHEARD = Date.UTC(2020, 0);

/** The answer of a page that follows a feed. When the node goes silent, it says so, and the page is marked. */
export function liveAnswer() {
  const title = h('h1', { 'aria-live': 'polite' }), more = h('p');
  const box = h('header.answer', title, more);
  return [box, (feed, page, said) => {
    const old = feed.old(), node = nodeName(own.node);
    mark(page, 'data-old', old);
    mark(box, 'data-state', old ? 'down' : said.state);
    put(title, !old ? said.first : feed.problem ? problemWords(feed.problem)
      : t(feed.cut ? 'silent.cut' : 'silent.first', { node }));
    put(more, !old ? said.more : feed.at < UNHEARD ? t('silent.never')
      : t('silent.more', { time: clock(feed.at + own.ahead) }));
  }];
}

/** A button that copies a text. Browsers have no clipboard on pages that came over plain http from elsewhere. */
export function copyButton(text) {
  if (!navigator.clipboard) return null;
  const button = h('button.quiet', { type: 'button', onclick: () => navigator.clipboard.writeText(text).then(() => {
    put(button, t('copied'));
    setTimeout(() => put(button, t('copy')), 1200);
  }, () => {}) }, t('copy'));
  return button;
}

/** The option with the address of a node, for commands. */
export const addr = ({ member } = own.node) => member ? ` --addr ${member.api_address}` : '';

/** The command for the same content. Each page of the console ends with one. */
export function command(line, word = t('command')) {
  if (!site.hasCommands) return '';
  return h('footer.command', h('span.muted', word), h('code', line), copyButton(line), h('span.keys', t('keys')));
}

/** Leads to the field where everything can be pasted. */
export const another = word => h('p', h('button', {
  type: 'button',
  onclick: () => document.querySelector('.search input').focus(),
}, word, h('kbd', '/')));

/** A state with its sign. */
export const badge = (state, word) => h('span.state', { 'data-state': state }, word);

/** A bar of parts with widths in proportion. */
export function bar(parts) {
  return h('div.parts', { 'aria-hidden': 'true' }, parts.filter(part => part.value > 0).map(part =>
    h(`i.${part.kind}`, { css: { 'flex-grow': part.value } })));
}

/** A list of terms and their values. Rows that are null or false are left out. */
export const facts = rows =>
  h('dl.facts', rows.filter(Boolean).map(([term, ...value]) => [h('dt', term), h('dd', ...value)]));

/** The path of a line through values in a box. */
export function curve(values, width, height, top) {
  const step = width / Math.max(1, values.length - 1);
  return values.map((value, at) =>
    `${at ? 'L' : 'M'}${(at * step).toFixed(1)} ${(height - value / top * height).toFixed(1)}`).join('');
}

/** The time and the log index of an answer that is not asked for again by itself. */
export const asOf = header => h('p.muted', t('asOf', { time: clock(now()), index: count(header.index) }));
