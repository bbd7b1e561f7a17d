import type { BigIntStats } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorMessage } from '../../../core/errors.ts';
import { detachChunkBuffer } from '../../../io/chunks.ts';
import type { ArtifactChunk } from '../../fetched.ts';
import { StateNotReadable } from './errors.ts';
import { createTarPadding, encodeTarHeader, isTarPathSupported, TAR_END } from './tar.ts';

/** Files and folders that every complete data folder of a node has. */
export const REQUIRED_ENTRIES: readonly string[] = [
  'params.dat',
  'wallet.dat',
  'permissions.db',
  'entities.db',
  'blocks',
  'chainstate',
];

/** Files that belong to the running process and not to the node's state. They are not archived. */
const RUNTIME_FILES: readonly string[] = ['.lock', 'multichain.pid', 'debug.log'];

/**
 * A file of at least this size gets its own chunk, and is stored again only if it has changed. Most of a node's data is
 * in full files of blocks and off-chain items, which never change.
 */
const SEPARATE_CHUNK_MIN_BYTES = 4 * 2 ** 20;

interface FolderEntry {
  /** Relative to the data folder. A folder's path ends in `/`. */
  readonly path: string;
  readonly stats: BigIntStats;
}

/**
 * Splits a stopped node's files into chunks of one tar archive. The last chunk starts with the metadata file `record`.
 */
export async function splitDataFolderIntoTarChunks(
  folder: string,
  record: { readonly path: string; readonly bytes: Uint8Array },
): Promise<ArtifactChunk[]> {
  const names = await withStateReadError(folder, readdir(folder));
  const missing = REQUIRED_ENTRIES.find((name) => !names.includes(name));
  if (missing !== undefined) throw new StateNotReadable(join(folder, missing), 'it is missing');
  const found: FolderEntry[] = [];
  for (const name of names.filter((each) => !RUNTIME_FILES.includes(each)).toSorted()) {
    found.push(...(await listEntriesRecursively(folder, name)));
  }
  const long = found.find(({ path }) => !isTarPathSupported(path));
  if (long !== undefined) {
    throw new StateNotReadable(join(folder, long.path), 'its name is too long for an archive; move it elsewhere');
  }
  const isLarge = ({ stats }: FolderEntry) => stats.size >= SEPARATE_CHUNK_MIN_BYTES;
  return [
    ...found
      .filter(isLarge)
      .map((each) => ({ same: getFileFingerprint(each), bytes: () => streamTarEntry(folder, each) })),
    {
      bytes: () =>
        streamSmallFilesAsTar(
          folder,
          record,
          found.filter((each) => !isLarge(each)),
        ),
    },
  ];
}

/** Includes ctime, because Linux updates it on every change to a file and no program can set it back. */
const getFileFingerprint = ({ path, stats: { size, ino, mtimeNs, ctimeNs } }: FolderEntry): string =>
  [path, size, ino, mtimeNs, ctimeNs].join(' ');

/** Fingerprints every entry of the folder, including runtime files, so that any change can be detected. */
export const readFolderFingerprints = async (folder: string): Promise<string[]> =>
  (await listEntriesRecursively(folder, '.')).map(getFileFingerprint);

/** Follows symbolic links: operators move large folders to other disks. */
async function listEntriesRecursively(folder: string, path: string): Promise<FolderEntry[]> {
  const at = join(folder, path);
  const stats = await withStateReadError(at, stat(at, { bigint: true }));
  if (stats.isFile()) return [{ path, stats }];
  if (!stats.isDirectory()) return [];
  const found: FolderEntry[] = [{ path: `${path}/`, stats }];
  for (const name of (await withStateReadError(at, readdir(at))).toSorted())
    found.push(...(await listEntriesRecursively(folder, `${path}/${name}`)));
  return found;
}

async function* streamSmallFilesAsTar(
  folder: string,
  { path, bytes }: { readonly path: string; readonly bytes: Uint8Array },
  entries: readonly FolderEntry[],
): AsyncGenerator<Uint8Array, void> {
  yield encodeTarHeader({ path, size: bytes.length, mode: 0o600, modifiedAt: new Date(0) });
  yield bytes;
  yield createTarPadding(bytes.length);
  for (const each of entries) yield* streamTarEntry(folder, each);
  yield TAR_END;
}

async function* streamTarEntry(folder: string, { path, stats }: FolderEntry): AsyncGenerator<Uint8Array, void> {
  const size = stats.isDirectory() ? 0 : Number(stats.size);
  yield encodeTarHeader({ path, size, mode: Number(stats.mode & 0o777n), modifiedAt: stats.mtime });
  if (size === 0) return;
  yield* streamFileBytes(join(folder, path), size);
  yield createTarPadding(size);
}

const BLOCK = 1024 * 1024;

/** Streams a file, reading the next block while the caller consumes the current one. */
async function* streamFileBytes(path: string, size: number): AsyncGenerator<Uint8Array, void> {
  const file = await withStateReadError(path, open(path));
  const spare = [0, 1].map(() => Buffer.allocUnsafeSlow(Math.min(BLOCK, size)));
  const readNextFileBlock = async (fileOffset: number): Promise<Buffer> => {
    const buffer = spare.shift() ?? Buffer.allocUnsafeSlow(BLOCK);
    const { bytesRead } = await withStateReadError(
      path,
      file.read(buffer, 0, Math.min(buffer.length, size - fileOffset), fileOffset),
    );
    if (bytesRead === 0) throw new StateNotReadable(path, 'it has become shorter');
    spare.push(buffer);
    return buffer.subarray(0, bytesRead);
  };
  let ahead: Promise<Buffer> | undefined;
  try {
    for (let at = 0, next = readNextFileBlock(0); at < size; ) {
      const bytes = await next;
      at += bytes.length;
      if (at < size) {
        ahead = next = readNextFileBlock(at);
        // Avoids an unhandled rejection. The next iteration awaits the read.
        ahead.catch(() => {});
      }
      yield bytes;
    }
    // Not after an early end: the compressor's thread may still be reading a block then.
    for (const buffer of spare) detachChunkBuffer(buffer);
  } finally {
    await ahead?.catch(() => undefined);
    await file.close();
  }
}

/** Awaits `work`, and converts any error to `StateNotReadable` for `path`. */
export async function withStateReadError<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw new StateNotReadable(path, getErrorMessage(error));
  }
}
