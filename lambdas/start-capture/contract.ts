import * as z from 'zod';
import type { Config } from '#config/schema.ts';
import { EcsUnavailable } from '#core/aws/dump-task.ts';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { RestoreUnfinished, SourceReplaced } from '#core/restore/backup-guard.ts';
import {
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretsUnavailable,
  SecretUnusable,
} from '#core/sets/identities-secret.ts';
import { CaptureFailed, PredecessorNotEnded } from '#core/sets/receipts.ts';
import { Components, Ticket } from '#core/sets/run.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { DatabaseBusy, RdsUnavailable } from '#core/snapshots/rds.ts';
import { SharedServers, Turn } from '#core/snapshots/turns.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

const CaptureSettings = z.strictObject({
  /** `aws.tags` of the config. */
  tags: z.record(z.string(), z.string()),
  /** `encryption.recipients` of the config. */
  recipients: z.array(z.string()).readonly(),
  /** The nodes that have a probe, with their registered identities. */
  probed: z.array(z.object({ node: z.string(), identity: z.string().nullable(), isAutomatic: z.boolean().optional() })),
  /** The nodes that have a secret for their OAuth token. */
  tokenSecrets: z.array(z.string()),
  sharedServers: SharedServers,
});

export const selectCaptureSettings = ({ aws }: Config): Partial<z.infer<typeof CaptureSettings>> => ({
  tags: aws?.tags ?? {},
});

/** While the capture waits for its server, `handle` is empty, and `turn` says when to call again. */
const Output = z.strictObject({ handle: z.string(), turn: Turn.optional() });

/**
 * In one call: checks that no restore blocks the run and that the preceding captures have ended, writes the start
 * receipt, and starts the capture.
 */
export const startCapture = defineStep({
  name: 'start-capture',
  env: [...LOCKING_VAULT_ENV, 'CAPTURES', 'DUMP_PLACES', 'ENVELOPE_KEY'],
  settings: CaptureSettings,
  /** `components`: all components of the run. With the protocol, they determine which captures must have ended. */
  input: z.strictObject({
    ticket: Ticket,
    components: Components,
    /** The capture's state, with the last call's output. Absent in executions whose workflow cannot wait for a turn. */
    state: z.object({ startCapture: Output.optional() }).optional(),
  }),
  output: Output,
  errors: [
    PredecessorNotEnded,
    RestoreUnfinished,
    SourceReplaced,
    StaleFence,
    CaptureFailed,
    DatabaseBusy,
    VaultUnavailable,
    RdsUnavailable,
    SecretBeingDeleted,
    SecretKeyUnusable,
    SecretsUnavailable,
    SecretUnusable,
    EcsUnavailable,
    KmsUnavailable,
  ],
});
