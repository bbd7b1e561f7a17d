import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import type { Stats } from 'node:fs';
import { open } from 'node:fs/promises';
import { defineError, getErrorCode } from '#core/errors.ts';
import { MAX_SIGNING_KEY_BYTES } from '#core/parsing/input-limits.ts';
import type { Signer } from '#core/ports.ts';
import { decodeText } from '#core/text/decode-text.ts';
import { computeKeyFingerprint, isP256 } from '#io/crypto/signatures.ts';
import { createFile } from '#io/system/replace-file.ts';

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

/**
 * Writes a new key to a new file with mode 0600. Resolves to its public key (PEM). Rejects with `KeyFileUnusable`, or
 * with the disk's error, and then leaves no file.
 */
export async function generateSigningKeyFile(path: string): Promise<string> {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  await createFile(path, privateKey.export({ type: 'pkcs8', format: 'pem' }), 0o600).catch((cause: unknown) => {
    throw isOpenError(cause) ? createOpenError(path, cause) : cause;
  });
  return publicKey.export({ type: 'spki', format: 'pem' }).toString();
}

async function readPrivateKeyFile(path: string): Promise<string> {
  await using file = await open(path).catch((cause: unknown) => {
    throw createOpenError(path, cause);
  });
  const stats = await file.stat();
  const { mode, size } = stats;
  if (stats.isDirectory()) throw new KeyFileUnusable(path, 'it is a folder');
  // On Windows the mode does not say who may read.
  if (isAccessibleToOthers(stats, process.getuid?.()) && process.platform !== 'win32')
    throw new KeyFileExposed(path, mode);
  if (size > MAX_SIGNING_KEY_BYTES) throw new KeyFileUnusable(path, `it has ${size} bytes, more than a key`);
  return decodeText(await file.readFile());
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

const isOpenError = (error: unknown): boolean => (getErrorCode(error) ?? '') in OPEN_ERROR_REASONS;

function createOpenError(path: string, cause: unknown): Error {
  const code = getErrorCode(cause) ?? '';
  return new KeyFileUnusable(path, OPEN_ERROR_REASONS[code] ?? `it cannot be opened (${code})`, { cause });
}

const OPEN_ERROR_REASONS: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist',
  EACCES: 'this user may not read it',
  EEXIST: 'it exists already',
  ENOTDIR: 'its folder is a file',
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

const KEY_FILE_REMEDY =
  'Set signing.keyFile to a key made by `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out FILE`. ' +
  'If an earlier key is lost, name its public key in signing.earlier: earlier backups cannot be verified without it. ' +
  'A restore needs only --public-key FILE.';

export const KeyFileUnusable = defineError(
  'KeyFileUnusable',
  'usage',
  (path: string, reason: string, options?: ErrorOptions, remedy: string = KEY_FILE_REMEDY) => [
    `the signing key file ${path} cannot be used: ${reason}`,
    remedy,
    options,
  ],
);

/** Other users can access the signing key file, and could forge sets with it. */
export const KeyFileExposed = defineError('KeyFileExposed', 'usage', (path: string, mode: number) => [
  `the signing key file ${path} has mode ${(mode & 0o777).toString(8)}: not only its owner can use it`,
  `Run \`chmod 600 ${path}\`. In Kubernetes, mount the Secret with \`defaultMode: 0440\` and give the pod an \`fsGroup\`. If strangers had access to it, make a new key.`,
]);
