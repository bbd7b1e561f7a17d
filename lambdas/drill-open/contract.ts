import * as z from 'zod';
import { Opened } from '../../src/core/drills/opened.ts';
import { KmsUnavailable } from '../../src/core/kms.ts';
import { ComponentName, NodeName } from '../../src/core/names.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/**
 * Reads a component's files in the vault to their end: dumps, identities and keys. `ENVELOPE_KEY`: the key that it may decrypt
 * them with. If that is empty, it compares only the stored bytes with their digests.
 */
export const drillOpen = defineStep({
  name: 'drill-open',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'ENVELOPE_KEY'],
  input: z.strictObject({ node: NodeName, seq: z.int().min(1), component: ComponentName }),
  output: Opened,
  errors: [KmsUnavailable, VaultUnavailable],
});
