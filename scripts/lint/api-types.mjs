// Prints the types of the API for the pages, as the global namespace `Api`: api-types.mjs TOOLS
// TOOLS is a folder in which openapi-typescript is installed.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { default: generate, astToString } = createRequire(`${process.argv[2]}/`)('openapi-typescript');
const api = JSON.parse(readFileSync('docs/openapi.json', 'utf8'));
// The check is for names. So no message has unknown fields, and whether a field is present is left to the pages' tests.
for (const schema of Object.values(api.components.schemas)) {
  if (schema.properties)
    Object.assign(schema, { additionalProperties: false, required: Object.keys(schema.properties) });
}

// A parameter also matches slashes, so the longest paths come first.
const queries = Object.keys(api.paths).filter(path => api.paths[path].get?.responses[200].content['application/json']);
const answers = queries
  .sort((a, b) => b.split('/').length - a.split('/').length)
  .map(path => {
    const pattern = path.replace('/v2/', '/v1/').replace(/\{\w+\}/g, '${string}');
    return `Path extends \`${pattern}\` | \`${pattern}?\${string}\` ? paths['${path}']['get']['responses'][200]['content']['application/json'] :`;
  });

console.log(`${astToString(await generate(api, { silent: true }))}
declare global { namespace Api {
  ${Object.keys(api.components.schemas)
    .map(name => `type ${name} = components['schemas']['${name}'];`)
    .join('\n')}
  /** What a page sends may leave any field out. */
  type Sent<T> = T extends Array<infer Item> ? Sent<Item>[] : T extends object ? { [Field in keyof T]?: Sent<T[Field]> } : T;
  /** Has the fields of every member of a union. */
  type AnyOf<T> = Record<T extends unknown ? (string extends keyof T ? never : keyof T) : never, any>;
  type AnswerTo<Path> = ${answers.join('\n')} any;
} }`);
