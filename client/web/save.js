// Saves files from the browser: lists as csv, and receipts.
import { h, put } from './dom.js';
import { problemWords } from './parts.js';
import { Problem } from './server.js';

/**
 * Writes a cell as the statements do. A tab keeps a spreadsheet from running a text that begins like a formula, and from
 * reading an id such as `10-1` or `007` as a date or a number. Amounts have a point.
 * @param {string} text
 */
const cell = text => `"${text.replace(/^[=+@-]/, '\t$&').replace(/^\d[\dE/-]*$/i, '$&\t').replace(/"/g, '""')}"`;

/**
 * Writes rows as csv. Excel needs the byte order mark to read it as UTF-8.
 * @param {string[][]} rows
 */
export const csv = rows => `\ufeff${rows.map(row => `${row.map(cell).join(',')}\r\n`).join('')}`;

/**
 * A button that saves a file. If its text cannot be had, nothing is saved, and the reason stands beside the button.
 * @param {string} word
 * @param {string} name
 * @param {() => Promise<string>} text
 */
export function saveButton(word, name, text) {
  const failure = h('output');
  const button = h('button', { type: 'button', onclick: async () => {
    button.toggleAttribute('disabled', true);
    put(failure, '');
    try {
      const href = URL.createObjectURL(new Blob([await text()], { type: 'application/octet-stream' }));
      h('a', { href, download: name }).dispatchEvent(new MouseEvent('click'));
      setTimeout(() => URL.revokeObjectURL(href), 60_000);
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      put(failure, problemWords(problem));
    } finally {
      button.toggleAttribute('disabled', false);
    }
  } }, word);
  return h('span.save', button, failure);
}
