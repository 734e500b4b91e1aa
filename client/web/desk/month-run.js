// Puts a payment run and the bank's results into words: before they are sent, for their approver, and on their slip.
import { h } from '../dom.js';
import { Problem } from '../server.js';
import { count, fen, sum, t, yuan } from '../words.js';
import { worksAs } from './api.js';
import { fileButtons } from './files.js';
import { monthLink, monthWords } from './month-calendar.js';
import { payeeCell, payeesOf, payeeTable } from './month-payees.js';
import { figureCell } from './month-tables.js';
import { refusalWords } from './refusals.js';
import { fieldsOf, refusalOf } from './steps.js';

/** @typedef {import('./api.js').Item} Item */
/** @typedef {import('./explain.js').Explanation} Explanation */
/** @typedef {import('./month-payees.js').Payee & {amount: number, remark: string, refusal: string}} Entry Amounts are fen. */

/** The most rows that are in view beside the buttons. More are behind a summary. */
const SHOWN_ROWS = 5;
const WAITING = 'DISBURSEMENT_STATE_ORDERED';

/** @param {Item} item */
const monthOf = item => fieldsOf(item.steps[0]).month;

/** @type {(row: {area?: string, institution?: string, ordinal?: number}) => string} */
const keyOf = ({ area, institution, ordinal }) => `${area} ${institution} ${ordinal}`;

/** @param {Item} item The month's payees. An item can be read, and withdrawn, without them. */
const payeesFor = item =>
  payeesOf(monthOf(item)).catch(problem => (problem instanceof Problem ? undefined : Promise.reject(problem)));

/** @param {import('./api.js').Step} step */
function refusalText(step) {
  const refused = refusalOf(step);
  return refused ? refusalWords(refused) : '';
}

/** @param {Entry[]} entries */
function table(entries) {
  const rows = payeeTable(entries, ['amount'], ['state'], entry =>
    h('tr', payeeCell(entry), figureCell(entry.amount), h('td.parties', entry.refusal || entry.remark)),
  );
  const summary = h('summary', t('run.all', { count: count(entries.length) }));
  return entries.length <= SHOWN_ROWS ? rows : h('details', summary, rows);
}

/** @type {(entries: {amount: number}[]) => string} */
const totalWords = entries => t('run.total', { count: count(entries.length), amount: yuan(sum(entries)) });

/** @param {Item} item */
const backOf = item => ({ href: monthLink(monthOf(item), 'payees'), label: t('run.back') });

/** @type {(item: Item) => Promise<Explanation>} */
async function explainRun(item) {
  const payees = await payeesFor(item);
  const rows = new Map([...(payees?.rows || [])].map(row => [row.institution, row]));
  const states = new Map(payees?.disbursements.map(row => [keyOf(row), row.state]));
  const isSent = item.state === 'done' || item.state === 'partly_done';
  const entries = item.steps.map(step => {
    const { area, institution, ordinal, amount } = fieldsOf(step);
    const state = isSent && states.get(keyOf({ area, institution, ordinal }));
    const remark = fen(amount) === 0 ? t('run.empty') : state ? t(`payees.${state}`) : '';
    const { name = '', suspension = null } = rows.get(institution) || {};
    const suspended = state === WAITING && suspension ? t('payees.suspended', { file: suspension }) : '';
    return { area, institution, name, amount: fen(amount), remark, suspended, refusal: refusalText(step) };
  });
  const transfers = entries.filter(entry => entry.amount > 0 && !entry.refusal);
  const leftOut = entries.filter(entry => entry.refusal);
  const later = isSent ? 0 : (payees?.orders || 0) - entries.length;
  const formats = ['xlsx', 'csv'].map(format => ({
    label: t(`run.${format}`),
    path: `/desk/runs/${item.id}/${format}`,
  }));
  const stopped = entries
    .filter(entry => entry.suspended)
    .map(entry => h('p.warning', t('run.suspended', { payee: entry.name || entry.institution, why: entry.suspended })));
  const hasFile = isSent && transfers.length > 0 && worksAs('finance', 'approver', 'auditor');
  return {
    will: [
      t(transfers.length ? 'run.will' : 'run.will.nothing', { total: totalWords(transfers) }),
      later > 0 && t('run.later', { count: count(later) }),
      !!payees?.is_first && h('b', t('run.first')),
      transfers.length > 0 && t('run.once'),
    ],
    facts: [
      [t('entry.month'), monthWords(monthOf(item))],
      [t('run.sum'), totalWords(transfers)],
      leftOut.length > 0 && [t('run.left'), t('run.left.more', { total: totalWords(leftOut) })],
    ],
    details: h('div.entries', stopped, hasFile && fileButtons(formats), table(entries)),
    notes: [transfers.length > 0 && t('run.next')],
    back: backOf(item),
  };
}

/** @type {(item: Item) => Promise<Explanation>} */
async function explainResults(item) {
  const payees = await payeesFor(item);
  const ordered = new Map(payees?.disbursements.map(row => [keyOf(row), row]));
  const entries = item.steps.map(step => {
    const { area, institution, ordinal, failed } = fieldsOf(step);
    const { name = '', amount = '0.00' } = ordered.get(keyOf({ area, institution, ordinal })) || {};
    const remark = t(`payees.DISBURSEMENT_STATE_${failed ? 'FAILED' : 'PAID'}`);
    return { area, institution, name, amount: fen(amount), failed: !!failed, remark, refusal: refusalText(step) };
  });
  /** @param {boolean} failed */
  function wordsFor(failed) {
    const found = entries.filter(entry => entry.failed === failed && !entry.refusal);
    return payees ? totalWords(found) : count(found.length);
  }
  const answered = new Set(item.steps.map(step => keyOf(fieldsOf(step))));
  const unanswered = (payees?.disbursements || []).filter(row => row.state === WAITING && !answered.has(keyOf(row)));
  const hasFailures = entries.some(entry => entry.failed);
  return {
    will: [t('run.results.will'), hasFailures && h('b', t('run.results.failed'))],
    facts: [
      [t('entry.month'), monthWords(monthOf(item))],
      [t('payees.DISBURSEMENT_STATE_PAID'), wordsFor(false)],
      [t('payees.DISBURSEMENT_STATE_FAILED'), wordsFor(true)],
      unanswered.length > 0 && [
        t(`payees.${WAITING}`),
        totalWords(unanswered.map(row => ({ amount: fen(row.amount) }))),
      ],
    ],
    // The failures come first, because they are paid again.
    details: payees && h('div.entries', table(entries.sort((one, other) => Number(other.failed) - Number(one.failed)))),
    back: backOf(item),
  };
}

/** @param {Item} item */
const subject = item => `${monthOf(item)}${t('comma')}${t('run.payees', { count: count(item.steps.length) })}`;

/** @type {Record<string, import('./explain.js').TypeWords>} */
export const runTypes = {
  order_disbursement: { subject, explain: explainRun },
  report_disbursement: { subject, explain: explainResults },
};
