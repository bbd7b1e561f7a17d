import * as z from 'zod';

export const SyncStandbyJson = z.object({
  node: z.string(),
  addresses: z.int(),
  copied: z.object({ keys: z.int(), others: z.int(), subscriptions: z.int() }),
  blocks: z.object({ node: z.int(), standby: z.int() }),
  warnings: z.array(z.string()),
  /** Describes the subscriptions that the standby cannot make yet. */
  missing: z.string().optional(),
});
