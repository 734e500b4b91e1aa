// The clearing of a month as a matrix: rows pay, columns receive.
import { largest, lineOf } from './clearing.js';
import { h, put } from './dom.js';
import { badge } from './parts.js';
import { places } from './provinces.js';
import { nameOf, settings, shortOf, t, yuan } from './words.js';

/** The size of a cell, and of the edge with the names. */
const CELL = 19, EDGE = 26;
/** Provinces stand in six regions, by the first digit of their code. */
const start = place => EDGE + place.at * CELL + (place.code[0] - 1) * 5;
const SIDE = EDGE + 32 * CELL + 6 * 5;

function cell({ from, to, amount, state }, top) {
  const x = start(to), y = start(from), middle = { cx: x + 9, cy: y + 9 };
  if (from === to) return h('line.self', { x1: x + 6, y1: y + 9, x2: x + 12, y2: y + 9 });
  const shade = 0.05 + 0.95 * (Math.max(0, amount) / top) ** 0.42;
  return [
    h('rect.cell', { x, y, width: CELL - 1, height: CELL - 1, 'fill-opacity': shade.toFixed(2) }),
    ['due', 'unconfirmed', 'recall', 'disputed'].includes(state) && h('circle.plate', { ...middle, r: 6.5 }),
    state === 'due' && h('circle.due', { ...middle, r: 2.5 }),
    ['unconfirmed', 'recall'].includes(state) && h('circle.unconfirmed', { ...middle, r: 3 }),
    state === 'disputed' && h('path.disputed', { d: `M${x + 5.5} ${y + 5.5}l7 7m0 -7l-7 7` }),
  ];
}

/**
 * Draws the matrix, and a sentence above it that reads the cell under the pointer or the cursor. `chosen` has the payer
 * and the payee that are open, if any, and `home` is the province that the page is about.
 */
export function matrix(lines, chosen, home, go) {
  const read = h('p.read', { 'aria-live': 'polite' });
  const cross = [h('rect.cross'), h('rect.cross')], pick = h('rect.pick');
  const top = Math.max(1, ...lines.map(line => line.amount));
  let cursor = chosen || [home, places[0]];

  function say([from, to]) {
    const line = lineOf(lines, from, to);
    put(read, from === to ? t('months.read')
      : `${nameOf(from)} → ${nameOf(to)}  ${yuan(line.amount)}  ${t(`line.${line.state}`)}`);
    const lay = (rect, x, y, width, height) =>
      Object.entries({ x, y, width, height }).forEach(([key, value]) => rect.setAttribute(key, value));
    lay(cross[0], 0, start(from), SIDE, CELL - 1);
    lay(cross[1], start(to), 0, CELL - 1, SIDE);
    lay(pick, start(to) - 1, start(from) - 1, from === to ? 0 : CELL + 1, CELL + 1);
  }
  function find(event) {
    const box = svg.getBoundingClientRect(), scale = SIDE / box.width;
    const hit = at => places.find(place => at >= start(place) && at < start(place) + CELL);
    const to = hit((event.clientX - box.left) * scale), from = hit((event.clientY - box.top) * scale);
    return from && to && [from, to];
  }
  function move(event) {
    const step = { ArrowUp: [-1, 0], ArrowDown: [1, 0], ArrowLeft: [0, -1], ArrowRight: [0, 1] }[event.key];
    if (step) {
      event.preventDefault();
      cursor = cursor.map((place, axis) => places[(place.at + step[axis] + 32) % 32]);
      say(cursor);
    }
    if (event.key === 'Enter' && cursor[0] !== cursor[1]) go(cursor);
  }

  // Two letters are wider than a column, so they stand upright there.
  const turn = settings.lang === 'en' ? ' rotate(-90)' : '';
  const name = place => [`translate(${start(place) + 9} 13)${turn}`, `translate(13 ${start(place) + 9})`].map(transform =>
    h('text', { transform, dy: '.36em', 'data-own': place === home }, shortOf(place)));
  const svg = h('svg.matrix', {
    viewBox: `0 0 ${SIDE} ${SIDE}`, tabindex: 0, role: 'application', 'aria-label': t('months.matrix'),
    onpointermove: event => say(find(event) || cursor), onpointerleave: () => say(chosen || [home, home]),
    onclick: event => {
      const found = find(event);
      if (found && found[0] !== found[1]) go(found);
    },
    onkeydown: move,
  }, cross, places.map(name), places.map(from => places.map(to => cell(lineOf(lines, from, to), top))), pick);
  say(chosen || [home, home]);
  return [read, svg];
}

/** A line as a row of a table. */
export const lineRow = ({ amount, state }, href, name) => h('tr', h('td', h('a', { href }, name)),
  h('td.number', yuan(amount)), h('td', badge(state, t(`line.${state}`))));

/** The same as a table, which screen readers can read. It is built when it is opened. */
export function list(lines, link) {
  const rows = h('tbody');
  const fill = () => rows.firstChild || rows.append(...largest(lines).map(line =>
    lineRow(line, link(line), `${nameOf(line.from)} → ${nameOf(line.to)}`)));
  return h('details.list', { ontoggle: fill }, h('summary', t('months.list', { count: lines.length })),
    h('table', h('thead', h('tr', h('th', t('months.pair')), h('th.number', t('money')), h('th', t('state')))), rows));
}
