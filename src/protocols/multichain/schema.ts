import * as z from 'zod';
import { defineSetNodeSchema, OptionalComponents } from '../schema/node-schema.ts';
import { Secret } from '../schema/values.ts';
import { endpointFields } from './endpoint.ts';
import { standbyFields } from './fence/schema.ts';
import { gateFields } from './gate.ts';
import { stateFields } from './state/schema.ts';

/** Config of a MultiChain node. It has no databases, and is queried over JSON-RPC. */
export const MultiChainNode = defineSetNodeSchema(
  'multichain',
  {
    blockchain: z
      .string()
      .regex(/^[\w-]{1,32}$/, { error: 'write the name that multichain-cli takes' })
      .describe('Name of the blockchain, as multichain-cli takes it'),
    ...endpointFields,
    folder: z
      .string()
      .regex(/^\//, { error: 'write an absolute path, such as /home/multichain/.multichain/my-chain' })
      .optional()
      .describe(
        'Data folder of the node, on this machine. Its multichain.conf is backed up, and a restore prepares it',
      ),
    acceptLoss: z
      .array(z.enum(['chain', 'off-chain-items']))
      .optional()
      .describe('What may be lost with the node. Otherwise it is not restorable unless another machine has that'),
    walletPassphrase: Secret.optional().describe(
      'Passphrase of an encrypted wallet: unlocks it for a run if it is locked, and after a copy of its state',
    ),
    walletFolder: z
      .string()
      .regex(/^\//, { error: 'write an absolute path: the node reads a relative one from another folder' })
      .optional()
      .describe(
        'Where the node temporarily writes its wallet files, so that they are backed up too; best in memory, such as /dev/shm',
      ),
    ...gateFields,
    ...stateFields,
    ...standbyFields,
  },
  OptionalComponents,
);
export type MultiChainNode = z.infer<typeof MultiChainNode>;

export const getDataFolder = ({ folder, state }: Pick<MultiChainNode, 'folder' | 'state'>): string | undefined =>
  state?.folder ?? folder;
