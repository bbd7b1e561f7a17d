import * as z from 'zod';
import { NodeName } from '#core/names.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { defineStep } from '#core/step.ts';

/**
 * Deletes the databases restored by this node's drills, and leftovers of other nodes' earlier drills. The workflow
 * calls it until `done`.
 */
export const drillClean = defineStep({
  name: 'drill-clean',
  env: ['NETWORK'],
  input: z.strictObject({ node: NodeName }),
  output: z.strictObject({
    done: z.boolean(),
    waitSeconds: z.int().min(0),
    /** Names of the restored databases that still exist. */
    left: z.array(z.string()).max(100),
  }),
  errors: [RdsUnavailable],
});
