// The clearing between provinces. Amounts are fen.
import { placeOf, places } from './provinces.js';
import { get } from './server.js';
import { fen } from './words.js';

/**
 * @typedef {object} Line gongji.v1.ProvinceLine with amounts in fen: the lines between the areas of two provinces.
 * @property {import('./provinces.js').Place} from The payer.
 * @property {import('./provinces.js').Place} to The payee.
 * @property {'open'|'recall'|'paid'|'due'|'disputed'|'unconfirmed'|'none'} state
 */

function stateOf(line, closed) {
  if (!closed) return 'open';
  if (line.outstanding === 0) return 'paid';
  if (line.payer_confirmed === line.lines && line.payee_confirmed === line.lines) return 'due';
  return line.disputed ? 'disputed' : 'unconfirmed';
}

/**
 * Asks for the lines of a month.
 * @returns {Promise<{header: Object, lines: Line[]}>}
 */
export async function clearingOf(month, closed) {
  const { header, lines } = await get(`/v1/months/${month}/provinces`);
  return { header, lines: lines.map(line => {
    const sums = { amount: fen(line.amount), paid: fen(line.paid), outstanding: fen(line.outstanding) };
    const whole = { ...line, ...sums, from: placeOf(line.payer), to: placeOf(line.payee) };
    return { ...whole, state: stateOf(whole, closed) };
  }) };
}

/** Marks the pairs in which a recall waits. Only the lines between their areas tell that. */
export function withRecalls(lines, details) {
  const recalled = details.filter(one => one.recall);
  const waits = ({ from, to }) => recalled.some(({ payer, payee }) => placeOf(payer) === from && placeOf(payee) === to);
  return lines.map(line => waits(line) ? { ...line, state: 'recall' } : line);
}

/** The line of a pair. Without one, nothing is owed. */
export const lineOf = (lines, from, to) => lines.find(line => line.from === from && line.to === to) ||
  { from, to, amount: 0, lines: 0, state: 'none' };

/** The lines with the largest amounts. */
export const largest = (lines, number) => [...lines].sort((a, b) => b.amount - a.amount).slice(0, number);

/** The amounts as a table: a row for each payer, a column for each payee. */
export function table(lines) {
  const rows = places.map(() => places.map(() => 0));
  for (const { from, to, amount } of lines) rows[from.at][to.at] += amount;
  return rows;
}
