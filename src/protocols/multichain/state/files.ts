import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import {
  createTarPadding,
  encodeTarHeader,
  type FolderEntry,
  type FolderSource,
  isTarPathSupported,
  listEntriesRecursively,
  streamTarEntry,
  TAR_END,
} from '#io/compression/pack.ts';
import type { ArtifactChunk } from '../../contracts/fetched.ts';
import { StateNotReadable } from './errors.ts';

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

const toSource = (folder: string): FolderSource => ({
  folder,
  toError: (path, why) => new StateNotReadable(path, why),
});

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
    found.push(...(await listEntriesRecursively(toSource(folder), name)));
  }
  const long = found.find(({ path }) => !isTarPathSupported(path));
  if (long !== undefined) {
    throw new StateNotReadable(join(folder, long.path), 'its name is too long for an archive; move it elsewhere');
  }
  const large = found.filter(({ stats }) => stats.size >= SEPARATE_CHUNK_MIN_BYTES);
  const small = found.filter(({ stats }) => stats.size < SEPARATE_CHUNK_MIN_BYTES);
  return [
    ...large.map((each) => ({ same: getFileFingerprint(each), bytes: () => streamTarEntry(toSource(folder), each) })),
    { bytes: () => streamSmallFilesAsTar(folder, record, small) },
  ];
}

/** Includes ctime, because Linux updates it on every change to a file and no program can set it back. */
const getFileFingerprint = ({ path, stats: { size, ino, mtimeNs, ctimeNs } }: FolderEntry): string =>
  [path, size, ino, mtimeNs, ctimeNs].join(' ');

/** Fingerprints every entry of the folder, including runtime files, so that any change can be detected. */
export const readFolderFingerprints = async (folder: string): Promise<string[]> =>
  (await listEntriesRecursively(toSource(folder), '.')).map(getFileFingerprint);

async function* streamSmallFilesAsTar(
  folder: string,
  { path, bytes }: { readonly path: string; readonly bytes: Uint8Array },
  entries: readonly FolderEntry[],
): AsyncGenerator<Uint8Array, void> {
  yield encodeTarHeader({ path, size: bytes.length, mode: 0o600, modifiedAt: new Date(0) });
  yield bytes;
  yield createTarPadding(bytes.length);
  for (const each of entries) yield* streamTarEntry(toSource(folder), each);
  yield TAR_END;
}

/** Awaits `work`, and converts any error to `StateNotReadable` for `path`. */
export async function withStateReadError<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw new StateNotReadable(path, getErrorMessage(error));
  }
}
