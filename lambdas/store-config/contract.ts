import * as z from 'zod';
import { NetworkName, NodeName } from '#core/names.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Stores the deployment's config in the vault, if it has changed. */
export const storeDeployedConfig = defineStep({
  name: 'store-config',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY'],
  input: z.strictObject({
    config: z.looseObject({ network: NetworkName, nodes: z.array(z.looseObject({ name: NodeName })) }),
    /** The paths of the values that were left out, because they may be secrets. */
    omitted: z.array(z.string()),
  }),
  output: z.strictObject({ outcome: z.enum(['stored', 'unchanged', 'no-backup']) }),
  errors: [VaultUnavailable],
});
