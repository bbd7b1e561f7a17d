import type { CliContext } from '../../cli/command.ts';
import type { ByteFilter } from '../../core/ports.ts';
import { createAgeDecryption } from '../../io/age.ts';
import { readTextFile } from '../../io/text-file.ts';
import { loadConfig, loadedIfThere } from './config.ts';
import { resolveUserPath } from './paths.ts';
import { readConfigPublicKeys, readPublicKey } from './signing-keys.ts';
import { UsageError } from './usage-error.ts';

export { IDENTITY_OPTION, PUBLIC_KEY_OPTION } from '../../cli/options.ts';

export interface TrustFlags {
  readonly vault?: string;
  readonly publicKey?: readonly string[];
}

/**
 * The trusted keys, as PEM or fingerprint: those of `--public-key`, else those of the config. Empty with `--vault` but
 * without `--public-key` and config: then nothing can be proven.
 */
export async function publicKeysMeant(shell: CliContext, { vault, publicKey }: TrustFlags): Promise<string[]> {
  if (publicKey !== undefined)
    return Promise.all(publicKey.map((word) => readPublicKey(word, (file) => resolveUserPath(shell.cwd, file))));
  const loaded = vault === undefined ? await loadConfig(shell) : await loadedIfThere(shell);
  return loaded === undefined ? [] : readConfigPublicKeys(loaded);
}

/** Decrypts artifacts with an identity; undefined if none is given. */
export async function decryptionMeant(
  shell: CliContext,
  identity: string | undefined,
): Promise<ByteFilter | undefined> {
  if (identity === undefined) return undefined;
  if (identity !== 'kms') return createAgeDecryption(await readText(shell, identity));
  const { createKmsDecryption } = await import('../../aws/sets/kms-decryption.ts');
  return createKmsDecryption();
}

async function readText({ cwd }: CliContext, file: string): Promise<string> {
  try {
    return await readTextFile(resolveUserPath(cwd, file));
  } catch (cause) {
    throw new UsageError(`${file} cannot be read`, 'Give the path of a file that exists and that you may read.', {
      cause,
    });
  }
}
