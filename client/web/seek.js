// Finds payments by whatever a receipt has. The API finds a reference only with its institution, so the institutions of
// the latest payments are asked. The page says where it has looked.
import { latest, lookup, results } from './lookup.js';
import { find, ifAllowed } from './server.js';
import { isAmount, isReference } from './target.js';
import { amountOf } from './typed.js';
import { brief, t } from './words.js';

/** The latest payments that are compared, and the most institutions that are asked. */
const COMPARED = 300, ASKED = 40;

/** @typedef {Api.Payment} Payment */

/** @param {Payment} one The sums on its receipt, besides the personal share. */
const sums = one => [one.total, one.fund, one.cash, ...[one.own, ...one.legs].map(part => part && part.amount)];

/**
 * Finds payments by a reference, the number of a bill, or a sum.
 * @param {string} text
 */
export async function seek(text) {
  const amount = amountOf(text), shares = amount ? await latest(`&amount=${amount}`) : null;
  // Whoever writes the fen means an amount.
  if (shares && shares.latest.length && /\./.test(text)) return results(shares, { amount }, `&amount=${amount}`);
  /** @type {Payment[]} */
  const near = (await latest('', '', COMPARED)).latest;
  const wanted = isReference(text) && !isAmount(text) ? ASKED : 0;
  const codes = [...new Set(near.map(one => one.institution))].filter(Boolean).slice(0, wanted);
  /** @type {Array<{payments: Payment[]}|null>} */
  const replies = await Promise.all(codes.map(code =>
    find(`/v1/institutions/${code}/payments/${encodeURIComponent(text)}`).catch(ifAllowed)));
  const all = [...shares ? shares.latest : [], ...replies.flatMap(reply => reply ? reply.payments : []),
    ...near.filter(one => amount && sums(one).includes(amount))];
  const found = [...new Map(all.map(one => [one.payment, one])).values()].sort((a, b) => a.at < b.at ? 1 : -1);
  if (found.length === 1) location.replace(`#/payment/${found[0].payment}`);
  if (found.length) return results({ latest: found, older: '' }, { text });
  const looked = [
    shares && t(shares.older ? 'seek.shares' : 'seek.all', { count: brief(shares.searched, ' ') }),
    amount && near.length > 0 && t('seek.sums', { count: near.length }),
    codes.length > 0 && t('seek.asked', { count: codes.length }), wanted > 0 && t('seek.add', { text }),
    amount && t('seek.bills')];
  return lookup('payment', text, looked.filter(Boolean).join(''));
}
