import * as z from 'zod';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { Opened } from '#core/drills/opened.ts';
import { ComponentName, NodeName } from '#core/names.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/**
 * Reads all of a component's files in the vault: dumps, identities and keys. `ENVELOPE_KEY`: the key with which it may
 * decrypt them. If the key is empty, the step only compares the stored bytes with their digests.
 */
export const drillOpen = defineStep({
  name: 'drill-open',
  env: [...VAULT_ENV, 'ENVELOPE_KEY'],
  input: z.strictObject({ node: NodeName, seq: z.int().min(1), component: ComponentName }),
  output: Opened,
  errors: [KmsUnavailable, VaultUnavailable],
});
