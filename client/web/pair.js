// Two provinces in a month: both directions, and how far each has come.
import { lineOf } from './clearing.js';
import { h } from './dom.js';
import { totalOf } from './lines.js';
import { bar, facts, section } from './parts.js';
import { payeeWords, payerWords, remarkList } from './progress.js';
import { placeOf } from './provinces.js';
import { getAll } from './server.js';
import { fen, nameOf, sum, t, word, yuan } from './words.js';

/** The uses of money, with the colours of their parts. */
const USES = [['USE_INSTITUTION', 'first'], ['USE_PHARMACY', 'second'], ['USE_RESIDENT_PREMIUM', 'third'],
  ['USE_CARE_PREMIUM', 'fourth'], ['USE_OTHER', 'fifth']];

/** The steps of a direction. A step that some lines have taken shows their number. */
function ladder(line, closed) {
  const part = (key, done, values) => ({ name: t(key, values), done, all: line.lines });
  const steps = [
    part('step.closed', closed ? line.lines : 0),
    part('step.confirmed', line.payer_confirmed, { name: nameOf(line.from) }),
    part('step.confirmed', line.payee_confirmed, { name: nameOf(line.to) }),
    part('step.paid', line.state === 'paid' ? line.lines : 0),
  ];
  return h('ol.ladder', steps.map(({ name, done, all }) => h('li', { 'data-done': all > 0 && done === all },
    done === all ? `✓ ${name}` : done ? `${name} ${done}/${all}` : `○ ${name}`)));
}

/** One direction. The payee has what the payer's fund has advanced, so that part goes back to the fund. */
function side(line, details) {
  const lines = details.filter(one => placeOf(one.payer) === line.from), total = totalOf(lines);
  const said = (place, words) => h('p.muted', t('pair.side', { name: nameOf(place), words }));
  return h('section.side', h('h2', t('pair.owes', { from: nameOf(line.from), to: nameOf(line.to) })),
    h('strong.figure', yuan(line.amount)), line.lines > 0 && ladder(line, line.state !== 'open'),
    lines.length > 0 && [said(line.from, payerWords(total)), said(line.to, payeeWords(total))],
    line.disputed > 0 && h('p.muted', t('pair.disputes', { count: line.disputed })), remarkList(lines));
}

/** The payer's sums by use, from the obligations of its areas. */
async function byUse(month, from, to) {
  const filter = `payer_province=${from.code}&payee_province=${to.code}`;
  const obligations = await getAll(`/v1/months/${month}/obligations?${filter}`, 'obligations');
  const uses = USES.map(([use, kind]) => ({ use, kind,
    value: sum(obligations.filter(one => one.usage === use), one => fen(one.owed)) }));
  const found = uses.filter(use => use.value);
  return found.length > 0 && section(t('pair.uses', { name: nameOf(from) }), bar(found),
    facts(found.map(({ use, kind, value }) => [[h(`i.dot.${kind}`), word('use', use)], yuan(value)])));
}

/** The details of a pair, for the side of the page. */
export async function pair({ month, lines, details }, [from, to]) {
  const there = lineOf(lines, from, to), back = lineOf(lines, to, from), net = there.amount - back.amount;
  return [
    h('p.back', h('a', { href: `#/months/${month}` }, t('pair.back'))),
    [there, back].map(line => side(line, details)),
    section(t('pair.net'), h('p', net === 0 ? t('pair.even')
      : [t('pair.pays', { name: nameOf(net > 0 ? from : to) }), h('b', yuan(Math.abs(net)))])),
    await byUse(month, from, to),
  ];
}
