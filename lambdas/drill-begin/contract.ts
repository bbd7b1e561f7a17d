import * as z from 'zod';
import { DrillRunning, NothingToDrill } from '../../src/core/drills/ports.ts';
import { StepFunctionsUnavailable } from '../../src/core/executions.ts';
import { KmsUnavailable } from '../../src/core/kms.ts';
import { ComponentName, Instant, NodeName } from '../../src/core/names.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** What is asked for: the input of an execution. A schedule asks every day, and a person when a drill is wanted now. */
export const AskedDrill = z.strictObject({ node: NodeName, by: z.enum(['schedule', 'person']) });
export type AskedDrill = z.infer<typeof AskedDrill>;

/** An error of Step Functions in a run's state. `Error` is empty if there is none. */
export const NoFailure = z.strictObject({ Error: z.string(), Cause: z.string() });

/**
 * Decides whether a node needs a drill, and with which set, which retention then keeps. `DRILL_MACHINE`: ARN of the state
 * machine. `EVERY_DAYS`: the schedule in the config. `ENVELOPE_KEY`: the key that drills may decrypt dumps and
 * identities with. If that is empty, a set without snapshots cannot be drilled.
 */
export const drillBegin = defineStep({
  name: 'drill-begin',
  env: [
    ...(['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'VAULT_LOCK'] as const),
    ...(['SIGNING_KEY', 'DRILL_MACHINE', 'EVERY_DAYS', 'ENVELOPE_KEY'] as const),
  ],
  input: z.strictObject({ asked: AskedDrill, holder: z.string() }),
  output: z.strictObject({
    wanted: z.boolean(),
    /** Number of the set; 0 if no drill is wanted. */
    seq: z.int().min(0),
    /** The components of the set with files in the vault, such as dumps and identities. */
    files: z.array(ComponentName),
    began: Instant,
    /** Later states write their failures here: `restore` of the restore, `record` of the record. */
    failures: z.strictObject({ restore: NoFailure, record: NoFailure }),
  }),
  errors: [DrillRunning, NothingToDrill, KmsUnavailable, StepFunctionsUnavailable, VaultUnavailable],
});
