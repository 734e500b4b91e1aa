// Reads texts and amounts as people type them.

/**
 * Writes full-width forms, dashes, quotes and spaces in one way, and leaves out the end of a sentence.
 * @param {string} text
 */
export const plain = text => text.normalize('NFKC')
  .replace(/[\u200b\u2060\ufeff]/g, '').replace(/[\u2010-\u2015\u2212]/g, '-')
  .replace(/[’`]/g, "'").replace(/\s+/g, ' ').replace(/[ 。、,;!?]+$/, '').trim();

/**
 * Reads an amount as the API writes it: `1029.53` for `¥1,029.53` or `1029.53元`. Empty if it is none.
 * @param {string} text
 */
export function amountOf(text) {
  const form = /^(?:[¥$]|rmb|cny|人民币)? ?(\d+|\d{1,3}(?:[, ]\d{3})+)(?:\.(\d\d?))? ?(?:元|圆|块钱?|yuan|rmb|cny)?整?$/i;
  const [, whole, part = ''] = form.exec(text) || [];
  return whole ? `${whole.replace(/\D/g, '').replace(/^0+(?=\d)/, '')}.${part.padEnd(2, '0')}` : '';
}
