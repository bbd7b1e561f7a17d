import * as z from 'zod';
import { CopyQueryRequest, CopyQueryResult } from '#core/drills/readings.ts';
import { defineStep } from '#core/step.ts';

/**
 * Reads the databases of a restored snapshot. Runs in the isolated network without access to AWS APIs, so its caller,
 * `drill-check`, passes the login. The state machine never calls it: the execution history would contain the password.
 */
export const drillRead = defineStep({
  name: 'drill-read',
  env: [],
  input: CopyQueryRequest,
  output: z.strictObject({ databases: CopyQueryResult, isWarm: z.boolean().optional() }),
  errors: [],
});
