// The words for the reasons why money does not pay. The ledger finds the reasons.
import { day, donorOf, fen, settings, t, textOf, word } from './words.js';

/**
 * The page's own words for a reason, or else those that the node has sent with it.
 * @param {string} reason A value of gongji.v1.Reason.
 * @param {Pick<Api.Obstacle, 'reason_text'>} [message] The message that has the reason.
 */
export function ruleWords(reason, message) {
  const name = reason.replace('REASON_', ''), sent = message?.reason_text?.[settings.lang];
  return textOf(`obstacle.${name}`) || textOf(`passed.${name}`) || sent || name;
}

/** @param {Api.Obstacle} obstacle gongji.v1.Obstacle */
export function obstacleWords(obstacle) {
  const { kind, reason, release_cause: cause, finished_at: at } = obstacle;
  if (kind === 'OBSTACLE_KIND_RULE') return ruleWords(reason, obstacle);
  return word('obstacle', kind, at ? { day: day(at), cause: word('cause', cause) } : {});
}

/** @param {string} text */
const capital = text => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {Api.Skipped} skipped gongji.v1.Skipped: a relative who was passed over. */
export const skippedWords = skipped => capital(t('obstacle', { who: donorOf(null), why: ruleWords(skipped.reason, skipped) }));

/** @param {Api.Obstacle} obstacle True if it is about the patient's own account. */
const isOwn = ({ relation, kind, reason }) => !relation && kind !== 'OBSTACLE_KIND_NO_RELATION' && reason !== 'REASON_BILL_RECOVERED';

/** @type {(obstacle: Api.Obstacle, own: string) => string} One reason, with its source in front of it. */
function whyCash(obstacle, own) {
  // The ledger knows that an account was empty only if it has taken the last of its money.
  if (obstacle.kind === 'OBSTACLE_KIND_NO_OWN_MONEY') return t(fen(own) ? 'own.used_up' : 'own.unused');
  const who = obstacle.relation ? donorOf(obstacle) : isOwn(obstacle) && t('part.own'), why = obstacleWords(obstacle);
  return capital(who ? t('obstacle', { who, why }) : why);
}

/**
 * The reasons why a part of a bill is left to pay.
 * @param {Api.Obstacle[]} obstacles
 * @param {boolean} isRevised A revision never asks the own account.
 * @param {string} [own] What the own account has paid.
 */
export const reasonsFor = (obstacles, isRevised, own = '0.00') =>
  obstacles.filter(obstacle => !isRevised || !isOwn(obstacle)).map(obstacle => whyCash(obstacle, own));
