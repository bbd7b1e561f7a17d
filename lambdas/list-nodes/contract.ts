import * as z from 'zod';
import { NodeName } from '../../src/core/names.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** All nodes in the vault, also those that are no longer in the config. At most 1,000, which are 64 KiB of state. */
export const listNodes = defineStep({
  name: 'list-nodes',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT'],
  input: z.strictObject({}),
  output: z.strictObject({ nodes: z.array(NodeName).max(1000) }),
  errors: [VaultUnavailable],
});
