// The picture of the story: her money in three places, as Jiangsu's book has it, and below it the nodes. Its elements
// last, so that changes can be seen to happen.
import { h, mark, put } from '../../../../../client/web/dom.js';
import { fen, money, reader, t, yuan } from './words.js';

/** @typedef {import('./records.js').Book} Book */
/** @typedef {{ name: Record<string, string>, state: string, unused: string | null }} Copy A node, and his quota there. */

const ICONS = {
  account: 'M4 8h16v11H4zM4 8l12-4v4M15 13.5h2',
  quota: 'M12 4a4 4 0 1 0 0 8a4 4 0 0 0 0-8M4.5 20c1-7 14-7 15 0',
  hospital: 'M9.5 4h5v5.5H20v5h-5.5V20h-5v-5.5H4v-5h5.5z',
  node: 'M4 5h16v6H4zM4 13h16v6H4zM7 8h2M7 16h2',
};
/** The coins that travel with an amount. */
const COINS = 6;

/** @param {keyof typeof ICONS} name */
const icon = name => h('svg', { viewBox: '0 0 24 24', 'aria-hidden': 'true' }, h('path', { d: ICONS[name] }));

const stations = /** @type {const} */ (['account', 'quota', 'hospital']).map(name => {
  const title = h('h2'), amount = h('b'), unit = h('i'), more = h('p'), part = h(`i.${name}`);
  return { name, title, amount, unit, more, part, box: h(`div.station.${name}`, icon(name), title, h('strong', amount, unit), more) };
});
const pipes = [h('div.pipe'), h('div.pipe')], bond = h('span.bond');
const caption = h('h2'), health = h('p.health'), copies = h('ul.copies');

/** The whole picture. */
export const stage = h('section.stage',
  h('div.money', stations.map(({ box }) => box), pipes, bond, h('div.shares', stations.map(({ part }) => part))),
  h('div.cluster', h('header', caption, health), copies));

/** Draws her money. @param {Book} book @param {boolean} isBound */
export function showMoney(book, isBound) {
  [book.free, book.frozen, book.spent].forEach((figure, at) => {
    const { name, title, amount, unit, more, part, box } = stations[at];
    put(title, t(name));
    put(amount, money(figure));
    put(unit, t('yuan'));
    put(more, t(`${name}.more`));
    mark(box, 'data-empty', figure === '0.00');
    part.style.flexGrow = String(fen(figure));
  });
  mark(stage, 'data-bound', isBound);
  put(bond, t(isBound ? 'bound' : 'unbound'));
}

/** Takes the last amounts off the pipes. */
export const rest = () => pipes.forEach(pipe => pipe.replaceChildren());

/**
 * Lets the difference between two states of her account travel along the pipes. Its amount stays there.
 * @param {Book} before
 * @param {Book} after
 */
export function move(before, after) {
  [fen(before.free) - fen(after.free), fen(after.spent) - fen(before.spent)].forEach((moved, at) => {
    if (!moved) return;
    const amount = money(yuan(moved < 0n ? -moved : moved));
    const coins = Array.from({ length: COINS }, (_, coin) => h('i.coin', { css: { '--coin': coin } }));
    mark(pipes[at], 'data-back', moved < 0n);
    pipes[at].replaceChildren(...coins, h('b.moved', moved < 0n ? `← ${amount}` : `${amount} →`));
  });
}

/** Draws the nodes. @param {Copy[]} nodes */
export function showNodes(nodes) {
  while (copies.children.length < nodes.length) copies.append(h('li', icon('node'), h('b'), h('span'), h('strong')));
  nodes.forEach((node, at) => {
    const tile = copies.children[at], [, name, role, figure] = tile.children;
    mark(tile, 'data-state', node.state);
    put(name, node.name[reader.lang]);
    put(role, t(node.state));
    put(figure, node.unused ? money(node.unused) : '–');
  });
  const count = nodes.filter(node => node.state !== 'down').length;
  const state = !nodes.some(node => node.state === 'leader') ? 'electing' : count < nodes.length ? 'reduced' : 'whole';
  put(caption, t('nodes'));
  mark(health, 'data-state', state);
  put(health, count ? t(state, { count: String(count) }) : '');
}
