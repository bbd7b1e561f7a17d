import * as z from 'zod';
import { KmsUnavailable } from '../../src/core/kms.ts';
import { Fence, Seq, Sha256 } from '../../src/core/names.ts';
import { ChainDamaged } from '../../src/core/sets/manifest.ts';
import { OrderViolated } from '../../src/core/sets/positions.ts';
import { Run } from '../../src/core/sets/run.ts';
import { StaleFence } from '../../src/core/sets/slot.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** Proves the order from the receipts, signs the manifest and writes it last. Only then the set exists. */
export const sealManifest = defineStep({
  name: 'seal-manifest',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'VAULT_LOCK', 'SIGNING_KEY'],
  input: z.strictObject({ run: Run, fence: Fence }),
  output: z.strictObject({
    set: z.string(),
    seq: Seq,
    manifest: Sha256,
    /** A set that violates the order is never sealed. */
    verdict: z.enum(['proven', 'unknown']),
  }),
  errors: [ChainDamaged, KmsUnavailable, OrderViolated, StaleFence, VaultUnavailable],
});
