// Clearing lines and their sums, as the signed sheets have them (client/statement). No other module divides an amount
// between the payee and the prepayment fund. Amounts are fen.
import { getAll } from './server.js';
import { fen, sum } from './words.js';

/**
 * @typedef {object} Figures
 * @property {number} amount
 * @property {number} advanced What the payee has from the fund of the payer's province.
 * @property {number} paid What the payer has paid, to the fund and to the payee.
 * @property {number} outstanding What the payer still owes: `toPayee` and `toFund`.
 * @property {number} toFund What must still go back to the fund. Payments go there first.
 * @property {number} toPayee What the payee still waits for.
 * @property {number} received What the payee has from the payer, beside the advance.
 * @property {number} recall What the payer wants to take back. It counts as paid until the payee confirms that.
 *
 * @typedef {{at: string, province: string, reason: string, file: string}} Dispute
 * @typedef {Figures & {payer: string, payee: string, payerConfirmed: boolean, payeeConfirmed: boolean,
 *   disputes: Dispute[]}} AreaLine gongji.v1.ClearingLine: what one area owes another for a month.
 * @typedef {'payable'|'receivable'|'inside'} Direction
 */

/** @type {Array<keyof Figures>} */
const FIGURES = ['amount', 'advanced', 'paid', 'outstanding', 'toFund', 'toPayee', 'received', 'recall'];
/** @type {Direction[]} In the order of the sheets. */
export const DIRECTIONS = ['payable', 'receivable', 'inside'];

/**
 * Divides the amount of a line.
 * @type {(amount: number, advanced?: number, paid?: number, recall?: number) => Figures}
 */
function figures(amount, advanced = 0, paid = 0, recall = 0) {
  const outstanding = amount - paid;
  const toFund = Math.max(0, advanced - paid);
  const toPayee = outstanding - toFund;
  return { amount, advanced, paid, outstanding, toFund, toPayee, received: amount - advanced - toPayee, recall };
}

/** @type {(message: any) => AreaLine} Reads a line of the API. */
export const readLine = message => ({
  payer: message.payer,
  payee: message.payee,
  payerConfirmed: message.payer_confirmed,
  payeeConfirmed: message.payee_confirmed,
  disputes: message.disputes,
  ...figures(fen(message.amount), fen(message.advanced), fen(message.paid), fen(message.recall || '0.00')),
});

/** @type {(month: string, filter: string) => Promise<AreaLine[]>} Asks for lines of a closed month. */
export const linesWhere = async (month, filter) =>
  (await getAll(`/v1/months/${month}/clearing?${filter}`, 'lines')).map(readLine);

/** @type {(month: string, office: string) => Promise<AreaLine[]>} Asks for the lines of a province or of an area. */
export const linesOf = (month, office) => linesWhere(month, `${office.length === 2 ? 'province' : 'area'}=${office}`);

/**
 * The lines that an open month would have if it were closed now. Refunds beyond the payments count the other way.
 * @param {Array<{payer: string, payee: string, owed: string}>} obligations
 * @returns {AreaLine[]}
 */
export function preliminaryLines(obligations) {
  /** @type {(sums: Map<string, number>, key: string, amount: number) => unknown} */
  const add = (sums, key, amount) => sums.set(key, (sums.get(key) || 0) + amount);
  const owed = new Map();
  for (const one of obligations) add(owed, `${one.payer} ${one.payee}`, fen(one.owed));
  const amounts = new Map();
  for (const [pair, net] of owed) {
    if (net) add(amounts, net > 0 ? pair : pair.split(' ').reverse().join(' '), Math.abs(net));
  }
  return [...amounts].map(([pair, amount]) => {
    const [payer, payee] = pair.split(' ');
    return { payer, payee, payerConfirmed: false, payeeConfirmed: false, disputes: [], ...figures(amount) };
  });
}

/** @type {(line: AreaLine) => boolean} True if both sides have confirmed it. */
export const isConfirmed = line => line.payerConfirmed && line.payeeConfirmed;

/** @type {(line: AreaLine) => 'recall'|'paid'|'due'|'disputed'|'unconfirmed'} The state of a line of a closed month. */
export function stateOf(line) {
  if (line.recall) return 'recall';
  if (line.outstanding === 0) return 'paid';
  if (isConfirmed(line)) return 'due';
  return line.disputes.length ? 'disputed' : 'unconfirmed';
}

/** @type {(lines: Figures[]) => Figures} */
export const totalOf = lines =>
  /** @type {Figures} */ (Object.fromEntries(FIGURES.map(name => [name, sum(lines, name)])));

/**
 * The columns of the payment order, which pays only what both sides have confirmed.
 * @type {(lines: AreaLine[]) => {unconfirmed: number, toPayee: number, toFund: number}}
 */
export function orderOf(lines) {
  const { toPayee, toFund } = totalOf(lines.filter(isConfirmed));
  return { unconfirmed: totalOf(lines).outstanding - toPayee - toFund, toPayee, toFund };
}

/**
 * The direction of a line for a province or an area, whose code begins those of its own areas.
 * @type {(line: {payer: string, payee: string}, office: string) => Direction}
 */
export function directionOf({ payer, payee }, office) {
  if (!payer.startsWith(office)) return 'receivable';
  return payee.startsWith(office) ? 'inside' : 'payable';
}

/**
 * Groups lines as the rows of the payment order: by direction, then by the province at their other end.
 * @template {{payer: string, payee: string}} T
 * @param {T[]} lines
 * @param {string} office
 * @returns {Array<{direction: Direction, province: string, lines: T[]}>}
 */
export function byProvince(lines, office) {
  const groups = new Map();
  for (const line of lines) {
    const direction = directionOf(line, office);
    const province = (direction === 'receivable' ? line.payer : line.payee).slice(0, 2);
    const key = `${DIRECTIONS.indexOf(direction)}${province}`;
    if (!groups.has(key)) groups.set(key, { direction, province, lines: [] });
    groups.get(key).lines.push(line);
  }
  return [...groups.keys()].sort().map(key => groups.get(key));
}
