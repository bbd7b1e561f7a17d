import * as z from 'zod';
import { Assessment } from '#core/checks/findings.ts';
import { describeError } from '../shared/errors/describe-error.ts';
import { ErrorJson } from '../shared/errors/error-json.ts';
import type { Json } from '../shared/json.ts';
import { IdentitiesJson } from '../status/sets/json.ts';
import { FAILURE_STEPS } from './failures.ts';
import type { ServeResult } from './serve.ts';

const ServedSlotJson = z.object({
  node: z.string(),
  slot: z.string(),
  state: z.enum(['done', 'running', 'failed']),
  /** Absent if the run itself failed, or if another process works on the slot. `postponed`: for maintenance. */
  outcome: z.enum(['sealed', 'already', 'running', 'postponed']).optional(),
  set: z.string().optional(),
  verdict: z.enum(['proven', 'unknown']).optional(),
  unfinished: z.boolean().optional(),
  identities: IdentitiesJson.optional(),
  errors: z.array(ErrorJson).optional(),
});

const FailureJson = z.object({ step: z.enum(FAILURE_STEPS), subject: z.string().optional(), error: ErrorJson });

export const ServeJson = z.object({
  nodes: z.array(ServedSlotJson),
  /** What failed besides the slots. Absent if nothing did. */
  failures: z.array(FailureJson).optional(),
  assessment: Assessment.optional(),
  error: ErrorJson.optional(),
});

/** `mainError`: the one of the errors that the caller reports as the failure of the whole call. */
export const toServeJson = (
  { slots, failures }: Pick<ServeResult, 'slots' | 'failures'>,
  mainError?: unknown,
): Json<typeof ServeJson> => ({
  nodes: slots.map(({ node, slot, end }) => ({
    node,
    slot,
    state: end.state,
    ...(end.state !== 'running' && end.run),
    ...(end.state === 'failed' && { errors: end.errors.map(describeError) }),
  })),
  ...(failures.length > 0 && { failures: failures.map((each) => ({ ...each, error: describeError(each.error) })) }),
  ...(mainError !== undefined && { error: describeError(mainError) }),
});
