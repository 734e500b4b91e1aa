// The state of the nodes, and how it has changed since the page was opened.
import { feed } from './server.js';

/** The number of entries from which a node is behind. */
const BEHIND = 2000;

/** True if the node answers and serves. */
export const isUp = node => node.role !== 'ROLE_UNREACHABLE' && node.role !== 'ROLE_DOWN';

/** True if there is a reason why the cluster cannot count on the node. Old nodes tell none. */
export const isUnfit = node => ![undefined, 'FITNESS_UNSPECIFIED', 'FITNESS_FIT'].includes(node.fitness);

/** The node that leads, if it answers. */
export const leaderOf = status => status.nodes.find(node => node.node === status.leader && isUp(node));

/** `leader`, `voter` or `learner`. */
export const roleOf = (node, status) =>
  node === leaderOf(status) ? 'leader' : node.voter ? 'voter' : 'learner';

/**
 * Finds the nodes whose digest is not that of most nodes. If none has most, all of them differ. Nodes keep only
 * the newest digests, so a missing one says nothing.
 */
export function differing(status) {
  const groups = new Map();
  for (const node of status.nodes) {
    if (!node.digest || node.digest_index !== status.compared_index) continue;
    groups.set(node.digest, [...(groups.get(node.digest) || []), node]);
  }
  const sizes = [...groups.values()].sort((a, b) => b.length - a.length);
  if (sizes.length < 2) return [];
  return (sizes[0].length > sizes[1].length ? sizes.slice(1) : sizes).flat();
}

/** The newest version that a node runs. */
export function newest(status) {
  const parts = version => version.split('.').map(part => part.padStart(6, '0')).join('.');
  return status.nodes.map(node => node.version).sort((a, b) => parts(a) < parts(b) ? 1 : -1)[0] || '';
}

/** The most serious thing about a node: `down`, `fault`, `differs`, `behind`, `trouble`, `old` or `well`. */
export function stateOf(node, status) {
  if (node.role === 'ROLE_UNREACHABLE') return 'down';
  if (differing(status).includes(node)) return 'differs';
  if (node.role === 'ROLE_DOWN' && node.fitness !== 'FITNESS_STARTING') return 'fault';
  if (isUnfit(node)) return 'trouble';
  if (Number(node.lag) >= BEHIND) return 'behind';
  if (node.trouble) return 'trouble';
  return node.version === newest(status) ? 'well' : 'old';
}

/**
 * The changes of the last day that this page knows, the newest first.
 * @type {{at: number, key: string, provinces: string[], state: string}[]}
 */
export const changes = [];
/** The leader before the present one, and the time since when there is none. */
export const history = { before: '', leader: '', missing: 0 };

const DAY_MS = 86_400_000;

/** Collects the starts of the last day. Nodes that started within a minute stand together. */
function starts(nodes, now) {
  const recent = nodes.filter(node => node.started_at && now - Date.parse(node.started_at) < DAY_MS)
    .sort((a, b) => Date.parse(a.started_at) - Date.parse(b.started_at));
  const groups = [];
  for (const node of recent) {
    const at = Date.parse(node.started_at), last = groups[groups.length - 1];
    if (last && at - last.at < 60_000) last.provinces.push(node.province);
    else groups.push({ at, key: 'event.started', provinces: [node.province], state: 'well' });
  }
  return groups;
}

/** Compares two answers, and remembers what has changed. */
export function learn(status, before) {
  const now = Date.parse(status.time), leader = leaderOf(status);
  const note = (key, nodes, state = 'well') =>
    nodes.length && changes.push({ at: now, key, provinces: nodes.map(node => node.province), state });
  if (before) {
    const old = new Map(before.nodes.map(node => [node.node, stateOf(node, before)]));
    const became = (state, from) => status.nodes.filter(node => {
      const was = old.get(node.node);
      return was && was !== state && (!from || was === from) && stateOf(node, status) === state;
    });
    note('event.down', became('down'), 'down');
    note('event.fault', became('fault'), 'down');
    note('event.differs', became('differs'), 'down');
    note('event.behind', became('behind'), 'behind');
    note('event.back', status.nodes.filter(node => isUp(node) && ['down', 'fault'].includes(old.get(node.node))));
    note('event.level', became('well', 'behind'));
  } else {
    changes.push(...starts(status.nodes, now));
    note('event.gone', status.nodes.filter(node => stateOf(node, status) === 'down'), 'down');
  }
  if (leader && leader.node !== history.leader) {
    if (history.leader) note('event.leads', [leader]);
    Object.assign(history, { before: history.leader, leader: leader.node });
  }
  history.missing = leader ? 0 : history.missing || now;
  changes.sort((a, b) => b.at - a.at).splice(20);
}

/** The status of all nodes. */
export const cluster = feed('/v1/cluster', 2000, learn);
/** The payments of the last seconds. */
export const activity = feed('/v1/activity', 1000);
