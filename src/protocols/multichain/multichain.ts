import type { Protocol } from '../protocol.ts';
import { KEY_COUNT, KEYS_CONTENT, parseKeysReading } from './document.ts';
import { multichainOrdering } from './ordering.ts';
import { WALLET_FILE_READINGS } from './wallet-file-formats.ts';

const hasCountDropped = (currentCount: number, previousCount: number): boolean => currentCount < previousCount;

const SUBSCRIBE_REMEDY =
  'Let a node on another machine `subscribe` to those streams, let it answer this machine with `rpcallowip`, name it under `peers`, and run `ledgerhold backup`.';
const SELF_HOST_REMEDY =
  'Let one of its `peers` `subscribe` to those streams, and back the node up from your own machine, which that peer must answer (`rpcallowip`).';

export const OUTSIDE_PARTS = {
  chain: {
    remedy:
      'Run a node on another machine and name it under `peers`. If your own machine takes the backups, and not AWS, you can instead store the data folder with `state`.',
    mayLag: true,
  },
  'off-chain-items': {
    remedy: SUBSCRIBE_REMEDY,
    remedyByCause: { 'peers-not-asked': SELF_HOST_REMEDY },
  },
} as const;

export const multichain: Protocol = {
  ...multichainOrdering,
  laws: [
    {
      id: 'state-before-keys',
      lower: { role: 'state', counter: KEY_COUNT },
      upper: { role: 'keys', counter: KEY_COUNT },
      withinNode: true,
      broken: 'addresses of the copied wallet have no private key in the backup',
    },
  ],
  positions: {
    queries: [],
    read: (role) => ({ status: 'refused', reason: `MultiChain keeps its ${role} in no database` }),
  },
  contents: { [KEYS_CONTENT]: parseKeysReading, ...WALLET_FILE_READINGS },
  sameIdentity: [['state', 'keys']],
  // Counts that indicate data loss if they drop from one set to the next. Watch-only addresses are covered only by the
  // total, because their own count drops when their keys are imported.
  losses: { 'keys.keys': hasCountDropped, 'keys.scripts': hasCountDropped, 'keys.addresses': hasCountDropped },
  outside: OUTSIDE_PARTS,
  restore: {
    maxAgeDays: 3650,
    maxAgeReason: 'our own policy: private keys do not expire, and the chain itself comes back from the peers',
    loses: [
      'addresses that were created after the backup, and whatever belongs to them',
      'off-chain items of streams that no peer holds any more',
      'transactions that the old node had sent, and that no peer had received',
      'runtime parameters that are in no stored multichain.conf: copy them from `runtime` in the output of `restore --only keys`',
    ],
    returns: [
      'blocks and confirmed transactions, including those since the backup: the new node gets them from its peers',
      'stream items on the chain; and off-chain ones, as long as a peer that has subscribed to their stream has them',
    ],
    identityNote: (identity) =>
      `the peers know the old node as ${identity}: a new one that first starts with -initprivkey and the key of this address has its permissions, and needs no grant`,
    after: {
      RETIRE_OLD_NODE:
        'Never start the old node again: two nodes with the same keys can spend the same assets twice, and no error says so.',
      COMPARE_BALANCES:
        'Compare the balances with what you expect. Once the node mines, remove `paused` from its own options, or its next start pauses it again.',
    },
  },
  everyHours: 1,
};
