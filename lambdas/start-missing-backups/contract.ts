import * as z from 'zod';
import { CaptureSource } from '#core/aws/capture-sources.ts';
import { ChainRun } from '#core/chain/chain.ts';
import { ChainTick } from '#core/chain/settings.ts';
import { NodeName } from '#core/names.ts';
import { Run } from '#core/sets/run.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';

/** A node with a schedule: the input of its runs without slot and reason, and its sources by component. */
export const ScheduledNode = z.strictObject({
  run: Run.omit({ slot: true, reason: true, extra: true }).required({ schedule: true }),
  captures: z.record(z.string(), CaptureSource),
  /** Whether a probe reads its databases in RDS. */
  isProbed: z.boolean().optional(),
});
export type ScheduledNode = z.infer<typeof ScheduledNode>;

/** A chain: the input of its runs without slot and reason, and its settings in the config. */
export const ScheduledChain = z.strictObject({
  run: ChainRun.pick({ network: true, node: true, protocol: true }),
  tick: ChainTick,
});
export type ScheduledChain = z.infer<typeof ScheduledChain>;

/** Starts the backup workflow for each node that should not wait for its next scheduled time. */
export const startMissingBackups = defineStep({
  name: 'start-missing-backups',
  env: [...VAULT_ENV, 'SIGNING_KEY', 'BACKUP_MACHINE'],
  input: z.strictObject({
    nodes: z.array(z.union([ScheduledNode, ScheduledChain])),
    /** Whether the vault is older than this stack, so that the stack's databases may be new and empty. */
    isRetained: z.boolean(),
  }),
  output: z.strictObject({ started: z.array(NodeName) }),
  errors: [],
});
