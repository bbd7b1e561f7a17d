import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import { identityToRecipient } from 'age-encryption';
import { getErrorCode } from '#core/errors.ts';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { getWriteRemedy } from '#io/system/file-errors.ts';
import { createFile } from '#io/system/replace-file.ts';
import { readTextFile } from '#io/system/text-file.ts';
import { createKeyFileSigner } from '#local/keys/key-file-signer.ts';
import type { BaseContext } from '../shared/context.ts';
import type { Json } from '../shared/json.ts';
import { FileExists, FileNotWritten } from '../shared/system/new-file.ts';
import { UsageError } from '../shared/usage-error.ts';
import type { NewConfigJson } from './json.ts';

type KeyFile = Json<typeof NewConfigJson>['keys'][number];

/** Creates the keys that the examples name. A key that exists is used, and never overwritten. */
export async function createMissingKeys(
  ctx: BaseContext,
  folder: string,
  wanted: { readonly signing: boolean; readonly encryption: boolean },
): Promise<{ readonly keys: KeyFile[]; readonly recipient?: string }> {
  const keys = wanted.signing ? await createSigningKeys(folder) : [];
  if (wanted.signing && !keys.some(({ name }) => name === 'public-key.pem')) {
    // As on a machine that replaces a lost one. Only its owner can say whether that key is to be trusted.
    const message =
      'public-key.pem is not the public key of signing-key.pem. If it verifies your earlier backups, name it in `signing.earlier`.';
    ctx.report({ type: 'warning', message });
  }
  if (!wanted.encryption) return { keys };
  const name = 'identity.txt';
  const { identity, recipient } = await generateAgeIdentity();
  const isNew = await writeIfAbsent(join(folder, name), `# public key: ${recipient}\n${identity}\n`, 0o600);
  const [kept = recipient] = await readRecipients(join(folder, name)).catch(() => {
    throw new FileExists(
      `${join(folder, name)} exists, but no age identity can be read from it; it was left as it is`,
      'Move it away, and run `ledgerhold init` again.',
    );
  });
  return { keys: [...keys, { name, isNew }], recipient: kept };
}

/** Creates signing-key.pem unless it exists, and writes its public key to a file that is free or has it. */
export async function createSigningKeys(folder: string): Promise<KeyFile[]> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const name = 'signing-key.pem';
  const isNew = await writeIfAbsent(join(folder, name), privateKey.export({ type: 'pkcs8', format: 'pem' }), 0o600);
  const signer = await createKeyFileSigner(join(folder, name));
  const pem = await signer.publicKeyPem();
  const usual = await writePublicKey(folder, 'public-key.pem', pem);
  if (usual !== undefined) return [{ name, isNew }, usual];
  const other = await writePublicKey(folder, `public-key-${(await signer.fingerprint()).slice(0, 8)}.pem`, pem);
  return [{ name, isNew }, ...(other === undefined ? [] : [other])];
}

/** Resolves to undefined if the file has something else. */
async function writePublicKey(folder: string, name: string, pem: string): Promise<KeyFile | undefined> {
  if (await writeIfAbsent(join(folder, name), pem)) return { name, isNew: true };
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the file then counts as another one
  const present = await readTextFile(join(folder, name)).catch(() => '');
  return present.replace(/\s/g, '') === pem.replace(/\s/g, '') ? { name, isNew: false } : undefined;
}

/** The recipients of the age identities in a file. Rejects with `UsageError` if it has none. */
export async function readRecipients(file: string): Promise<string[]> {
  try {
    const identities = (await readTextFile(file)).match(/(?<=^\s*)AGE-SECRET-KEY-\S+/gm) ?? [''];
    return await Promise.all(identities.map((each) => identityToRecipient(each)));
  } catch {
    // Without the cause, which may quote the key.
    throw new UsageError(`no age identity can be read from ${file}`, 'Give the file with your AGE-SECRET-KEY-… line.');
  }
}

/** Writes a new file. Resolves to false if it exists. */
export async function writeIfAbsent(file: string, text: string | Uint8Array, mode = 0o666): Promise<boolean> {
  try {
    await createFile(file, text, mode);
    return true;
  } catch (cause) {
    if (getErrorCode(cause) === 'EEXIST') return false;
    throw new FileNotWritten(
      `${file} cannot be written`,
      getWriteRemedy(cause, 'Choose a folder that you may write to.'),
      { cause },
    );
  }
}
