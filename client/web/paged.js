// What lists share: a table with the newest rows and a button for older ones, and the link to a person.
import { h } from './dom.js';
import { get } from './server.js';
import { short, t } from './words.js';

/** The number of rows that are asked for at a time. */
const ROWS = 20;

/** @param {string} person */
export const link = person => h('a', { href: `#/person/${person}`, title: person }, h('code', short(person)));

/**
 * Returns false if the list is empty.
 * @template Row
 * @param {string} path Its last part names the field with the rows.
 * @param {(one: Row) => *} rowOf
 * @param {Element} [head]
 */
export async function pagedTable(path, rowOf, head) {
  const [, field] = /(\w+)\?/.exec(path) || [];
  const body = h('tbody');
  const more = h('button', { type: 'button', onclick: add }, t('person.more'));
  let token = '';
  async function add() {
    const before = body.childElementCount;
    more.toggleAttribute('disabled', true);
    try {
      // A page may be empty although more follow.
      do {
        const page = await get(`${path}&page_size=${ROWS}&page_token=${encodeURIComponent(token)}`);
        body.append(...(await Promise.all(page[field].map(rowOf))).flat());
        token = page.next_page_token;
      } while (token && body.childElementCount === before);
      more.toggleAttribute('hidden', !token);
    } finally {
      more.toggleAttribute('disabled', false);
    }
  }
  await add();
  return body.childElementCount > 0 && h('div', h('table', head && h('thead', head), body), more);
}
