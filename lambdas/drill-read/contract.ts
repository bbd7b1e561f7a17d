import * as z from 'zod';
import { CopyAnswer, CopyQuestion } from '../../src/core/drills/readings.ts';
import { defineStep } from '../../src/core/step.ts';

/**
 * Reads the databases of a restored copy. It runs in the isolated network, which has no way to AWS, so it gets all that it
 * needs from its caller, `drill-check`. The state machine never calls it: its history must not have the password.
 */
export const drillRead = defineStep({
  name: 'drill-read',
  env: [],
  input: CopyQuestion,
  output: z.strictObject({ databases: CopyAnswer }),
  errors: [],
});
