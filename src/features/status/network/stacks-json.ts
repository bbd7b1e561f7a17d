import * as z from 'zod';
import { ErrorJson } from '../../shared/errors/error-json.ts';
import { StatusJson } from './json.ts';

/** `ok`, `exit` and `code` are those that `status` gives for this stack alone. A stack that was not found has no `account` and `region`. */
const stackFields = {
  stack: z.string(),
  ok: z.boolean(),
  exit: z.int(),
  code: z.string(),
  account: z.string().optional(),
  region: z.string().optional(),
};

/** The result of `status` with several `--stack`, in their order. */
export const StacksStatusJson = z.object({
  /** Whether any stack needs attention, or could not be read. */
  needsAttention: z.boolean(),
  /** The first line of the text. */
  verdict: z.string(),
  stacks: z.array(z.union([StatusJson.extend(stackFields), z.object({ ...stackFields, error: ErrorJson })])),
});
