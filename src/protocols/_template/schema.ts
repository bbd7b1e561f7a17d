import type * as z from 'zod';
import { defineSetNodeSchema } from '../node-schema.ts';
import { ServiceUrl } from '../values.ts';

/** A node in the config: the fields of every ledger, and those of this one. */
export const TemplateNode = defineSetNodeSchema('template', {
  rpc: ServiceUrl.describe('API of the node, which returns its keys'),
});
export type TemplateNode = z.infer<typeof TemplateNode>;
