// A made-up nation in the shapes of the API: 32 provinces that pay one another. The same seed gives the same figures.
import { places } from '../../client/web/provinces.js';

/** The people of each province in millions, those drawn there by work, and those who stayed at home elsewhere. */
const sizes = {
  11: [26, 13, 1],
  12: [16, 5, 1],
  13: [70, 3, 12],
  14: [34, 2, 5],
  15: [22, 2, 4],
  21: [42, 4, 4],
  22: [23, 1, 6],
  23: [30, 1, 9],
  31: [30, 17, 1],
  32: [84, 16, 7],
  33: [66, 21, 4],
  34: [59, 2, 16],
  35: [41, 8, 4],
  36: [43, 1, 12],
  37: [98, 6, 9],
  41: [94, 2, 20],
  42: [56, 4, 12],
  43: [63, 2, 15],
  44: [124, 32, 3],
  45: [48, 1, 14],
  46: [11, 2, 1],
  50: [31, 3, 8],
  51: [81, 4, 16],
  52: [36, 1, 13],
  53: [45, 2, 7],
  54: [4, 1, 1],
  61: [38, 3, 6],
  62: [24, 1, 6],
  63: [7, 1, 1],
  64: [8, 1, 1],
  65: [21, 4, 2],
  66: [5, 2, 1],
};
const population = Object.values(sizes).reduce((all, [size]) => all + size, 0);
const VOTERS = ['11', '21', '32', '41', '44', '51', '61'];

/** The page's clock begins at 10:24:07 in Beijing on 12 November 2026. */
const BEGIN = Date.UTC(2026, 10, 12, 2, 24, 7),
  opened = Date.now();
export const now = () => BEGIN + Date.now() - opened;

/** A generator of numbers between 0 and 1. */
export function chance(seed) {
  return () => {
    seed = (seed + 0x6d2b79f5) | 0;
    let x = Math.imul(seed ^ (seed >>> 15), 1 | seed);
    x = (x + Math.imul(x ^ (x >>> 7), 61 | x)) ^ x;
    return ((x ^ (x >>> 14)) >>> 0) / 4294967296;
  };
}
export const yuan = fen =>
  `${fen < 0 ? '-' : ''}${Math.floor(Math.abs(fen) / 100)}.${String(Math.abs(fen) % 100).padStart(2, '0')}`;
const hex = (seed, length) => {
  const random = chance(seed);
  return Array.from({ length }, () => '0123456789abcdef'[Math.floor(random() * 16)]).join('');
};

/** The share of a pair of provinces in all aid: many work in the first, and have their parents in the second. */
const weights = places.map(from =>
  places.map(to =>
    from === to ? 0 : (sizes[from.code][1] * sizes[to.code][2]) / (1 + Math.hypot(from.x - to.x, from.y - to.y) ** 1.3),
  ),
);
const allWeights = weights.flat().reduce((all, one) => all + one, 0);
export const share = (from, to) => weights[from.at][to.at] / allWeights;

/** The payments of a second since the beginning. */
function rate(second, scene) {
  const beat = 1 + 0.07 * Math.sin(second / 21) + 0.05 * Math.sin(second / 5.3) + (chance(second)() - 0.5) * 0.06;
  const since = scene.killedAt ? second - Math.floor((scene.killedAt - BEGIN) / 1000) : -1;
  return since === 0 || since === 1 ? 0 : Math.round(418 * beat * (since === 2 ? 1.9 : 1));
}

/** gongji.v1.StatusResponse */
export function status(scene, local) {
  const time = now(),
    index = 48_201_337 + Math.floor((time - BEGIN) / 1000) * 139;
  const killed = scene.killedAt && time - scene.killedAt,
    leader = !killed ? 11 : killed > 1900 ? 32 : 0;
  const behind = scene.tibetBehind ? Math.max(3000, 18_460 - Math.floor((time - BEGIN) / 1000) * 12) : 0;
  const compared = index - behind - 5,
    nodes = places
      .filter(({ code }) => !scene.only || scene.only.includes(code))
      .map(({ code, at }) => {
        const random = chance(at * 7 + Math.floor(time / 2000)),
          voter = VOTERS.includes(code),
          node = `${code}000001`;
        const member = { node, peer_address: `10.0.${code}.1:7700`, api_address: `10.0.${code}.1:7701` };
        const empty = {
          node,
          province: code,
          member,
          role: 'ROLE_UNREACHABLE',
          voter,
          term: '0',
          last_log_index: '0',
          committed_index: '0',
          applied_index: '0',
          lag: '0',
          digest: '',
          digest_index: '0',
          snapshot_index: '0',
          checkpoint_index: '0',
          version: '',
          leader: '0',
          started_at: null,
          trouble: 'tcp connect error',
          warnings: [],
          log_entries: '0',
          changing: false,
          clock_ahead_ms: '0',
          ledger_ahead_ms: '0',
        };
        if (code === scene.down || (code === '11' && killed)) return empty;
        const lag =
          code === '54' && behind ? behind : Number(code) === leader ? 0 : Math.floor(random() * (voter ? 3 : 6));
        // Nodes keep only the newest digests.
        const digest = behind && code !== '54' ? '' : hex(scene.differs === code ? at + 1 : compared, 64);
        return {
          ...empty,
          role: Number(code) === leader ? 'ROLE_LEADER' : voter ? 'ROLE_FOLLOWER' : 'ROLE_LEARNER',
          term: killed ? '13' : '12',
          last_log_index: String(index - lag),
          committed_index: String(index - lag),
          applied_index: String(index - lag),
          lag: String(lag),
          digest,
          digest_index: String(compared),
          snapshot_index: String(index - 790_000 - code * 900),
          checkpoint_index: String(index - 12_000 - code * 140),
          version: code === '46' ? '0.1.0' : '0.1.1',
          leader: `${leader || 0}${leader ? '000001' : ''}`,
          started_at: new Date(BEGIN - (code === '46' ? 0.05 : 9 + (at % 30)) * 864e5).toISOString(),
          trouble: scene.diskFull === code ? 'disk is 93 % full: enlarge it, or set state.journal_keep' : '',
          warnings: scene.diskFull === code ? ['WARNING_DISK'] : [],
          fitness: scene.installing === code ? 'FITNESS_INSTALLING' : 'FITNESS_FIT',
          log_entries: '1200000',
          clock_ahead_ms: String(Math.floor(random() * 9) - 4),
          ledger_ahead_ms: '-12',
        };
      });
  const up = nodes.filter(node => node.voter && node.role !== 'ROLE_UNREACHABLE').length,
    voters = nodes.filter(node => node.voter).length;
  const needed = Math.floor(voters / 2) + 1,
    digests = nodes.filter(node => node.role !== 'ROLE_UNREACHABLE').map(node => node.digest);
  if (scene.unformed) {
    const alone = { ...nodes.find(node => node.province === '32'), role: 'ROLE_LEARNER', voter: false, leader: '0' };
    const margin = { voters: 0, needed: 1, reachable: 0, spare: -1 },
      none = { cluster: '', ledger: '', leader: '0', term: '0', compared_index: '0', digests_equal: false };
    return { ...none, margin, nodes: [alone], time: new Date(time).toISOString() };
  }
  return {
    cluster: '01a2018f-8b86-7011-b42d-00c04fc964ff',
    leader: leader ? `${leader}000001` : '0',
    term: killed ? '13' : '12',
    margin: { voters, needed, reachable: up, spare: up - needed - (scene.installing ? 1 : 0) },
    nodes: local ? nodes.filter(node => node.province === '32') : nodes,
    compared_index: String(compared),
    digests_equal: digests.every(one => one && one === digests[0]),
    ledger: '01a2018f-8b86-7011-b42d-00c04fc964ff',
    time: new Date(time).toISOString(),
  };
}

/** gongji.v1.GetActivityResponse */
export function activity(scene) {
  const second = Math.floor((now() - BEGIN) / 1000),
    seconds = Array.from({ length: 120 }, (_, at) => second - 119 + at);
  const payments = seconds.map(one => (scene.quiet ? 0 : rate(one, scene))),
    half = payments.slice(-30).reduce((all, one) => all + one, 0);
  const pairs = scene.quiet
    ? []
    : places
        .flatMap(from =>
          places
            .filter(to => to !== from)
            .map(to => {
              const random = chance(from.at * 991 + to.at * 17 + Math.floor((second + from.at) / 7))(),
                amount = share(from, to) * 1.2e7 * (0.4 + random * 1.2);
              return {
                payer: from.code,
                payee: to.code,
                amount: yuan(Math.round(amount)),
                payments: Math.ceil(amount / 4800),
              };
            }),
        )
        .filter(flow => flow.payments > 1);
  return {
    header: { index: '1', age_ms: scene.restarted || scene.unformed ? String(Date.now()) : '0', node: '32000001', ledger_time: new Date(now()).toISOString() },
    payments,
    refusals: payments.map((_, at) => (at % 9 ? 0 : 3)),
    commit_ms: scene.killedAt ? null : 24.4,
    payments_today: String(9_412_806 + second * 418),
    flows: pairs,
    provinces: scene.quiet
      ? []
      : places.map(({ code }) => ({
          province: code,
          payments: Math.round(((half * sizes[code][0]) / population) * (0.8 + chance(code * 31 + second)() * 0.4)),
        })),
  };
}
