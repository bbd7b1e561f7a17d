import * as z from 'zod';
import { endpointFields } from '../endpoint.ts';

const OtherNodeConfig = z.strictObject(endpointFields);
export type OtherNodeConfig = z.infer<typeof OtherNodeConfig>;

/** Config fields for the standby, and for the checks before a restore. */
export const standbyFields = {
  standby: OtherNodeConfig.optional().describe('A node with its mining paused that gets the same keys, to take over'),
  replaces: OtherNodeConfig.optional().describe('During a restore: the old node, to see whether it can still send'),
  lostBlock: z
    .string()
    .toLowerCase()
    .regex(/^[0-9a-f]{64}$/, { error: 'write the hash that `restore apply` has printed, in quotes' })
    .optional()
    .describe('During a restore: hash of the backup’s last block, if no surviving node has that block'),
  peers: z
    .array(OtherNodeConfig)
    .min(1)
    .max(16)
    .optional()
    .describe(
      'Nodes of the network. Before a restore they say whether the old node is connected, and how long the chain is',
    ),
  addresses: z
    .array(z.string().regex(/^[1-9A-HJ-NP-Za-km-z]{20,60}$/, { error: 'write an address of this blockchain' }))
    .min(1)
    .optional()
    .describe('Addresses whose private keys the node must have. A backup without them is not restored'),
};
