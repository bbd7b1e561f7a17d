import type * as z from 'zod';
import { defineSetNodeSchema } from '../schema/node-schema.ts';
import { ServiceUrl } from '../schema/values.ts';

/** A node in the config: the fields common to all ledgers, plus the template ledger's own. */
export const TemplateNode = defineSetNodeSchema('template', {
  rpc: ServiceUrl.describe('API of the node, which returns its keys'),
});
export type TemplateNode = z.infer<typeof TemplateNode>;
