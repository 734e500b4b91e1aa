// 资金流: how much is paid, and where does it flow?
import { clearingOf, largest, table } from './clearing.js';
import { activity } from './cluster.js';
import { h, mark } from './dom.js';
import { addr, command, liveAnswer } from './parts.js';
import { absent, placeOf, places } from './provinces.js';
import { now } from './server.js';
import {
  about, count, fen, monthAt, monthName, monthShort, monthsUntil, nameOf, shortOf, sum, t, yuan,
} from './words.js';

/** The steps from one disc to the next. */
const WIDTH = 92, HEIGHT = 76;
/** The radius of a disc. The least one has room for two letters on a phone. */
const LEAST = 17, MOST = 33;
/** The number of pairs that are drawn, and of those that are listed. */
const DRAWN = 20, LISTED = 14;

const centre = place => [place.x * WIDTH + WIDTH / 2, place.y * HEIGHT + HEIGHT / 2];

/** A ribbon from rim to rim, wide where the money leaves and pointed where it arrives, and its middle line. */
function ribbon(from, to, width, fromSize, toSize) {
  const [ax, ay] = centre(from), [bx, by] = centre(to);
  const length = Math.hypot(bx - ax, by - ay), bend = 10 + length * 0.17;
  const mx = (ax + bx) / 2 + (by - ay) / length * bend, my = (ay + by) / 2 + (ax - bx) / length * bend;
  const arm = Math.hypot(mx - ax, my - ay), ux = (mx - ax) / arm, uy = (my - ay) / arm, half = width / 2;
  const sx = ax + ux * (fromSize - 1), sy = ay + uy * (fromSize - 1);
  const ex = bx - (bx - mx) / arm * (toSize + 2), ey = by - (by - my) / arm * (toSize + 2);
  const p = (...numbers) => numbers.map(number => number.toFixed(1)).join(' ');
  const inner = half * 0.6;
  return [
    `M${p(sx - uy * half, sy + ux * half)}Q${p(mx - uy * inner, my + ux * inner, ex, ey)}` +
      `Q${p(mx + uy * inner, my - ux * inner, sx + uy * half, sy - ux * half)}Z`,
    `M${p(sx, sy)}Q${p(mx, my, ex, ey)}`,
  ];
}

/** The discs of the provinces and the ribbons between them. */
function picture(chosen, go) {
  const still = matchMedia('(prefers-reduced-motion: reduce)').matches;
  const ribbons = h('g'), shown = new Map(), sizes = places.map(() => LEAST);
  const discs = places.map(() => h('circle', { r: LEAST }));
  const spots = places.map((place, at) => {
    const [x, y] = centre(place), open = () => { location.hash = go(place); };
    return h('g.spot', { transform: `translate(${x} ${y})`, tabindex: 0, role: 'link', 'aria-label': nameOf(place),
      'data-on': place === chosen, onclick: open, onkeydown: event => event.key === 'Enter' && open() },
    discs[at], h('text', { dy: '.36em' }, shortOf(place)));
  });
  const others = absent.map(place => h('g.spot.absent', { transform: `translate(${centre(place).join(' ')})`, role: 'img',
    'aria-label': `${nameOf(place)}, ${t('tile.absent')}` }, h('circle', { r: LEAST }), h('text', { dy: '.36em' }, shortOf(place))));
  const box = h('svg.flows', { viewBox: `22 12 ${9 * WIDTH - 36} ${8 * HEIGHT - 22}`, role: 'group',
    'aria-label': t('flow.between') }, others, ribbons, spots);

  function size(rows) {
    const nets = places.map(({ at }) => rows.reduce((net, row, from) => net + row[at] - rows[at][from], 0));
    const most = Math.max(1, ...nets.map(Math.abs));
    nets.forEach((net, at) => {
      sizes[at] = LEAST + (MOST - LEAST) * Math.sqrt(Math.abs(net) / most);
      mark(discs[at], 'r', sizes[at].toFixed(1));
      mark(spots[at], 'data-pays', net < 0);
    });
  }
  function draw(flows, peak) {
    const kept = new Set(flows.map(flow => `${flow.from.code}-${flow.to.code}`));
    for (const { from, to, amount } of flows) {
      const key = `${from.code}-${to.code}`, width = 2 + 12 * Math.sqrt(amount / peak);
      const [shape, middle] = ribbon(from, to, width, sizes[from.at], sizes[to.at]);
      if (!shown.has(key)) {
        const motion = h('animateMotion', { dur: '3.6s', repeatCount: 'indefinite', path: middle,
          begin: `${-(from.code % 7) / 2}s` });
        shown.set(key, h('g.ribbon', h('path'), still ? null : h('circle', { r: 2.2 }, motion)));
        ribbons.append(shown.get(key));
      }
      mark(shown.get(key).firstChild, 'd', shape);
    }
    for (const [key, group] of shown) {
      if (kept.has(key)) continue;
      group.remove();
      shown.delete(key);
    }
  }
  const light = lit => shown.forEach((group, key) => group.classList.toggle('dim', !!lit && key !== lit));
  return { box, size, draw, light };
}

/** A cell for each pair, which lights up when its sum has grown. */
function pulse() {
  const cells = places.map((_, row) => places.map((__, column) =>
    h('rect', { x: column * 12, y: row * 12, width: 11, height: 11 })));
  let before = null;
  return [h('svg.pulse', { viewBox: '0 0 384 384', 'aria-hidden': 'true' }, cells), (rows, peak) => {
    rows.forEach((row, from) => row.forEach((amount, to) => {
      const cell = cells[from][to], shade = 0.06 + Math.min(0.94, Math.sqrt(amount / peak) * 0.7);
      mark(cell, 'opacity', from === to ? 0 : shade.toFixed(2));
      cell.classList.toggle('beat', !!before && amount > before[from][to]);
    }));
    before = rows;
  }];
}

/** The aid between provinces in the last minute. */
const lastMinute = () => activity.answer.flows.map(flow =>
  ({ from: placeOf(flow.payer), to: placeOf(flow.payee), amount: fen(flow.amount) }));

/** The sums of the months from January to now. */
async function yearSoFar(month) {
  const months = await Promise.all(monthsUntil(month, Number(month.slice(5))).map(one => clearingOf(one)));
  return table(months.flatMap(({ lines }) => lines)).flatMap((row, from) => row.map((amount, to) =>
    ({ from: places[from], to: places[to], amount })));
}

/** The answer: how much, and from where to where most of it. */
function sentence(flows, top, chosen, when, today) {
  const name = chosen && nameOf(chosen), state = 'well';
  if (!top.length) return { state, first: t(chosen ? 'flow.none.of' : 'flow.none', { when, name }), more: today };
  const part = key => about(sum(flows.filter(flow => flow[key] === chosen)));
  const first = chosen ? t('flow.of', { when, name, paid: part('from'), got: part('to') })
    : t('flow.first', { when, total: about(sum(flows)) });
  return { state, first, more: today + t('flow.most', { from: nameOf(top[0].from), to: nameOf(top[0].to) }) };
}

export async function flowPage([code = 'all', period = 'now'], { live }) {
  const present = monthAt(now()), last = monthsUntil(present, 2)[0], chosen = placeOf(code), isNow = period === 'now';
  const periods = [['now', t('flow.now')], [last, monthShort(last)], [present, monthShort(present)],
    ['year', t('flow.year')]];
  const when = isNow || period === 'year' ? t(`flow.${period}`) : monthName(period);
  if (isNow) await activity.ready();
  const fixed = isNow ? null : period === 'year' ? await yearSoFar(present) : (await clearingOf(period)).lines;
  const source = isNow ? activity : { old: () => false };

  const go = place => `#/flow/${place === chosen ? 'all' : place.code}/${period}`;
  const { box, size, draw, light } = picture(chosen, go), [grid, beat] = pulse(), [lead, say] = liveAnswer();
  const ranks = h('ol.ranks');
  let beats = 0;
  function refresh() {
    const flows = (fixed || lastMinute()).filter(flow =>
      flow.amount > 0 && (!chosen || flow.from === chosen || flow.to === chosen));
    const peak = Math.max(1, ...flows.map(flow => flow.amount)), rows = table(flows);
    const top = largest(flows, DRAWN);
    const today = isNow && !chosen ? t('flow.today', { count: count(activity.answer.payments_today) }) : '';
    say(source, page, sentence(flows, top, chosen, when, today));
    if (source.old()) return;
    size(rows);
    beat(rows, peak);
    if (beats++ % 3) return; // The order of the list changes slowly enough to be read.
    draw(top, peak);
    ranks.replaceChildren(...top.slice(0, LISTED).map(({ from, to, amount }) =>
      h('li', { onmouseenter: () => light(`${from.code}-${to.code}`), onmouseleave: () => light() },
        h('a', { href: `#/months/${/^2/.test(period) ? period : present}/${from.code}/${to.code}` },
          h('span', nameOf(from), h('i', ' → '), nameOf(to)), h('b', yuan(amount)),
          h('i.bar', { css: { width: `${amount / top[0].amount * 100}%` } })))));
  }

  const page = h('div.flow', lead,
    h('nav.choice', { 'aria-label': t('flow.period') }, periods.map(([id, word]) =>
      h('a', { href: `#/flow/${code}/${id}`, 'aria-current': id === period && 'true' }, word))),
    h('section', h('div.picture', box, grid), h('p.muted', t('flow.key')), h('p.muted', t('tile.others'), t('nation.map')),
      h('p.muted', t('flow.grid'), isNow && t('flow.beat'))),
    h('aside', h('h2', t('flow.yuan', { when })), ranks),
    period === 'year' ? command(`gongji statistics --until ${present}${addr()}`, t('flow.report'))
      : command(`gongji query positions ${isNow ? present : period}${addr()}`, isNow ? t('flow.month') : undefined));
  if (isNow) live(activity.watch(refresh));
  refresh();
  return page;
}
