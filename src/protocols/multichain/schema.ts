import * as z from 'zod';
import { OptionalComponents, setNode } from '../node-schema.ts';
import { Secret } from '../values.ts';
import { endpointFields } from './endpoint.ts';
import { standbyFields } from './fence/schema.ts';
import { gateFields } from './gate.ts';
import { stateFields } from './state/schema.ts';

/** What the config says of a node. All of it is asked over JSON-RPC: there are no databases. */
export const MultiChainNode = setNode(
  'multichain',
  {
    blockchain: z
      .string()
      .regex(/^[\w-]{1,32}$/, { error: 'write the name that multichain-cli takes' })
      .describe('Name of the blockchain, as multichain-cli takes it'),
    ...endpointFields,
    walletPassphrase: Secret.optional().describe(
      'Of an encrypted wallet: unlocks it for a run if it is locked, and after a copy of its state',
    ),
    walletFolder: z
      .string()
      .regex(/^\//, { error: 'write a whole path: the node reads a relative one from another folder' })
      .optional()
      .describe('Where the node writes its wallet for a moment, to be captured too; best in memory, such as /dev/shm'),
    ...gateFields,
    ...stateFields,
    ...standbyFields,
  },
  OptionalComponents,
);
export type MultiChainNode = z.infer<typeof MultiChainNode>;
