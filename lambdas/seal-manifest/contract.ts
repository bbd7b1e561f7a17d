import * as z from 'zod';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { Fence, Seq, Sha256 } from '#core/names.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { OrderViolated } from '#core/sets/positions.ts';
import { Run } from '#core/sets/run.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Verifies the capture order from the receipts, then signs and writes the manifest, which makes the set exist. */
export const sealManifest = defineStep({
  name: 'seal-manifest',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY'],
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
