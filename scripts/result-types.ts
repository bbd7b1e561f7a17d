import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import { ErrorJson } from '#features/shared/errors/error-json.ts';
import * as commandResults from './result-schemas.ts';

type Schema = z.core.JSONSchema.JSONSchema;

const ENVELOPE = { ok: { type: 'boolean' }, code: { type: 'string' } } as const;

/** The schemas of all results, by the name of their type. */
export const RESULT_SCHEMAS: ReadonlyMap<string, z.ZodType> = new Map(
  Object.entries({ ErrorResult: z.object({ error: ErrorJson }), ...commandResults }),
);

/** Adds `ok` and `code`, and allows the fields that later releases add. */
export function toResultSchema(data: z.ZodType): Schema {
  const { $schema: _, ...schema } = z.toJSONSchema(data, {
    io: 'input',
    cycles: 'throw',
    unrepresentable: 'any',
    override: ({ jsonSchema }) => {
      if (jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties;
    },
  });
  return { allOf: [{ type: 'object', properties: ENVELOPE, required: Object.keys(ENVELOPE) }, schema] };
}

export function toTypeScript(schema: Schema | boolean | undefined): string {
  if (typeof schema !== 'object') return 'unknown';
  const join = (parts: readonly (Schema | boolean)[], sign: string) => `(${parts.map(toTypeScript).join(sign)})`;
  const { type, allOf, anyOf = schema.oneOf, items, prefixItems, properties, required, additionalProperties } = schema;
  const values = 'const' in schema ? [schema.const] : schema.enum;
  if (values) return `(${values.map((value) => JSON.stringify(value)).join(' | ')})`;
  if (allOf) return join(allOf, ' & ');
  if (anyOf) return join(anyOf, ' | ');
  if (Array.isArray(type))
    return join(
      type.map((each) => ({ ...schema, type: each })),
      ' | ',
    );
  if (prefixItems) return `[${prefixItems.map(toTypeScript).join(', ')}, ...unknown[]]`;
  if (type === 'array') return `${toTypeScript(items as Schema | undefined)}[]`;
  if (type !== 'object') return type === 'integer' ? 'number' : (type ?? 'unknown');
  if (properties === undefined) return `Record<string, ${toTypeScript(additionalProperties)}>`;
  const fields = Object.entries(properties).map(
    ([name, field]) => `${JSON.stringify(name)}${required?.includes(name) ? '' : '?'}: ${toTypeScript(field)};`,
  );
  return `{\n${fields.join('\n').replace(/^/gm, '  ')}\n}`;
}

/** Writes `results.schema.json` and `results.d.ts`. */
export async function writeResultTypes(folder: string): Promise<void> {
  const results = [...RESULT_SCHEMAS].map(([name, data]) => [name, toResultSchema(data)] as const);
  const schema = {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    anyOf: results.map(([name]) => ({ $ref: `#/$defs/${name}` })),
    $defs: Object.fromEntries(results),
  };
  await writeFile(join(folder, 'results.schema.json'), `${JSON.stringify(schema)}\n`);
  const types = results.map(([name, each]) => `export type ${name} = ${toTypeScript(each)};\n`);
  await writeFile(join(folder, 'results.d.ts'), types.join('\n'));
}
