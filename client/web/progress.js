// Says how far clearing lines have come, in the words of the signed sheets.
import { city } from './areas.js';
import { h } from './dom.js';
import { directionOf, totalOf } from './lines.js';
import { bar } from './parts.js';
import { placeOf } from './provinces.js';
import { day, nameOf, t, word, yuan } from './words.js';

/** @typedef {import('./lines.js').AreaLine} AreaLine */
/** @typedef {import('./lines.js').Figures} Figures */

/** @type {(total: Figures) => object} */
const inYuan = total => Object.fromEntries(Object.entries(total).map(([name, amount]) => [name, yuan(amount)]));

/** @type {(total: Figures) => string} What the payer has paid, and to whom it owes the rest. */
export const payerWords = total => t(total.toFund ? 'progress.payer.fund' : 'progress.payer', inYuan(total));

/** @type {(total: Figures) => string} What the payee has, and what it still waits for. */
export const payeeWords = total => t(total.advanced ? 'progress.payee.fund' : 'progress.payee', inYuan(total));

/** @type {(name: string, amount: number, ...progress: unknown[]) => Element} */
export const balance = (name, amount, ...progress) => h('div.balance', h('span', name), h('b', yuan(amount)), progress);

/**
 * The payable and the receivable of a province or an area in a closed month, across its border.
 * @param {AreaLine[]} lines
 * @param {string} office
 */
export function balances(lines, office) {
  const owed = totalOf(lines.filter(line => directionOf(line, office) === 'payable'));
  const due = totalOf(lines.filter(line => directionOf(line, office) === 'receivable'));
  return [
    balance(t('months.owes'), owed.amount,
      bar([{ kind: 'own', value: owed.paid }, { kind: 'rest', value: owed.outstanding }]), h('p.muted', payerWords(owed))),
    balance(t('months.gets'), due.amount,
      bar([{ kind: 'held', value: due.advanced }, { kind: 'own', value: due.received }, { kind: 'rest', value: due.toPayee }]),
      h('p.muted', payeeWords(due))),
  ];
}

/** @type {(line: AreaLine) => Element[]} The recall that waits, and each dispute with its reason and its case number. */
export function remarks({ payer, payee, recall, disputes }) {
  const sentences = disputes.map(({ at, province, reason, file }) =>
    t('dispute', { day: day(at), name: nameOf(placeOf(province)), reason: word('dispute', reason, {}), file }));
  const sides = { from: nameOf(placeOf(payer)), to: nameOf(placeOf(payee)) };
  if (recall) sentences.unshift(t('progress.recall', { ...sides, amount: yuan(recall) }));
  return sentences.map(sentence => h('p.muted', sentence));
}

/** @type {(lines: AreaLine[]) => Element|null} The lines that have remarks, if any. */
export function remarkList(lines) {
  const found = lines.filter(line => line.recall || line.disputes.length);
  return found.length === 0 ? null : h('ul.disputes', found.map(line =>
    h('li', `${city(line.payer)} → ${city(line.payee)} ${yuan(line.amount)}`, remarks(line))));
}
