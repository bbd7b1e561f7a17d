import * as z from 'zod';
import { StepFunctionsUnavailable } from '#core/aws/executions.ts';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { DrillRunning, NothingToDrill } from '#core/drills/ports.ts';
import { ComponentName, Instant, NodeName } from '#core/names.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Input of a drill execution. Each schedule sends one daily; a person sends one to run a drill immediately. */
export const DrillRequest = z
  .strictObject({
    node: NodeName,
    /** `oldest`: the schedule that tests the oldest kept backup. */
    by: z.enum(['schedule', 'person', 'oldest']),
    /** The number of the backup that a person has chosen. Default: the newest. */
    seq: z.int().min(1).optional(),
  })
  .refine(({ by, seq }) => by === 'person' || seq === undefined, { error: '`seq` needs `by: "person"`' });
export type DrillRequest = z.infer<typeof DrillRequest>;

/** An error that Step Functions caught and stored in the execution's state. `Error` is empty if nothing failed. */
export const OptionalFailure = z.strictObject({ Error: z.string(), Cause: z.string() });

/**
 * Decides whether a node needs a drill, selects the set, and protects that set from retention. `DRILL_MACHINE`: ARN of
 * the state machine. `EVERY_DAYS`: the configured drill interval. `ENVELOPE_KEY`: the key with which drills may decrypt
 * dumps and identities. If the key is empty, a set without snapshots cannot be drilled. `OLDEST_EVERY_DAYS`: the
 * interval for the oldest backup, or empty.
 */
export const drillBegin = defineStep({
  name: 'drill-begin',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY', 'DRILL_MACHINE', 'EVERY_DAYS', 'OLDEST_EVERY_DAYS', 'ENVELOPE_KEY'],
  input: z.strictObject({ asked: DrillRequest, holder: z.string() }),
  output: z.strictObject({
    wanted: z.boolean(),
    /** Sequence number of the set; 0 if no drill is needed. */
    seq: z.int().min(0),
    /** Whether the node has a newer set. */
    isOlder: z.boolean(),
    /** The components of the set with files in the vault, such as dumps and identities. */
    files: z.array(ComponentName),
    began: Instant,
    /** Later states store their errors here: `restore` if restoring failed, `record` if writing the record failed. */
    failures: z.strictObject({ restore: OptionalFailure, record: OptionalFailure }),
  }),
  errors: [DrillRunning, NothingToDrill, KmsUnavailable, StepFunctionsUnavailable, VaultUnavailable],
});
