import * as z from 'zod';
import { OptionalComponents, setNode } from '../node-schema.ts';

/** What the config says of a node. Its database is replicated by `ledgerhold lightning`, and is in no set. */
export const LightningNode = setNode(
  'lightning',
  {
    folder: z
      .string()
      .regex(/^\//, { error: 'write a whole path, such as /home/bitcoin/.lightning/bitcoin' })
      .describe('The node’s folder for its network: hsm_secret and lightning-rpc are in it'),
  },
  OptionalComponents,
);
export type LightningNode = z.infer<typeof LightningNode>;
