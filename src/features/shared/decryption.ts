import type { Decryption } from '#core/ports.ts';
import { readTextFile } from '#io/system/text-file.ts';
import type { BaseContext } from './context.ts';
import { UsageError } from './usage-error.ts';

/** Opens the filter that decrypts artifacts. `identity` is an age identity file or `kms`; without one this is undefined. */
export async function openDecryption(
  { resolvePath, testKey }: Pick<BaseContext, 'resolvePath' | 'testKey'>,
  identity: string | undefined,
): Promise<Decryption | undefined> {
  if (identity === undefined || testKey !== undefined) return testKey;
  if (identity === 'kms') return (await import('#aws/sets/kms-ciphers.ts')).createKmsDecryption();
  const file = resolvePath(identity);
  const text = await readTextFile(file).catch((cause: unknown) => {
    const remedy = 'Give the path of a file that exists and that you may read.';
    throw new UsageError(`${identity} cannot be read`, remedy, { cause });
  });
  const age = await import('#io/crypto/age.ts');
  return Object.assign(age.createAgeDecryption(text), { recipients: await age.listAgeRecipients(text), file });
}
