import * as z from 'zod';
import type { SetNode } from '../schema/node-schema.ts';

export const MutedCounterparties = z.object({
  muteCounterparties: z
    .array(
      z.string().regex(/^(?:PAR::)?[\w-]+(?::[\w-]+)*::1220[0-9a-f]{64}$/, {
        error: 'write the full id, name::1220 and 64 hexadecimal digits',
      }),
    )
    .max(20)
    .optional()
    .describe('Participants whose differing ACS commitments raise no alarm'),
});

export const listMutedCounterparties = (node: SetNode & z.infer<typeof MutedCounterparties>): string[] =>
  node.muteCounterparties ?? [];
