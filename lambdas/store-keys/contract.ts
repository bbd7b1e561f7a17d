import * as z from 'zod';
import { ChainRun } from '#core/chain/chain.ts';
import { KeySecretSettings } from '#core/chain/key-secrets.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';

/** Stores the validators' keys after a run that has failed, as `seal-chain` does in one that succeeds. */
export const storeKeys = defineStep({
  name: 'store-keys',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY', 'CHAINS'],
  settings: KeySecretSettings,
  input: z.strictObject({ run: ChainRun }),
  output: z.strictObject({}),
  errors: [],
});
