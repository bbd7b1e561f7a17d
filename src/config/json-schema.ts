import * as z from 'zod';
import { Config } from './schema.ts';

/** The JSON Schema of `ledgerhold.yaml`, for editors. Generated from the zod schema. */
export function buildJsonSchema(): object {
  const schema = z.toJSONSchema(Config, { io: 'input', target: 'draft-7', unrepresentable: 'any' });
  return { ...schema, title: 'ledgerhold.yaml' };
}
