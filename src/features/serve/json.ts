import * as z from 'zod';
import { ErrorJson, toErrorJson } from '../shared/error-json.ts';
import type { Json } from '../shared/json.ts';
import { IdentitiesJson } from '../status/sets/json.ts';
import type { ServeResult } from './serve.ts';

const ServedSlotJson = z.object({
  node: z.string(),
  slot: z.string(),
  state: z.enum(['done', 'running', 'failed']),
  /** Absent if the run itself failed, or if another process works on the slot. */
  outcome: z.enum(['sealed', 'already', 'running']).optional(),
  set: z.string().optional(),
  verdict: z.enum(['proven', 'unknown']).optional(),
  unfinished: z.boolean().optional(),
  identities: IdentitiesJson.optional(),
  errors: z.array(ErrorJson).optional(),
});

export const ServeJson = z.object({ nodes: z.array(ServedSlotJson), error: ErrorJson.optional() });

/** `mainError`: the one of the slots' errors that the caller reports as the failure of the whole call. */
export const toServeJson = ({ slots }: Pick<ServeResult, 'slots'>, mainError?: unknown): Json<typeof ServeJson> => ({
  nodes: slots.map(({ node, slot, end }) => ({
    node,
    slot,
    state: end.state,
    ...(end.state !== 'running' && end.run),
    ...(end.state === 'failed' && { errors: end.errors.map(toErrorJson) }),
  })),
  ...(mainError !== undefined && { error: toErrorJson(mainError) }),
});
