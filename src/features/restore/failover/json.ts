import * as z from 'zod';
import { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { Json } from '../../shared/json.ts';
import { OrdererProblem } from '../shared/orderer-problems.ts';
import type { FailoverResult } from './failover.ts';

export const FailoverJson = z.strictObject({
  file: z.string().nullable(),
  partial: z.string().nullable(),
  plan: FailoverPlan,
  forks: z.array(z.strictObject({ reader: z.string(), text: z.string() })),
  compared: z.number(),
  open: z.array(z.strictObject({ id: z.string(), text: z.string(), remedy: z.string() })),
  /** The sequencers that would not deliver blocks at once after the failover. */
  orderers: z.array(OrdererProblem),
  check: z.string().optional(),
});

export const toFailoverJson = ({
  file,
  partial,
  plan,
  assessment,
  orderers,
  check,
}: FailoverResult): Json<typeof FailoverJson> => ({
  file,
  partial,
  plan,
  ...assessment,
  orderers,
  ...(check !== undefined && { check }),
});
