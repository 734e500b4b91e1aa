// Puts refusals of the ledger and errors of the desk into a clerk's words.
import { problemWords } from '../parts.js';
import { day, money, settings, t, textOf } from '../words.js';

/** Advice for programs: it names commands, fields, request ids, nodes or certificates. */
const TECHNICAL = /gongji|systemctl|[a-z]_[a-z]|请求编号|节点|证书|request id|node|certificate/i;

/** @param {{reason?: string}} refused A result or an error. */
export const reasonOf = refused => String(refused.reason || '').replace('REASON_', '');

/** @param {Array<string|false|undefined>} parts Joins them as sentences. */
export const sentences = parts => parts.filter(Boolean)
  .map(part => String(part).replace(/^[a-z]/, letter => letter.toUpperCase()).replace(/[。.]?$/, t('stop'))).join(t('reader.gap'));

/** @param {Api.Sent<Api.Hint>} hint What would have been possible. */
function hintWords(hint) {
  const amount = /** @type {const} */ (['at_most', 'exactly', 'missing']).find(key => hint[key]);
  return amount ? t(`hint.${amount}`, { amount: money(hint[amount]) }) : hint.from && t('hint.from', { day: day(hint.from) });
}

/** @param {Api.Sent<Api.Result>} refused A result or an error, with its reason in both languages. */
export function refusalWords(refused) {
  const texts = refused.reason_text || {}, advice = texts[`hint_${settings.lang}`] || '';
  const own = textOf(`refusal.${reasonOf(refused)}`), hint = hintWords(refused.hint || {});
  if (own) return sentences([own, hint]);
  return sentences([texts[settings.lang] || t('desk.failed'), hint || !TECHNICAL.test(advice) && advice]);
}

/** @param {import('../server.js').Problem} problem */
export const troubleWords = problem =>
  problem.error.reason_text ? refusalWords(problem.error) : sentences([problem.status > 403 ? t('desk.failed') : problemWords(problem)]);
