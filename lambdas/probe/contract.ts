import * as z from 'zod';
import { AppQuestion, DatabaseQuestion, ProbeResponse } from '#core/aws/probe.ts';
import { defineStep } from '#core/step.ts';

/**
 * Answers the fixed questions about one node, from inside its VPC. `PROBED_NODE`: a `ProbedNode` as JSON.
 * `RDS_CA_FILE`: the file with the only certificate authorities that are trusted for databases.
 */
export const probe = defineStep({
  name: 'probe',
  env: ['PROBED_NODE', 'RDS_CA_FILE'],
  input: z.discriminatedUnion('question', [DatabaseQuestion, AppQuestion]),
  output: ProbeResponse,
  errors: [],
});
