import type { Signer } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import { splitPublicKeys } from '#io/crypto/signatures.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { KeyFileUnusable } from '#local/keys/key-file-signer.ts';
import { endorseKey, isFingerprint, listKeyFingerprints, resolveTrustedKeys } from '#vault/logs/trust.ts';
import { listBackupSigners } from '#vault/rotation/signers.ts';
import { type LoadedConfig, openSigner } from './config.ts';
import { UsageError } from './usage-error.ts';
import { getAsOf, openVault } from './vaults.ts';

/**
 * The public keys of this config, as PEM or fingerprint: the current one and the earlier ones. If the private key is lost,
 * only the earlier ones.
 */
export async function readConfigPublicKeys(ctx: LoadedConfig, signer?: Signer): Promise<string[]> {
  const earlier = await readEarlierPublicKeys(ctx);
  try {
    return [await (signer ?? (await openSigner(ctx))).publicKeyPem(), ...earlier];
  } catch (error) {
    // After the loss of a Region, the config names the alias of a key that is not deployed yet.
    const isPending = ctx.config.signing.kms?.includes(':alias/') && Object(error).reason === 'NotFoundException';
    if ((error instanceof KeyFileUnusable || isPending) && earlier.length > 0) return earlier;
    throw error;
  }
}

/** The keys in `signing.earlier`. Each is a fingerprint, PEM, or the path of a PEM file. */
const readEarlierPublicKeys = ({ config: { signing }, path }: LoadedConfig): Promise<string[]> =>
  readPublicKeys(signing.earlier ?? [], path);

/** Reads keys as users give them: a fingerprint, PEM text or a PEM file. Returns a fingerprint or PEM for each key. */
export async function readPublicKeys(
  entries: readonly string[],
  toAbsolutePath: (relative: string) => string,
): Promise<string[]> {
  const keys = entries.map(async (entry) => {
    // `openssl dgst -c` puts colons between the bytes.
    const digits = entry
      .trim()
      .toLowerCase()
      .replace(/^(?:sha256:|0x)|:/g, '');
    if (isFingerprint(digits)) return [digits];
    return splitPublicKeys(entry.includes('-----BEGIN') ? entry : await readPublicKeyFile(entry, toAbsolutePath));
  });
  return (await Promise.all(keys)).flat();
}

async function readPublicKeyFile(path: string, toAbsolutePath: (relative: string) => string): Promise<string> {
  try {
    return await readTextFile(toAbsolutePath(path));
  } catch (cause) {
    const remedy = 'Give the path of a PEM file that you may read, or the 64 digits of the key’s fingerprint.';
    throw new UsageError(`the public key ${path} cannot be read`, remedy, { cause });
  }
}

/**
 * Opens the signing key for this vault, and signs the earlier keys that were used here. The current public key then
 * suffices to verify everything.
 */
export async function openVaultSigner(ctx: LoadedConfig, vault: Vault): Promise<Signer> {
  const signer = await openSigner(ctx);
  const earlier = await readEarlierPublicKeys(ctx);
  if (earlier.length === 0) return signer;
  const stored = new Set(await listKeyFingerprints(vault));
  for (const [fingerprint, pem] of await resolveTrustedKeys(vault, earlier)) {
    if (stored.has(fingerprint) && fingerprint !== (await signer.fingerprint())) await endorseKey(vault, signer, pem);
  }
  return signer;
}

/** A problem with the signing key. `blocks`: the config's keys cannot verify the sets in the vault. */
export interface KeyProblem {
  readonly blocks: boolean;
  readonly text: string;
  readonly remedy: string;
}

/** Compares the config's keys with those in the vault. Undefined: no problem. */
export async function findSigningKeyMismatch(ctx: LoadedConfig, vault: Vault): Promise<KeyProblem | undefined> {
  // The earlier key is left out on purpose: it may be stolen.
  if (getAsOf(ctx.config.vault) !== undefined) return undefined;
  const stored = await listKeyFingerprints(vault);
  if (stored.length === 0) return undefined;
  const signer = await openSigner(ctx);
  const own = await signer.fingerprint();
  const configured = await readConfigPublicKeys(ctx, signer);
  // With one key in all there is no endorsement to follow, which spares a second listing.
  if (configured.length === 1 && stored.every((key) => key === own)) return undefined;
  const trust = await resolveTrustedKeys(vault, configured);
  const untrusted = stored.filter((key) => !trust.has(key));
  const isNew = !stored.includes(own);
  if (isNew && untrusted.length > 0) {
    const text = `the signing key ${own} is new here: the vault was signed by ${untrusted.join(', ')}`;
    return { blocks: true, text, remedy: `${ROTATE_REMEDY} ${LOST_KEY_REMEDY}` };
  }
  const foreign =
    untrusted.length === 0 ? [] : [...(await listBackupSigners(vault))].filter(([key]) => !trust.has(key));
  if (foreign.length > 0) {
    const text = `the vault was also signed by ${foreign.map(([key]) => key).join(', ')}, which is not in the config`;
    const remedy = `Find out who made ${foreign.map(([, id]) => id).join(', ')}, and trust only a key that was yours.`;
    return { blocks: true, text, remedy: `${remedy} ${LOST_KEY_REMEDY}` };
  }
  if (!isNew) return undefined;
  return {
    blocks: false,
    text: `the signing key ${own} is new here, and no earlier key endorses it`,
    remedy: NEW_KEY_REMEDY,
  };
}

const ROTATE_REMEDY = 'If you still have the earlier key, put it back and run `ledgerhold keys rotate`.';
const NEW_KEY_REMEDY =
  'Give the new public key to everybody who verifies, such as members: with only the earlier one their `verify` fails.';
const LOST_KEY_REMEDY = `If the earlier key is lost, name its public key (file or fingerprint) under \`signing.earlier\`: until then its backups are not verified and never expire. ${NEW_KEY_REMEDY}`;

/** The problem with the signing key as a warning, if there is one. `vault`: default: the config's. */
export async function listSigningKeyWarnings(ctx: LoadedConfig, vault?: Vault): Promise<string[]> {
  const problem = await findSigningKeyMismatch(ctx, vault ?? (await openVault(ctx.config.vault, ctx)));
  return problem === undefined ? [] : [`${problem.text}. ${problem.remedy}`];
}
