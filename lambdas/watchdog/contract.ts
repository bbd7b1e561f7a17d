import * as z from 'zod';
import { ChainSettings } from '../../src/core/chain/settings.ts';
import { ComponentName, NetworkName, NodeName } from '../../src/core/names.ts';
import { MODES } from '../../src/core/replication/posture.ts';
import { RdsAddress } from '../../src/core/snapshots/snapshots.ts';
import { defineStep } from '../../src/core/step.ts';

/** What the watchdog expects of a node's backups. */
export const WatchedNode = z.strictObject({
  node: NodeName,
  /** Seconds between the node's scheduled backups. With `timeZone`, it tells when the last run was due. */
  everySeconds: z.int().min(60),
  timeZone: z.string(),
  components: z.array(ComponentName).min(1).max(32),
  /** The configured backup settings, if the node is a chain. Such a node has one component: its block history. */
  chain: ChainSettings.optional(),
  /** ARNs of the secrets that hold the captures' login credentials. */
  credentials: z.array(z.string()).max(4),
  /** Name of the secret with the identities of the newest set, if there is one. */
  identities: z.string().optional(),
  /** How the node's databases in RDS must replicate, as far as the config declares it. */
  replication: z
    .strictObject({
      protocol: z.string(),
      databases: z
        .array(z.strictObject({ component: ComponentName, role: z.string(), rds: RdsAddress, mode: z.enum(MODES) }))
        .min(1)
        .max(32),
    })
    .optional(),
});
export type WatchedNode = z.infer<typeof WatchedNode>;

/** Measures in the vault whether every node could be restored now, and writes metrics. */
export const watchdog = defineStep({
  name: 'watchdog',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'SIGNING_KEY', 'ENVELOPE_KEY', 'BUCKET_KEY'],
  /** The schedule passes the watched nodes as input, because they would not fit into the Lambda's environment. */
  input: z.strictObject({
    network: NetworkName,
    /** Whether a component of any node is captured as a snapshot. */
    snapshots: z.boolean(),
    /** Whether this call also takes the network-wide measurements: keys and the snapshot quota. */
    ofNetwork: z.boolean(),
    /** ARNs of the keys of the identities' secrets. The vault's keys are in the environment. */
    keys: z.array(z.string()).max(100),
    nodes: z.array(WatchedNode).max(1000),
  }),
  output: z.strictObject({ watched: z.int(), unreadable: z.int() }),
  errors: [],
});
