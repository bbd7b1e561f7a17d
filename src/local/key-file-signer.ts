import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import type { Stats } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { decodeText } from '../core/decode-text.ts';
import { defineError, getErrorCode } from '../core/errors.ts';
import type { Signer } from '../core/ports.ts';
import { computeKeyFingerprint, isP256 } from '../io/signatures.ts';

/** Size limit for a key file. A P-256 private key takes only 241 bytes in PEM. */
const MAX_PEM_BYTES = 16_384;

/**
 * Signs with an ECDSA P-256 key from a PEM file (PKCS#8 or SEC1, not encrypted) that only its owner can read, or root and
 * one group. Reads the file once. Rejects with `KeyFileUnusable` or `KeyFileExposed`.
 */
export async function createKeyFileSigner(path: string): Promise<Signer> {
  const privateKey = parseP256PrivateKey(path, await readPrivateKeyFile(path));
  const publicKeyPem = createPublicKey(privateKey).export({ type: 'spki', format: 'pem' }).toString();
  const fingerprint = computeKeyFingerprint(publicKeyPem);
  return {
    fingerprint: async () => fingerprint,
    publicKeyPem: async () => publicKeyPem,
    sign: async (bytes) => sign('sha256', bytes, { key: privateKey, dsaEncoding: 'der' }),
  };
}

/** Writes a new key to a new file with mode 0600. Resolves to its public key (PEM). Rejects with `KeyFileUnusable`. */
export async function generateSigningKeyFile(path: string): Promise<string> {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const file = await openKeyFile(path, 'wx', 0o600);
  try {
    await file.writeFile(privateKey.export({ type: 'pkcs8', format: 'pem' }));
    await file.sync();
  } finally {
    await file.close();
  }
  return publicKey.export({ type: 'spki', format: 'pem' }).toString();
}

async function readPrivateKeyFile(path: string): Promise<string> {
  const file = await openKeyFile(path, 'r');
  try {
    const stats = await file.stat();
    const { mode, size } = stats;
    if (stats.isDirectory()) throw new KeyFileUnusable(path, 'it is a folder');
    // On Windows the mode does not say who may read.
    if (isAccessibleToOthers(stats, process.getuid?.()) && process.platform !== 'win32')
      throw new KeyFileExposed(path, mode);
    if (size > MAX_PEM_BYTES) throw new KeyFileUnusable(path, `it has ${size} bytes, more than a key`);
    return decodeText(await file.readFile());
  } finally {
    await file.close();
  }
}

/**
 * Whether others than the owner can use a key file. As for PostgreSQL's own key, the group may read a file that root
 * owns: Kubernetes mounts a Secret that way for a pod's `fsGroup`, and the pod cannot change it.
 */
export function isAccessibleToOthers(
  { mode, uid, gid }: Pick<Stats, 'mode' | 'uid' | 'gid'>,
  processUid: number | undefined,
): boolean {
  const isForGroup = uid === 0 && (processUid !== 0 || gid !== 0);
  return (mode & (isForGroup ? 0o037 : 0o077)) !== 0;
}

async function openKeyFile(path: string, flags: string, mode?: number): Promise<FileHandle> {
  try {
    return await open(path, flags, mode);
  } catch (cause) {
    const code = getErrorCode(cause) ?? '';
    throw new KeyFileUnusable(path, OPEN_ERROR_REASONS[code] ?? `it cannot be opened (${code})`, { cause });
  }
}

const OPEN_ERROR_REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist',
  EACCES: 'this user may not read it',
  EEXIST: 'it exists already',
};

function parseP256PrivateKey(path: string, pem: string): KeyObject {
  let key: KeyObject;
  try {
    key = createPrivateKey(pem);
  } catch {
    // The parser's error is not attached as `cause`: its message may contain bytes of the key.
    throw new KeyFileUnusable(path, 'it is not a private key in PEM without a passphrase');
  }
  if (!isP256(key)) throw new KeyFileUnusable(path, 'its key is not ECDSA P-256');
  return key;
}

export const KeyFileUnusable = defineError(
  'KeyFileUnusable',
  'usage',
  (path: string, reason: string, options?: ErrorOptions) => [
    `the signing key file ${path} cannot be used: ${reason}`,
    'Set signing.keyFile to a key made by `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out FILE`. ' +
      'If an earlier key is lost, name its public key in signing.earlier: earlier sets cannot be verified without it.',
    options,
  ],
);

/** Other users can access the signing key file, and could forge sets with it. */
export const KeyFileExposed = defineError('KeyFileExposed', 'usage', (path: string, mode: number) => [
  `the signing key file ${path} has mode ${(mode & 0o777).toString(8)}: not only its owner can use it`,
  `Run \`chmod 600 ${path}\`. In Kubernetes, mount the Secret with \`defaultMode: 0440\` and give the pod an \`fsGroup\`. If strangers had access to it, make a new key.`,
]);
