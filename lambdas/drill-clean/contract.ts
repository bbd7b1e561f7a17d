import * as z from 'zod';
import { NodeName } from '../../src/core/names.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { defineStep } from '../../src/core/step.ts';

/** Deletes the copies of a node's drills, and what earlier drills of other nodes have left. It is called until nothing is left. */
export const drillClean = defineStep({
  name: 'drill-clean',
  env: ['NETWORK'],
  input: z.strictObject({ node: NodeName }),
  output: z.strictObject({
    done: z.boolean(),
    waitSeconds: z.int().min(0),
    /** Names of those that still exist. */
    left: z.array(z.string()).max(100),
  }),
  errors: [RdsUnavailable],
});
