import * as z from 'zod';
import { NodeName, Seq, Sha256 } from '#core/names.ts';
import {
  PromotionOvertaken,
  SecretBeingDeleted,
  SecretsUnavailable,
  SecretUnusable,
} from '#core/sets/identities-secret.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Runs after sealing: marks the secret versions named in the set's receipts as current in Secrets Manager. */
export const promoteIdentities = defineStep({
  name: 'promote-identities',
  env: VAULT_ENV,
  /** `manifest`: the digest of the set's manifest, from `seal-manifest`. */
  input: z.strictObject({ node: NodeName, seq: Seq, manifest: Sha256 }),
  /** Names of the secrets. Empty if the set has no identities, or if they are only in the vault. */
  output: z.strictObject({ promoted: z.array(z.string()) }),
  errors: [ChainDamaged, PromotionOvertaken, SecretBeingDeleted, SecretUnusable, SecretsUnavailable, VaultUnavailable],
});
