import { deepStrictEqual } from 'node:assert';
import type * as z from 'zod';

const copyAsJson = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value, (_key, field: unknown) => (typeof field === 'bigint' ? String(field) : field)));

/** Throws unless the schema accepts the result as it is printed, and knows each of its fields. */
export function assertMatchesSchema(schema: z.ZodType, result: unknown): void {
  const printed = copyAsJson(result);
  deepStrictEqual(copyAsJson(schema.parse(printed)), printed);
}
