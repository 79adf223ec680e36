/** Validates the status, headers and body of HTTP responses against `openapi.json`. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { PROJECT } from './project.ts';

const FILE = join(PROJECT, 'src/beyond/http/openapi.json');

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
}

interface Described {
  readonly $ref?: string;
  readonly headers?: object;
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Operation {
  readonly parameters?: readonly { readonly in: string; readonly name: string }[];
  readonly responses: Readonly<Record<string, Described>>;
}

/** The contents of `openapi.json`. */
export const DESCRIPTION = JSON.parse(readFileSync(FILE, 'utf8')) as {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

/** Generic HTTP, caching and CORS headers, which `openapi.json` need not list. */
const OF_HTTP = 'date|connection|keep-alive|content-(?:type|length)|transfer-encoding';
const OF_BROWSERS = 'cache-control|vary|allow|x-.*|access-control-.*';
const OF_ANY_ANSWER = new RegExp(`^(?:${OF_HTTP}|${OF_BROWSERS})$`);

/** Returns a short description of each way in which a response differs from `openapi.json`. */
export function whatIsNotDescribed(
  method: string,
  path: string,
  { statusCode, headers }: IncomingMessage,
  body: unknown,
): readonly string[] {
  if (statusCode === 204 && 'content-length' in headers) return ['a length without a body'];
  const operation = DESCRIPTION.paths[path]?.[method === 'HEAD' ? 'get' : method.toLowerCase()];
  if (operation === undefined) return [];
  const said = resolved(operation.responses[`${statusCode}`]);
  if (said === undefined) return [`status ${statusCode}`];
  const known = Object.keys(said.headers ?? {}).map((name) => name.toLowerCase());
  const others = Object.keys(headers).filter(
    (it) => !OF_ANY_ANSWER.test(it) && !known.includes(it),
  );
  const type = `${headers['content-type'] ?? ''}`.replace(/;.*/, '');
  const schema = said.content?.[type]?.schema;
  const isKnown = type === '' || method === 'HEAD' || schema !== undefined;
  return [
    ...others.map((name) => `header ${name}`),
    ...(isKnown ? [] : [`content ${type}`]),
    ...(body === null || schema === undefined ? [] : wrongIn(body, schema, 'body')),
  ];
}

/** Resolves a `$ref` within `openapi.json`. Returns any other object unchanged. */
export function resolved<T extends { readonly $ref?: string }>(said: T | undefined): T | undefined {
  if (said?.$ref === undefined) return said;
  const steps = said.$ref.split('/').slice(1);
  return steps.reduce<unknown>(
    (at, step) => (at as Record<string, unknown>)[step],
    DESCRIPTION,
  ) as T;
}

function wrongIn(value: unknown, given: Schema, at: string): readonly string[] {
  const schema = resolved(given) as Schema;
  const types = [schema.type ?? []].flat();
  if (types.length > 0 && !types.some((type) => isOf(value, type))) return [`${at} is no ${types}`];
  if (schema.enum !== undefined && !schema.enum.includes(value)) return [`${at} is ${value}`];
  if (Array.isArray(value)) {
    return value.flatMap((item, index) => wrongIn(item, schema.items ?? {}, `${at}[${index}]`));
  }
  const { properties, required = [] } = schema;
  if (typeof value !== 'object' || value === null || properties === undefined) return [];
  const missing = required.filter((name) => !(name in value)).map((name) => `${at} has no ${name}`);
  const fields = Object.entries(value).flatMap(([name, field]) => {
    const known = properties[name];
    return known === undefined ? [`${at}.${name}`] : wrongIn(field, known, `${at}.${name}`);
  });
  return [...missing, ...fields];
}

function isOf(value: unknown, type: string): boolean {
  if (type === 'integer') return Number.isInteger(value);
  if (type === 'null') return value === null;
  if (type === 'array') return Array.isArray(value);
  if (type === 'object')
    return typeof value === 'object' && value !== null && !Array.isArray(value);
  return typeof value === type;
}
