import * as z from 'zod';
import { AppQuestion, DatabaseQuestion, ProbeResponse } from '#core/aws/probe.ts';
import { defineStep } from '#core/step.ts';

/**
 * Answers the fixed questions about one node, from inside its VPC. `PROBED_NODE`: a `ProbedNode` as JSON.
 * `RDS_CA_FILE`: a file with certificate authorities to trust besides the bundled ones. It need not exist.
 */
export const probe = defineStep({
  name: 'probe',
  env: ['PROBED_NODE', 'RDS_CA_FILE'],
  input: z.discriminatedUnion('question', [DatabaseQuestion, AppQuestion]),
  output: ProbeResponse,
  errors: [],
});
