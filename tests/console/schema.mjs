// The messages of the HTTP API, as docs/openapi.json describes them.
import { readFileSync } from 'node:fs';

/** @typedef {{paths: {[path: string]: any}, components: {schemas: {[name: string]: any}}}} Api */

/** @returns {Api} The description, with the paths at which the pages ask for the same messages. */
export const readApi = () =>
  JSON.parse(readFileSync(new URL('../../docs/openapi.json', import.meta.url), 'utf8').replaceAll('"/v2/', '"/v1/'));

/** @type {(schema: any) => string|undefined} The name of the message or enumeration of a field, or of its items. */
const typeOf = schema => (schema?.items || schema)?.$ref?.split('/').pop();

/** @param {Api} api */
export const getPaths = api => Object.keys(api.paths).filter(path => api.paths[path].get);

/** @type {(api: Api, path: string) => string|undefined} The message that a path returns. */
export const answerOf = (api, path) => typeOf(api.paths[path].get.responses[200].content['application/json']?.schema);

/** @type {(api: Api, message?: string) => string[]} */
export const fieldsOf = (api, message = '') => Object.keys(api.components.schemas[message]?.properties || {});

/** @type {(api: Api, message: string, field: string) => string|undefined} */
export const typeOfField = (api, message, field) => typeOf(api.components.schemas[message].properties[field]);

/** @type {(api: Api, name?: string) => string[]} The values of an enumeration. Newer nodes may send others, so the description has them. */
export function valuesOf(api, name = '') {
  const { type, description } = api.components.schemas[name] || {};
  const values = type === 'string' ? description.match(/^[A-Z_]+(?=:)/gm) || [] : [];
  return values.filter((/** @type {string} */ value) => !value.endsWith('_UNSPECIFIED'));
}

/** @type {(api: Api, address: string) => string|undefined} The path that answers an address. */
export const pathOf = (api, address) =>
  getPaths(api).find(path => new RegExp(`^${path.replace(/\{\w+\}/g, '[^/]+')}$`).test(address));

/**
 * Finds `Message.field` for the names that lead to it in an answer. Returns nothing if the API has no such field.
 * @param {Api} api
 * @param {string} path
 * @param {string[]} names
 */
export function fieldAt(api, path, names) {
  let message = answerOf(api, path), field;
  for (const name of names) {
    if (!message || !fieldsOf(api, message).includes(name)) return undefined;
    field = `${message}.${name}`;
    message = typeOfField(api, message, name);
  }
  return field;
}
