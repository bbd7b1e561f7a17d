import * as z from 'zod';
import { Fence, NodeName, Slot } from '#core/names.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Releases the lease and records the error in it, so `status` shows the error and the next attempt need not wait. */
export const failRun = defineStep({
  name: 'fail-run',
  env: VAULT_ENV,
  /** `failure`: what Step Functions passes to a Catch: the error's name, and usually its cause as text. */
  input: z.strictObject({
    /** The failed run, of any workflow. Only its `node` and `slot` are used; other fields are ignored. */
    run: z.object({ node: NodeName, slot: Slot }),
    fence: Fence,
    failure: z.object({ Error: z.string(), Cause: z.string().optional() }),
  }),
  output: z.strictObject({ error: z.string(), message: z.string() }),
  errors: [VaultUnavailable],
});
