// 节点: all nodes in a table, troubles first, and one of them in full.
import { cluster, isUnfit, isUp, newest, roleOf, stateOf } from './cluster.js';
import { h, mark, put } from './dom.js';
import { addr, badge, command, copyButton, facts, liveAnswer, section } from './parts.js';
import { now, own } from './server.js';
import { count, nodeName, notices, t, word } from './words.js';

/** The order of the table. */
const STATES = ['down', 'fault', 'differs', 'behind', 'trouble', 'old', 'well'], ROLES = ['leader', 'voter', 'learner'];
const DAY_MS = 86_400_000;
/** The time from which the speed of catching up is told, in milliseconds. */
const MEASURED_MS = 10_000;
/** The lag of each node that is behind, when it was first seen. */
const seen = new Map();

/** The minutes until a node has caught up. Null while that is not known, or if it does not catch up. */
function minutes(node, status) {
  const time = Date.parse(status.time), lag = Number(node.lag);
  if (stateOf(node, status) !== 'behind') seen.delete(node.node);
  else if (!seen.has(node.node)) seen.set(node.node, { time, lag });
  const first = seen.get(node.node);
  if (!first || time - first.time < MEASURED_MS || lag >= first.lag) return null;
  return Math.ceil(lag / ((first.lag - lag) / (time - first.time)) / 60_000);
}

/** The state of a node in a sentence, what to do, and the next command. */
function advice(node, status) {
  const state = stateOf(node, status), left = minutes(node, status);
  if (isUnfit(node) && ['down', 'trouble'].includes(state)) {
    const more = word('fitness', node.fitness) + notices([node]);
    return { state: 'down', first: t('node.unfit', { name: nodeName(node) }), more };
  }
  const values = { name: nodeName(node), lag: count(node.lag), minutes: left, version: node.version,
    trouble: isUp(node) ? notices([node]) : node.trouble, newest: newest(status) };
  const next = { down: 'systemctl status gongji', fault: 'journalctl -u gongji -n 50', old: 'systemctl restart gongji',
    differs: `gongji audit${addr(node)}` }[state];
  const key = state === 'behind' && left ? 'behind.soon' : state;
  const sign = ['down', 'fault', 'differs'].includes(state) ? 'down' : 'well';
  return { state: sign, first: t(`node.${key}`, values), more: t(`node.${state}.more`, values), next };
}

/** The log as a ruler: what is kept, and where snapshot, checkpoint and state stand in it. */
function ruler() {
  const marks = [0, 1, 2].map(() => h('i')), labels = marks.map(() => h('span')), first = h('span');
  const box = section(t('node.log'), h('div.track', h('i.kept'), marks), h('div.labels', labels, first));
  return [box, (node, status) => {
    box.hidden = !isUp(node);
    const last = Math.max(...status.nodes.map(one => Number(one.last_log_index)));
    const from = Number(node.last_log_index) - Number(node.log_entries) + 1;
    put(first, t('node.kept', { index: count(from) }));
    ['snapshot', 'checkpoint', 'applied'].forEach((key, at) => {
      const index = Number(node[`${key}_index`]);
      const place = Math.max(0, Math.min(1, (index - from) / Math.max(1, last - from)));
      marks[at].style.left = labels[at].style.left = `${place * 100}%`;
      mark(labels[at], 'data-side', place < 0.45 ? 'right' : 'left');
      put(labels[at], t(`node.${key}`, { index: count(index) }));
    });
  }];
}

function table(chosen) {
  const body = h('tbody');
  const head = h('tr', ['column.province', 'column.role', 'state'].map(key => h('th', t(key))),
    h('th.number', t('column.lag')), h('th', t('column.version')));
  return [h('section.list', h('div.scroll', h('table.rows', h('thead', head), body))), status => {
    const rank = node => STATES.indexOf(stateOf(node, status)) * 3 + ROLES.indexOf(roleOf(node, status));
    const focused = body.contains(document.activeElement) && document.activeElement.getAttribute('href');
    body.replaceChildren(...[...status.nodes].sort((a, b) => rank(a) - rank(b) || a.node - b.node).map(node => {
      const href = `#/node/${node.node}`, state = stateOf(node, status), up = isUp(node);
      return h('tr', { 'aria-selected': String(node.node === chosen) },
        h('td', h('a', { href }, nodeName(node))), h('td', t(`role.${roleOf(node, status)}`)),
        h('td', badge(state, t(`state.${state}`))),
        h('td.number', up ? count(node.lag) : '–'), h('td', h('code', node.version || '–')));
    }));
    if (focused) body.querySelector(`[href="${focused}"]`).focus();
  }];
}

function details(node, status) {
  const up = isUp(node), clock = Number(node.clock_ahead_ms);
  const running = up && Math.floor((now() - Date.parse(node.started_at)) / DAY_MS);
  return facts([
    up && [t('node.lag'), t('node.entries', { count: Number(node.lag), shown: count(node.lag) })],
    up && node.digest && [t('nation.digest'), h('code', node.digest.slice(0, 16))],
    [t('node.id'), h('code', node.node)], [t('node.api'), h('code', node.member.api_address)],
    [t('column.role'), t(`role.${roleOf(node, status)}`)],
    up && [t('node.clock'), t('ms', { count: `${clock > 0 ? '+' : ''}${count(clock)}` })],
    up && [t('node.started'), t(running ? 'node.days' : 'node.today', { days: running })],
    up && [t('column.version'), node.version]]);
}

export async function nodePage([given], { live }) {
  await cluster.ready();
  const wanted = cluster.answer.nodes.find(({ node, province }) => node === given || province === given);
  const chosen = (wanted || own.node).node, missing = given && !wanted;
  const pick = status => status.nodes.find(({ node }) => node === chosen) || own.node;
  const [lead, say] = liveAnswer(), [log, measure] = ruler(), [list, fill] = table(chosen);
  const next = h('div.next'), rest = h('div');
  const page = h('div.nodes', lead, list,
    h('aside', h('h2.name', nodeName(pick(cluster.answer))), next, log, rest),
    command(`gongji status${addr()}`));

  function refresh() {
    const status = cluster.answer, node = pick(status), { next: line, ...said } = advice(node, status);
    const none = { state: 'well', first: t('node.none'), more: t('node.none.more', { count: status.nodes.length }) };
    say(cluster, page, missing ? none : said);
    if (cluster.old()) return;
    fill(status);
    measure(node, status);
    rest.replaceChildren(details(node, status));
    next.hidden = !line;
    if (line && next.dataset.line !== line) {
      next.dataset.line = line;
      next.replaceChildren(h('span.muted', t('node.next')), h('code', line), copyButton(line) || '');
    }
  }
  live(cluster.watch(refresh));
  refresh();
  return page;
}
