import type { Shell } from '../../cli/shell.ts';
import type { ByteFilter } from '../../core/ports.ts';
import { ageDecryption } from '../../io/age.ts';
import { readTextFile } from '../../io/text-file.ts';
import { loadConfig, loadedIfThere } from './context.ts';
import { ownPublicKeys, readPublicKey } from './own-keys.ts';
import { pathFrom } from './paths.ts';
import { UsageError } from './usage-error.ts';

export { IDENTITY_OPTION, PUBLIC_KEY_OPTION } from '../../cli/proof-options.ts';

export interface TrustFlags {
  readonly vault?: string;
  readonly publicKey?: readonly string[];
}

/**
 * The trusted keys, as PEM or fingerprint: those of `--public-key`, else those of the config. Empty with `--vault` but
 * without `--public-key` and config: then nothing can be proven.
 */
export async function publicKeysMeant(shell: Shell, { vault, publicKey }: TrustFlags): Promise<string[]> {
  if (publicKey !== undefined)
    return Promise.all(publicKey.map((word) => readPublicKey(word, (file) => pathFrom(shell.cwd, file))));
  const loaded = vault === undefined ? await loadConfig(shell) : await loadedIfThere(shell);
  return loaded === undefined ? [] : ownPublicKeys(loaded);
}

/** Decrypts artifacts with an identity; undefined if none is given. */
export async function decryptionMeant(shell: Shell, identity: string | undefined): Promise<ByteFilter | undefined> {
  if (identity === undefined) return undefined;
  if (identity !== 'kms') return ageDecryption(await readText(shell, identity));
  const { kmsDecryption } = await import('../../aws/sets/kms-decryption.ts');
  return kmsDecryption();
}

async function readText({ cwd }: Shell, file: string): Promise<string> {
  try {
    return await readTextFile(pathFrom(cwd, file));
  } catch (cause) {
    throw new UsageError(`${file} cannot be read`, 'Give the path of a file that exists and that you may read.', {
      cause,
    });
  }
}
