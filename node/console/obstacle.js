// The words for the reasons why money does not pay. The ledger finds the reasons.
import { day, donorOf, t, textOf, word } from './words.js';

/** @typedef {{[field: string]: any}} Obstacle gongji.v1.Obstacle */

/** @param {string} reason A value of gongji.v1.Reason. */
export function ruleWords(reason) {
  const name = reason.replace('REASON_', '');
  return textOf(`obstacle.${name}`) || t(`passed.${name}`);
}

/** @param {Obstacle} obstacle */
export function obstacleWords({ kind, reason, release_cause: cause, finished_at: at }) {
  if (kind === 'OBSTACLE_KIND_RULE') return ruleWords(reason);
  return word('obstacle', kind, at ? { day: day(at), cause: word('cause', cause) } : {});
}

/**
 * The words with the source in front of them.
 * @param {Obstacle} obstacle
 */
export function whoseObstacle(obstacle) {
  const who = obstacle.relation ? donorOf(obstacle) : obstacle.reason && t('part.own'), why = obstacleWords(obstacle);
  const text = who ? t('obstacle', { who, why }) : why;
  return text.charAt(0).toUpperCase() + text.slice(1);
}
