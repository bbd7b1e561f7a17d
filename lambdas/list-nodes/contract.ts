import * as z from 'zod';
import { NodeName } from '#core/names.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Lists all nodes in the vault, including those removed from the config. At most 1,000 (64 KiB of workflow state). */
export const listNodes = defineStep({
  name: 'list-nodes',
  env: VAULT_ENV,
  input: z.strictObject({}),
  output: z.strictObject({ nodes: z.array(NodeName).max(1000) }),
  errors: [VaultUnavailable],
});
