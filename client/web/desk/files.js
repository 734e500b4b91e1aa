// Downloads files, such as the statement and the payment order. A failure shows its cause beside the buttons.
import { h, mark, put } from '../dom.js';
import { Problem } from '../server.js';
import { t } from '../words.js';
import { troubleWords } from './refusals.js';

/** The files of a month, by the names of their buttons. */
const FILES = { statement: 'statement.xlsx', order: 'order.xlsx', all: 'files.zip' };
/** The time for which the browser may still be saving a file. */
const SAVING_MS = 60_000;

/**
 * Asks for a file, however long it takes to write it. Fails with a `Problem`, also if the file is cut off.
 * @param {string} path
 * @param {RequestInit} [options]
 * @returns {Promise<{name: string, content: Blob}>}
 */
async function fetchFile(path, options) {
  const silent = () => Promise.reject(new Problem(0));
  const response = await fetch(path, { ...options, cache: 'no-store', redirect: 'manual' }).catch(silent);
  if (!response.ok) throw new Problem(response.status || 401, (await response.json().catch(() => ({}))).error);
  const [, name] = /filename="(.+?)"/.exec(response.headers.get('content-disposition') || '') || [];
  // A sign-on proxy answers with its own page when the session has ended.
  if (!name) throw new Problem(401);
  return { name, content: await response.blob().catch(silent) };
}

/** @type {(name: string, content: Blob) => void} */
function saveFile(name, content) {
  const href = URL.createObjectURL(content);
  h('a', { href, download: name }).dispatchEvent(new MouseEvent('click'));
  setTimeout(() => URL.revokeObjectURL(href), SAVING_MS);
}

/** @type {(files: Array<{label: string, path: string}>, options?: RequestInit) => Element} A button for each file. */
export function fileButtons(files, options) {
  const status = h('output');
  /** @type {(state: 'busy'|'saved'|'failed', words: string) => void} */
  const say = (state, words) => {
    mark(status, 'data-state', state);
    put(status, words);
  };
  /** @param {string} path */
  async function save(path) {
    if (status.dataset.state === 'busy') return;
    say('busy', t('download.busy'));
    try {
      const { name, content } = await fetchFile(path, options);
      saveFile(name, content);
      say('saved', t('download.saved', { name }));
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      say('failed', t('download.failed', { cause: troubleWords(problem) }));
    }
  }
  return h(
    'p.downloads',
    files.map(({ label, path }) => h('button', { type: 'button', onclick: () => save(path) }, label)),
    status,
  );
}

/** @type {(month: string, files?: Record<string, string>) => Element} The buttons for the files of a closed month. */
export const downloads = (month, files = FILES) =>
  fileButtons(
    Object.entries(files).map(([name, file]) => ({
      label: t(`download.${name}`),
      path: `/desk/statements/${month}/${file}`,
    })),
  );
