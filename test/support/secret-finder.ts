import { randomBytes } from 'node:crypto';
import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { gunzipSync, zstdDecompressSync } from 'node:zlib';

/** A random secret of 48 letters and digits, which no escaping can change. */
export const createSentinel = (): string => `Sentinel${randomBytes(20).toString('hex')}`;

/**
 * Returns a function that names the secrets found in some bytes: as plain text, hexadecimal, or base64 at any offset.
 */
export function createSecretFinder(secrets: ReadonlyMap<string, string>): (bytes: Buffer) => string[] {
  const forms = [...secrets].map(([name, secret]) => [name, listEncodings(Buffer.from(secret))] as const);
  const findSecretNames = (bytes: Buffer) =>
    forms.filter(([, all]) => all.some((form) => bytes.includes(form))).map(([name]) => name);
  return (bytes) => [...new Set([bytes, ...tryDecompress(bytes)].flatMap(findSecretNames))];
}

function listEncodings(secret: Buffer): Buffer[] {
  const hex = secret.toString('hex');
  // The characters at both ends depend on the neighbouring bytes, so they are cut off.
  const base64 = [0, 1, 2].map((shift) =>
    Buffer.concat([Buffer.alloc(shift), secret])
      .toString('base64')
      .slice(4, -4),
  );
  return [secret, ...[hex, hex.toUpperCase(), ...base64].map((form) => Buffer.from(form))];
}

/** Compression does not hide a secret, so compressed bytes are searched unpacked too. */
function tryDecompress(bytes: Buffer): Buffer[] {
  try {
    if (bytes.subarray(0, 4).toString('hex') === '28b52ffd') return [zstdDecompressSync(bytes)];
    if (bytes.subarray(0, 2).toString('hex') === '1f8b') return [gunzipSync(bytes)];
  } catch {
    // Incomplete, or not really compressed: only the raw bytes are searched.
  }
  return [];
}

/** Reads all regular files below a folder. Skips pipes and sockets, which would block. */
export async function readAllFiles(folder: string): Promise<{ name: string; bytes: Buffer }[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => []);
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
  return Promise.all(files.map(async (name) => ({ name, bytes: await readLinkedFile(name) })));
}

/** Reads a file. Returns no bytes if it is unlinked by then: passwords are deliberately written to unlinked files. */
export async function readLinkedFile(name: string): Promise<Buffer> {
  const file = await open(name).catch(() => undefined);
  if (!file) return Buffer.alloc(0);
  try {
    const bytes = await file.readFile();
    return (await file.stat()).nlink > 0 ? bytes : Buffer.alloc(0);
  } finally {
    await file.close();
  }
}
