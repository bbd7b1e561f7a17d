import { toCanonicalBytes } from '../canonical.ts';
import { defineError } from '../errors.ts';

/**
 * Format of the secret, which is JSON. `docs/protocols/splice.md` shows how to read it with standard tools.
 */
export const IDENTITIES_SECRET_FORMAT = 'ledgerhold/identities-secret/1';

/**
 * Names the Secrets Manager secret with a component's newest captured copy; older ones are in the vault. The arguments
 * contain no `/`, so each component gets its own secret. `getIdentitiesSecretName` has the same form.
 */
export const getComponentSecretName = (network: string, node: string, component: string): string =>
  `ledgerhold/${network}/${node}/${component}`;

/**
 * A secret's first version. Secrets Manager always makes the first one AWSCURRENT. With this placeholder, applications
 * never read identities before they are promoted.
 */
export const PLACEHOLDER = new TextDecoder().decode(
  toCanonicalBytes({ format: IDENTITIES_SECRET_FORMAT, placeholder: true }),
);

/** A stored secret version, and the one that was AWSCURRENT then. Promotion needs only these ids, not the values. */
export interface StoredSecret {
  readonly secretId: string;
  readonly versionId: string;
  readonly replaces: string;
  /** `pointer`: the identities are too large even when compressed, so the secret names their artifact in the vault. */
  readonly form: 'gzip' | 'pointer';
}

/** Notes for the end receipt. The promotion after sealing reads them. They have nothing secret. */
export const buildSecretNotes = ({ secretId, versionId, replaces, form }: StoredSecret): Record<string, string> => ({
  'secret.name': secretId,
  'secret.versionId': versionId,
  'secret.replaces': replaces,
  'secret.form': form,
});

/** The version to promote, from a receipt's notes. Undefined if none was stored. */
export function parseSecretVersionToPromote(
  notes: Readonly<Record<string, string>>,
): Pick<StoredSecret, 'secretId' | 'versionId' | 'replaces'> | undefined {
  const { 'secret.name': secretId, 'secret.versionId': versionId, 'secret.replaces': replaces } = notes;
  if (secretId === undefined || versionId === undefined || replaces === undefined) return undefined;
  return { secretId, versionId, replaces };
}

export const SecretUnusable = defineError('SecretUnusable', 'usage', (secretId: string, why: string) => [
  `the secret ${secretId} cannot be used: ${why}`,
  'If the secret or a permission of the role is missing, deploy the stack again. Otherwise find out who else changes the secret.',
]);

/** The secret is scheduled for deletion, so it accepts no new version. */
export const SecretBeingDeleted = defineError('SecretBeingDeleted', 'usage', (secretId: string, why: string) => [
  `the secret ${secretId} accepts no new version: ${why}`,
  `Run \`aws secretsmanager restore-secret --secret-id ${secretId}\`, find out who deleted it, and run again.`,
]);

/** The secret's KMS key cannot be used: it is disabled, scheduled for deletion, or does not allow this role. */
export const SecretKeyUnusable = defineError('SecretKeyUnusable', 'usage', (secretId: string, why: string) => [
  `the secret ${secretId} cannot be encrypted with its KMS key: ${why}`,
  'Enable the key, or cancel its deletion; `aws secretsmanager describe-secret` names it as KmsKeyId.',
]);

export const SecretsUnavailable = defineError('SecretsUnavailable', 'external', (secretId: string, why: string) => [
  `Secrets Manager did not answer for ${secretId}: ${why}`,
  'Try again.',
]);

/** Another version has become AWSCURRENT since the run began, from another run or by hand. */
export const PromotionOvertaken = defineError(
  'PromotionOvertaken',
  'refused',
  (secretId: string, versionId: string) => [
    `version ${versionId} of the secret ${secretId} was not made current: another version became current meanwhile`,
    'Back up again: the next run promotes the identities that it reads. The backup of this run is complete.',
  ],
);
