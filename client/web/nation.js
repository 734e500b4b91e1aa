// 全国: is it well, and what is to be done?
import { activity, changes, cluster, differing, history, isUnfit, isUp, leaderOf, roleOf, stateOf } from './cluster.js';
import { h, mark, put } from './dom.js';
import { addr, command, curve, liveAnswer, section } from './parts.js';
import { absent, placeOf, places } from './provinces.js';
import { isDemo, now, own, stopLeader } from './server.js';
import { brief, clock, count, day, list, minute, nameOf, nodeName, notices, settings, sum, t, word } from './words.js';

/** The time without a leader after which it is no longer an election, in milliseconds. */
const ELECTION_MS = 20_000;

/** The names of nodes, and their number. */
const named = nodes => ({ names: list(nodes.map(nodeName)), n: nodes.length });

/** The answer for a gongji.v1.StatusResponse: its state, the first sentence, and more. */
function verdict(status) {
  const { nodes, margin } = status;
  const say = (state, key, values = {}) =>
    ({ state, first: t(`verdict.${key}`, values), more: t(`verdict.${key}.more`, values) });

  const odd = differing(status), down = nodes.filter(node => !isUp(node)), leader = leaderOf(status);
  if (odd.length) return say('down', 'differs', named(odd));
  const unfit = nodes.filter(node => node.voter && isUnfit(node));
  const reasons = unfit.map(node => t('verdict.reason', { name: nodeName(node), reason: word('fitness', node.fitness) }));
  if (unfit.length && margin.reachable >= margin.needed && (leader || margin.spare < 0)) {
    const key = margin.spare < 0 ? 'verdict.halted' : margin.spare ? 'verdict.unfit' : 'verdict.thin';
    const silent = down.filter(node => !isUnfit(node));
    const more = reasons.join('') + (silent.length ? t('verdict.thin.more', named(silent)) : '');
    return { state: margin.spare > 0 ? 'behind' : 'down', first: t(key, named(unfit)), more };
  }
  if (margin.spare < 0) return say('down', 'stopped', { ...margin, ...named(down.filter(node => node.voter)) });
  if (!leader) {
    const key = Date.parse(status.time) - history.missing < ELECTION_MS ? 'electing' : 'leaderless';
    return say('down', key, down.length ? named(down) : { names: t('verdict.voters') });
  }
  if (down.length) {
    const said = say('down', margin.spare ? 'down' : 'thin', named(down));
    const took = down.some(node => node.node === history.before);
    return took ? { ...said, more: t('verdict.took', { name: nodeName(leader) }) + said.more } : said;
  }

  if (!margin.spare) return { ...say('behind', 'thin', {}), more: t('verdict.few') };

  const slow = nodes.filter(node => stateOf(node, status) === 'behind');
  if (slow.length) {
    const lag = Math.max(...slow.map(node => Number(node.lag)));
    const values = { ...named(slow), lag: brief(lag, ' ') };
    if (!status.digests_equal) return say('behind', 'behind', values);
    return { state: 'behind', first: t('verdict.well', { count: nodes.length }), more: t('verdict.slow', values) };
  }
  const troubled = nodes.filter(node => stateOf(node, status) === 'trouble');
  const trouble = troubled.filter(isUnfit).map(node => word('fitness', node.fitness)).join('') + notices(troubled);
  if (troubled.length) return say('behind', 'trouble', { ...named(troubled), trouble });
  const key = status.digests_equal ? 'verdict.well' : 'verdict.uncompared';
  return { state: 'well', first: t(key, { count: nodes.length }), more: t('verdict.well.more') };
}

/** The least top of the water levels: a payment a second. */
const CALM = 30;
/** The number of answers that a water level remembers. */
const SAMPLES = 30;
/** The payments of each province in the last half minute, as each answer told them. */
const levels = new Map(places.map(place => [place.code, []]));

/** Remembers the newest levels, so that the water moves. */
function pour({ provinces }) {
  const found = new Map(provinces.map(({ province, payments }) => [province, payments]));
  for (const [code, level] of levels) {
    const payments = found.get(code) || 0;
    if (!level.length) level.push(...Array(SAMPLES).fill(payments));
    level.push(payments);
    level.shift();
  }
}

/** The node of a province. While one replaces another, it is the newer one. */
const nodeAt = (status, place) => status.nodes.filter(node => node.province === place.code).pop();

function tile(place) {
  const name = h('b', place.code === '15' && settings.lang === 'en' ? 'Nei Mongol' : nameOf(place)); // fits the tile
  const lag = h('span.lag'), digest = h('code'), water = h('path');
  const isOwn = place.code === own.node.province;
  const box = h('a.tile', { css: { '--x': place.x + 1, '--y': place.y + 1 }, 'data-own': isOwn }, name, lag, digest,
    h('svg', { viewBox: '0 0 100 20', preserveAspectRatio: 'none', 'aria-hidden': 'true' }, water));

  function refresh(status) {
    const node = nodeAt(status, place), state = node ? stateOf(node, status) : 'none';
    const role = node ? roleOf(node, status) : 'none';
    mark(box, 'data-role', role);
    mark(box, 'data-state', state);
    if (node) mark(box, 'href', `#/node/${node.node}`);
    const behind = node && Number(node.lag) >= 100 ? `+${brief(node.lag)}` : '';
    put(lag, node && !isUp(node) ? t(`state.${state}`) : role === 'leader' ? t('tile.leader') : behind);
    put(digest, !node || !isUp(node) ? '' : state === 'behind' ? t('tile.behind') : `#${node.digest.slice(0, 7)}`);
    mark(box, 'title', [nameOf(place), t(`role.${role}`), node && t(`state.${state}`)].filter(Boolean).join(', '));
  }
  function rise(top) {
    const level = levels.get(place.code).map(Math.sqrt);
    mark(water, 'd', `${curve(level, 100, 20, Math.sqrt(top) * 1.1)}L100 20L0 20Z`);
  }
  return { box, refresh, rise };
}

const absentTile = place => h('div.tile.absent', { css: { '--x': place.x + 1, '--y': place.y + 1 } },
  h('b', nameOf(place)), h('span.lag', t('tile.absent')));

function key(status) {
  const sample = (role, state, word) => h('li', h('i.tile', { 'data-role': role, 'data-state': state }), word);
  const bare = places.some(place => !nodeAt(status, place));
  return h('ul.key', sample('leader', 'well', t('role.leader')), sample('voter', 'well', t('role.voter')),
    sample('learner', 'well', t('role.learner')), sample('learner', 'behind', t('nation.amber')),
    sample('learner', 'down', t('state.down')), sample('learner', 'differs', t('state.differs')),
    bare && sample('none', 'none', t('role.none')));
}

/** Payments a second, as a figure and a line. */
function rates() {
  const rate = h('strong.figure', '–'), area = h('path.area'), stroke = h('path.stroke'), from = h('span');
  const box = section(t('nation.rate'), rate,
    h('svg.chart', { viewBox: '0 0 320 64', preserveAspectRatio: 'none', 'aria-hidden': 'true' }, area, stroke),
    h('div.axis', from, h('span', t('nation.now'))));
  return [box, ({ payments }) => {
    const line = curve(payments, 320, 64, Math.max(10, ...payments) * 1.25);
    put(rate, payments.length ? count(payments[payments.length - 1]) : '–');
    mark(stroke, 'd', line);
    mark(area, 'd', line && `${line}L320 64L0 64Z`);
    put(from, t('nation.from', { seconds: payments.length }));
  }];
}

function voters() {
  const votes = h('ul.votes'), margin = h('p');
  return [section(t('nation.voters'), votes, margin), status => {
    votes.replaceChildren(...status.nodes.filter(node => node.voter).map(node => h('li',
      { 'data-state': isUp(node) && !isUnfit(node) ? 'well' : 'down', 'data-role': roleOf(node, status) }, h('i'), nodeName(node))));
    const { spare, reachable, needed } = status.margin, lost = reachable < needed ? 'margin.lost' : 'verdict.halted';
    put(margin, t(spare < 0 ? lost : spare ? 'margin.spare' : 'margin.none', status.margin));
  }];
}

function lately() {
  const rows = h('ol.events');
  /** The minutes for which nodes have been down, if they still are. */
  const lasts = ({ at, key, provinces }) => {
    const minutes = Math.floor((now() - at) / 60_000), isDown = node => node && node.role === 'ROLE_UNREACHABLE';
    const still = /down|gone/.test(key) && provinces.every(code => isDown(nodeAt(cluster.answer, placeOf(code))));
    return still && minutes > 0 ? t('event.lasts', { minutes }) : '';
  };
  const when = at => day(at) === day(now()) ? clock(at) : minute(at).slice(0, 5);
  return [rows, () => {
    const told = changes.slice(0, 4).map(change => h('li', { 'data-state': change.state },
      h('time', when(change.at)),
      h('span', t(change.key, { names: list(change.provinces.map(code => nameOf(placeOf(code)))) }) + lasts(change))));
    rows.replaceChildren(...told.length ? told : [h('li.muted', t('nation.quiet'))]);
  }];
}

/** The button that stops the leader. It is only there in a demo. */
function drill() {
  // Nodes may also hang without a drill.
  let isAsked = false, isRunning = false;
  const button = h('button', { type: 'button', hidden: true, onclick: () => {
    button.disabled = isAsked = true;
    stopLeader();
  } }, t('drill'));
  isDemo().then(demo => { button.hidden = !demo; });
  return [button, status => {
    const whole = status.nodes.every(isUp) && leaderOf(status);
    button.disabled = !whole;
    if (whole && isRunning) isAsked = false;
    isRunning = isAsked && !whole;
    put(button, isRunning ? t('drill.running') : t('drill'));
  }];
}

export async function nationPage(_, { live }) {
  await cluster.ready(); // The payments follow.
  const [lead, say] = liveAnswer(), tiles = places.map(tile);
  const [rateBox, showRates] = rates(), [voterBox, showVoters] = voters(), [events, showEvents] = lately();
  const [button, showDrill] = drill();
  const [commit, today, refused] = [0, 1, 2].map(() => h('dd', '–')), index = h('dd'), digest = h('code');
  const commitRow = [h('dt', t('nation.commit')), commit];

  const side = h('aside', rateBox,
    h('dl.facts', commitRow, h('dt', t('nation.today')), today, h('dt', t('nation.refused')), refused,
      h('dt', t('nation.index')), index, h('dt', t('nation.digest')), h('dd', digest)),
    voterBox, section(t('nation.lately'), events, button));
  const page = h('div.nation',
    h('section.map', lead, tiles.map(({ box }) => box), absent.map(absentTile),
      h('div.sea', key(cluster.answer), h('p.muted', t('nation.lag'), h('span.wide', t('nation.level'))), h('p.muted.wide', t('nation.map')))), side,
    command(`gongji status${addr()}`));

  function showCluster() {
    const status = cluster.answer;
    say(cluster, page, verdict(status));
    if (cluster.old()) return;
    const self = status.nodes.find(({ node }) => node === own.node.node) || own.node;
    tiles.forEach(({ refresh }) => refresh(status));
    showVoters(status);
    showEvents();
    showDrill(status);
    put(index, count(self.applied_index));
    put(digest, self.digest.slice(0, 16) || '–');
  }
  function showActivity() {
    const said = activity.answer;
    mark(side, 'data-old', !!(said || activity.problem) && activity.old());
    if (activity.old()) return;
    pour(said);
    const top = Math.max(CALM, ...[...levels.values()].flat());
    tiles.forEach(({ rise }) => rise(top));
    showRates(said);
    commitRow.forEach(cell => { cell.hidden = said.commit_ms == null; });
    put(commit, t('ms', { count: Math.round(said.commit_ms) }));
    put(today, count(said.payments_today));
    put(refused, count(sum(said.refusals.slice(-60), one => one)));
  }
  live(cluster.watch(showCluster));
  live(activity.watch(showActivity));
  showCluster();
  showActivity();
  return page;
}
