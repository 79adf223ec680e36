/** Validates the status, headers and body of HTTP responses against `openapi.json`. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { PROJECT } from './project.ts';

const FILE = join(PROJECT, 'src/io/http/openapi.json');

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
}

interface ResponseSpec {
  readonly $ref?: string;
  readonly headers?: object;
  readonly content?: Readonly<Record<string, { readonly schema: Schema }>>;
}

interface Operation {
  readonly parameters?: readonly { readonly in: string; readonly name: string }[];
  readonly responses: Readonly<Record<string, ResponseSpec>>;
}

/** The contents of `openapi.json`. */
export const OPENAPI_SPEC = JSON.parse(readFileSync(FILE, 'utf8')) as {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
};

/** Generic HTTP, caching and CORS headers, which `openapi.json` need not list. */
const HTTP_HEADERS = 'date|connection|keep-alive|content-(?:type|length)|transfer-encoding';
const BROWSER_HEADERS = 'cache-control|vary|allow|x-.*|access-control-.*';
const GENERIC_HEADER = new RegExp(`^(?:${HTTP_HEADERS}|${BROWSER_HEADERS})$`);

/** Returns a short description of each way in which a response differs from `openapi.json`. */
export function findOpenApiMismatches(
  method: string,
  path: string,
  { statusCode, headers }: IncomingMessage,
  body: unknown,
): readonly string[] {
  if (statusCode === 204 && 'content-length' in headers) return ['a length without a body'];
  const operation = OPENAPI_SPEC.paths[path]?.[method === 'HEAD' ? 'get' : method.toLowerCase()];
  if (operation === undefined) return [];
  const spec = resolveRef(operation.responses[`${statusCode}`]);
  if (spec === undefined) return [`status ${statusCode}`];
  const documented = Object.keys(spec.headers ?? {}).map((name) => name.toLowerCase());
  const undocumented = Object.keys(headers).filter(
    (name) => !GENERIC_HEADER.test(name) && !documented.includes(name),
  );
  const type = `${headers['content-type'] ?? ''}`.replace(/;.*/, '');
  const schema = spec.content?.[type]?.schema;
  const isKnown = type === '' || method === 'HEAD' || schema !== undefined;
  return [
    ...undocumented.map((name) => `header ${name}`),
    ...(isKnown ? [] : [`content ${type}`]),
    ...(body === null || schema === undefined ? [] : validateSchema(body, schema, 'body')),
  ];
}

/** Resolves a `$ref` within `openapi.json`. Returns any other object unchanged. */
export function resolveRef<T extends { readonly $ref?: string }>(
  node: T | undefined,
): T | undefined {
  if (node?.$ref === undefined) return node;
  const steps = node.$ref.split('/').slice(1);
  return steps.reduce<unknown>(
    (parent, step) => (parent as Record<string, unknown>)[step],
    OPENAPI_SPEC,
  ) as T;
}

function validateSchema(value: unknown, schemaOrRef: Schema, path: string): readonly string[] {
  const schema = resolveRef(schemaOrRef) as Schema;
  const types = [schema.type ?? []].flat();
  if (types.length > 0 && !types.some((type) => hasType(value, type)))
    return [`${path} is not of type ${types}`];
  if (schema.enum !== undefined && !schema.enum.includes(value)) return [`${path} is ${value}`];
  if (Array.isArray(value)) {
    return value.flatMap((item, index) =>
      validateSchema(item, schema.items ?? {}, `${path}[${index}]`),
    );
  }
  const { properties, required = [] } = schema;
  if (typeof value !== 'object' || value === null || properties === undefined) return [];
  const missing = required
    .filter((name) => !(name in value))
    .map((name) => `${path} has no ${name}`);
  const fields = Object.entries(value).flatMap(([name, field]) => {
    const fieldSchema = properties[name];
    return fieldSchema === undefined
      ? [`${path}.${name}`]
      : validateSchema(field, fieldSchema, `${path}.${name}`);
  });
  return [...missing, ...fields];
}

function hasType(value: unknown, type: string): boolean {
  if (type === 'integer') return Number.isInteger(value);
  if (type === 'null') return value === null;
  if (type === 'array') return Array.isArray(value);
  if (type === 'object')
    return typeof value === 'object' && value !== null && !Array.isArray(value);
  return typeof value === type;
}
