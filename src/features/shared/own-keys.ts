import type { Signer } from '../../core/ports.ts';
import type { Vault } from '../../core/vault.ts';
import { readTextFile } from '../../io/text-file.ts';
import { KeyFileUnusable } from '../../local/key-file-signer.ts';
import { endorse, isFingerprint, keysIn, trustFrom } from '../../vault/trust.ts';
import { type Loaded, openSigner } from './context.ts';
import { UsageError } from './usage-error.ts';
import { openVault } from './vaults.ts';

/**
 * The public keys of this config, as PEM or fingerprint: the current one and the earlier ones. If the private key is lost,
 * only the earlier ones.
 */
export async function ownPublicKeys(loaded: Loaded, signer?: Signer): Promise<string[]> {
  const earlier = await earlierKeys(loaded);
  try {
    return [await (signer ?? (await openSigner(loaded))).publicKeyPem(), ...earlier];
  } catch (error) {
    if (error instanceof KeyFileUnusable && earlier.length > 0) return earlier;
    throw error;
  }
}

/** The keys in `signing.earlier`. Each is a fingerprint, PEM, or the path of a PEM file. */
const earlierKeys = ({ config: { signing }, path }: Loaded): Promise<string[]> =>
  Promise.all((signing.earlier ?? []).map((word) => readPublicKey(word, path)));

/** Reads a PEM file. Returns a fingerprint or PEM text unchanged. */
export async function readPublicKey(word: string, path: (relative: string) => string): Promise<string> {
  if (isFingerprint(word) || word.includes('-----BEGIN')) return word;
  try {
    return await readTextFile(path(word));
  } catch (cause) {
    const remedy = 'Give the path of a PEM file that you may read, or the 64 digits of the key’s fingerprint.';
    throw new UsageError(`the public key ${word} cannot be read`, remedy, { cause });
  }
}

/**
 * Opens the signing key for this vault, and signs the earlier keys that were used here. So its public key is enough to
 * verify everything.
 */
export async function openVaultSigner(loaded: Loaded, vault: Vault): Promise<Signer> {
  const signer = await openSigner(loaded);
  const earlier = await earlierKeys(loaded);
  if (earlier.length === 0) return signer;
  const there = new Set(await keysIn(vault));
  for (const [fingerprint, pem] of await trustFrom(vault, earlier)) {
    if (there.has(fingerprint) && fingerprint !== (await signer.fingerprint())) await endorse(vault, signer, pem);
  }
  return signer;
}

/** A problem with the signing key. `blocks`: the config's keys do not prove the sets in the vault. */
export interface KeyTrouble {
  readonly blocks: boolean;
  readonly text: string;
  readonly remedy: string;
}

/** Compares the config's keys with those in the vault. Undefined: no problem. */
export async function keyTrouble(loaded: Loaded, vault: Vault): Promise<KeyTrouble | undefined> {
  const there = await keysIn(vault);
  if (there.length === 0) return undefined;
  const signer = await openSigner(loaded);
  const own = await signer.fingerprint();
  const trust = await trustFrom(vault, await ownPublicKeys(loaded, signer));
  const unknown = there.filter((key) => !trust.has(key));
  const isNew = !there.includes(own);
  if (unknown.length > 0) {
    const others = unknown.join(', ');
    return {
      blocks: true,
      text: isNew
        ? `the signing key ${own} is new here: the vault was signed by ${others}`
        : `the vault was also signed by ${others}, which is not in the config`,
      remedy: `${isNew ? `${ROTATE} ` : ''}${NAME_IT}`,
    };
  }
  if (!isNew) return undefined;
  return {
    blocks: false,
    text: `the signing key ${own} is new here, and no earlier key endorses it`,
    remedy: GIVE_IT,
  };
}

const ROTATE = 'If you still have the earlier key, put it back and run `ledgerhold keys rotate`.';
const GIVE_IT =
  'Give the new public key to everybody who verifies, such as members: with only the earlier one their `verify` fails.';
const NAME_IT = `If the earlier key is lost, name its public key (file or fingerprint) under \`signing.earlier\`: until then its sets are not proven and never expire. ${GIVE_IT}`;

/** The problem with the signing key as a warning, if there is one. `vault`: default: the config's. */
export async function keyWarnings(loaded: Loaded, vault?: Vault): Promise<string[]> {
  const trouble = await keyTrouble(loaded, vault ?? (await openVault(loaded.config.vault, loaded.path)));
  return trouble === undefined ? [] : [`${trouble.text}. ${trouble.remedy}`];
}
