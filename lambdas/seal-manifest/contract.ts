import * as z from 'zod';
import { KmsUnavailable } from '../../src/core/aws/kms.ts';
import { Fence, Seq, Sha256 } from '../../src/core/names.ts';
import { ChainDamaged } from '../../src/core/sets/manifest.ts';
import { OrderViolated } from '../../src/core/sets/positions.ts';
import { Run } from '../../src/core/sets/run.ts';
import { StaleFence } from '../../src/core/sets/slot.ts';
import { defineStep, LOCKING_VAULT_ENV } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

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
