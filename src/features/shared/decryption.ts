import type { ByteFilter } from '../../core/ports.ts';
import { readTextFile } from '../../io/text-file.ts';
import type { BaseContext } from './context.ts';
import { UsageError } from './usage-error.ts';

/** Opens the filter that decrypts artifacts. `identity` is an age identity file or `kms`; without one this is undefined. */
export async function openDecryption(
  { resolvePath }: Pick<BaseContext, 'resolvePath'>,
  identity: string | undefined,
): Promise<ByteFilter | undefined> {
  if (identity === undefined) return undefined;
  if (identity === 'kms') return (await import('../../aws/sets/kms-ciphers.ts')).createKmsDecryption();
  const text = await readTextFile(resolvePath(identity)).catch((cause: unknown) => {
    const remedy = 'Give the path of a file that exists and that you may read.';
    throw new UsageError(`${identity} cannot be read`, remedy, { cause });
  });
  return (await import('../../io/age.ts')).createAgeDecryption(text);
}
