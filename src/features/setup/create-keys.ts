import { generateKeyPairSync } from 'node:crypto';
import { join } from 'node:path';
import { identityToRecipient } from 'age-encryption';
import { getErrorCode } from '../../core/errors.ts';
import { generateAgeIdentity } from '../../io/age.ts';
import { getWriteRemedy } from '../../io/file-errors.ts';
import { createFile } from '../../io/system/replace-file.ts';
import { readTextFile } from '../../io/text-file.ts';
import { createKeyFileSigner } from '../../local/key-file-signer.ts';
import type { BaseContext } from '../shared/context.ts';
import { FileExists, FileNotWritten } from '../shared/new-file.ts';

interface KeyFile {
  readonly name: string;
  readonly isNew: boolean;
}

/** Creates the keys that the examples name. A key that exists is used, and never overwritten. */
export async function createMissingKeys(
  ctx: BaseContext,
  folder: string,
  wanted: { readonly signing: boolean; readonly encryption: boolean },
): Promise<{ readonly keys: KeyFile[]; readonly recipient?: string }> {
  const keys = wanted.signing ? await createSigningKeys(ctx, folder) : [];
  if (!wanted.encryption) return { keys };
  const name = 'identity.txt';
  const { identity, recipient } = await generateAgeIdentity();
  const isNew = await writeIfAbsent(join(folder, name), `# public key: ${recipient}\n${identity}\n`, 0o600);
  return { keys: [...keys, { name, isNew }], recipient: await readRecipient(join(folder, name)) };
}

async function createSigningKeys(ctx: BaseContext, folder: string): Promise<KeyFile[]> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const name = 'signing-key.pem';
  const isNew = await writeIfAbsent(join(folder, name), privateKey.export({ type: 'pkcs8', format: 'pem' }), 0o600);
  const signer = await createKeyFileSigner(join(folder, name));
  const pem = await signer.publicKeyPem();
  const usual = await writePublicKey(folder, 'public-key.pem', pem);
  if (usual !== undefined) return [{ name, isNew }, usual];
  // As on a machine that replaces a lost one. Only its owner can say whether that key is to be trusted.
  ctx.report({
    type: 'warning',
    message: `public-key.pem is not the public key of ${name}. If it verifies your earlier backups, name it in \`signing.earlier\`.`,
  });
  const other = await writePublicKey(folder, `public-key-${(await signer.fingerprint()).slice(0, 8)}.pem`, pem);
  return [{ name, isNew }, ...(other === undefined ? [] : [other])];
}

/** Resolves to undefined if the file has something else. */
async function writePublicKey(folder: string, name: string, pem: string): Promise<KeyFile | undefined> {
  if (await writeIfAbsent(join(folder, name), pem)) return { name, isNew: true };
  const present = await readTextFile(join(folder, name)).catch(() => '');
  return present.replace(/\s/g, '') === pem.replace(/\s/g, '') ? { name, isNew: false } : undefined;
}

async function readRecipient(file: string): Promise<string> {
  try {
    return await identityToRecipient(/^AGE-SECRET-KEY-\S+/m.exec(await readTextFile(file))?.[0] ?? '');
  } catch {
    // Without the cause, which may quote the key.
    throw new FileExists(
      `${file} exists, but no age identity can be read from it; it was left as it is`,
      'Move it away, and run `ledgerhold init` again.',
    );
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
