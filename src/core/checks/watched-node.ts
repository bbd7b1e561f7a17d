import * as z from 'zod';
import { ChainSettings } from '../chain/settings.ts';
import { ComponentName, NodeName } from '../names.ts';
import { MODES } from '../replication/posture.ts';
import { RdsAddress } from '../snapshots/snapshots.ts';

/** What the watchdog expects of a node's backups. */
export const WatchedNode = z.strictObject({
  node: NodeName,
  /** Seconds between the node's scheduled backups. With `timeZone`, it tells when the last run was due. */
  everySeconds: z.int().min(60),
  timeZone: z.string(),
  at: z.string().optional(),
  components: z.array(ComponentName).min(1).max(32),
  /** The configured backup settings, if the node is a chain. Such a node has one component: its block history. */
  chain: ChainSettings.optional(),
  /** ARNs of the secrets that hold the logins of captures and restores. */
  credentials: z.array(z.string()).max(36),
  /** Name of the secret with the identities of the newest set, if there is one. */
  identities: z.string().optional(),
  /** Each backup checks that the participant's dump has the identities. */
  hasKeysInDump: z.literal(true).optional(),
  /** Each backup of this chain stores validators' keys from Secrets Manager. */
  hasKeySecrets: z.literal(true).optional(),
  /** `serve` on the node's own machine starts the runs, and not EventBridge. */
  hasMachine: z.literal(true).optional(),
  mutedCounterparties: z.array(z.string()).optional(),
  /** Set if its dumps look for databases with keys that no backup takes: those that need none. */
  ignoredDatabases: z.array(z.string()).optional(),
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

/** A node whose backups show whether others can rejoin their network, as a sequencer's do. It may be in any group. */
export const SourceNode = z.strictObject({
  node: NodeName,
  roles: z.array(z.string()),
  isRetired: z.boolean(),
});
export type SourceNode = z.infer<typeof SourceNode>;

/** Whether a node has the alarm IDENTITIES_MISSING. A machine stores identities only in the vault. */
export const checksIdentities = ({
  identities,
  hasKeysInDump,
  hasMachine,
  components,
  ignoredDatabases,
}: WatchedNode): boolean =>
  ignoredDatabases !== undefined ||
  identities !== undefined ||
  hasKeysInDump === true ||
  (hasMachine === true && components.some((name) => name === 'identities'));
