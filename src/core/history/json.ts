import * as z from 'zod';
import type { Json } from '../parsing/json.ts';

/** A decimal string, because it can exceed 2^53. A range has the positions above `after`, up to and including `to`. */
const Position = z.string();

const StretchJson = z.object({
  /** What separates it from the stretch before, whose positions may mean other transactions. Null for the first. */
  boundary: z.enum(['recovery', 'identity', 'migration', 'rollback', 'database', 'synchronizer']).nullable(),
  /** What its good backups have together, with the first and the last of those backups. */
  ranges: z.array(z.object({ after: Position, to: Position, first: z.string(), last: z.string() })),
  gaps: z.array(
    z.object({
      cause: z.enum(['start', 'pruned', 'damaged', 'unproven']),
      after: Position.nullable(),
      to: Position.nullable(),
      /** False for a gap from before the first backup, or before the period of `retention.history`. */
      counts: z.boolean(),
      text: z.string(),
    }),
  ),
  /** Oldest first. `after` is null if the backup proves no range. */
  backups: z.array(
    z.object({
      id: z.string(),
      sealedAt: z.string(),
      state: z.enum(['good', 'doubtful', 'damaged']),
      after: Position.nullable(),
      to: Position.nullable(),
    }),
  ),
});

const PrunableJson = z.object({ upTo: Position, backup: z.string() }).nullable();

export const LedgerHistoryJson = z.object({
  vault: z.string(),
  node: z.string(),
  /** `retention.history` in seconds. Null if the config has none, or there is no config. */
  period: z.union([z.number(), z.literal('forever')]).nullable(),
  /** False without a public key: the signatures were then compared only with the vault's own keys. */
  isVerified: z.boolean(),
  /** `unknown`: a backup that could close a gap does not state its range, was not checked, or has no manifest. */
  status: z.enum(['connected', 'gaps', 'unknown']),
  /** Why some backups were not checked. They count as `doubtful`. */
  notChecked: z.array(z.string()).optional(),
  /** The archive of a node in RDS. Its backups decide how far the node may prune. */
  archive: z.string().optional(),
  /** The address of the config's second vault, which was not read and may have more history. Absent with `--vault`. */
  secondVault: z.string().optional(),
  components: z.array(
    z.object({
      component: z.string(),
      /** `microseconds`: UTC since 1970. */
      unit: z.enum(['offset', 'microseconds']),
      stretches: z.array(StretchJson),
      /** It has another name now. The component of a renamed node is named `NODE/COMPONENT`. */
      isFormer: z.literal(true).optional(),
      /** Up to where the node may prune, because a good backup that was read back ends there. */
      prunable: PrunableJson,
      /** The same for a newer backup that was not read back yet. */
      prunableOnceRead: PrunableJson,
    }),
  ),
  /** The node's other components. */
  notAssessed: z.array(z.string()),
  /** With `--offset`: the newest good backup that has it, or else one that was not checked, in each stretch of each participant. `data`: its id outside the vault. */
  found: z
    .array(z.object({ component: z.string(), stretch: z.int(), backup: z.string(), data: z.string().optional() }))
    .optional(),
});
export type LedgerHistory = Json<typeof LedgerHistoryJson>;
export type ComponentHistory = LedgerHistory['components'][number];
export type StretchHistory = ComponentHistory['stretches'][number];
