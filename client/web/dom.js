// Makes elements, and changes only what is new in them.

/**
 * @template Name
 * @typedef {Name extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[Name] : HTMLElement} Named
 */

const drawn = new Set(['svg', 'g', 'path', 'rect', 'circle', 'line', 'text', 'animateMotion']);

/**
 * Makes an element: `h('a.tile', { href }, 'text', child)`. Texts never become markup. Styles (`css`) are set through
 * the object model, because the content security policy forbids them in markup.
 * @template {string} Tag
 * @param {Tag} tag The name, with classes after dots.
 * @param {...*} rest The attributes and listeners, if any, then the children.
 * @returns {Named<Tag extends `${infer Name}.${string}` ? Name : Tag>}
 */
export function h(tag, ...rest) {
  const [name, ...classes] = tag.split('.');
  const node = drawn.has(name)
    ? document.createElementNS('http://www.w3.org/2000/svg', name)
    : document.createElement(name);
  if (classes.length) node.setAttribute('class', classes.join(' '));
  const given = rest[0] && Object.getPrototypeOf(rest[0]) === Object.prototype ? rest.shift() : {};
  for (const [key, value] of Object.entries(given)) {
    if (value == null || value === false) continue;
    if (key.startsWith('on')) node.addEventListener(key.slice(2), value);
    else if (key === 'css') Object.entries(value).forEach(([rule, set]) => node.style.setProperty(rule, set));
    else node.setAttribute(key, value === true ? '' : value);
  }
  node.append(...rest.flat(Infinity).filter(kid => kid != null && kid !== false).map(kid =>
    typeof kid === 'string' ? glue(kid) : kid));
  return node;
}

/** Keeps a figure and its Chinese unit on one line. */
const glue = text => text.replace(/(\d) (?=[\u4e00-\u9fff])/g, '$1\u00a0').replace(/([万亿])元/g, '$1\u2060元');

/** Writes a text if it is new. */
export function put(node, text) {
  const next = glue(String(text));
  if (node.textContent !== next) node.textContent = next;
}

/** Sets an attribute if its value is new. */
export function mark(node, key, value) {
  if (node.getAttribute(key) !== String(value)) node.setAttribute(key, value);
}
