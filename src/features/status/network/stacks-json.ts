import * as z from 'zod';
import { ErrorJson } from '../../shared/errors/error-json.ts';
import { StatusJson } from './json.ts';

/** `ok`, `exit` and `code` are those that `status` gives for this stack alone. */
const stackFields = { stack: z.string(), ok: z.boolean(), exit: z.int(), code: z.string() };

/** The result of `status` with several `--stack`, in their order. */
export const StacksStatusJson = z.object({
  stacks: z.array(z.union([StatusJson.extend(stackFields), z.object({ ...stackFields, error: ErrorJson })])),
});
