import type { BigIntStats } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '../../../core/errors.ts';
import { free } from '../../../io/chunks.ts';
import type { Piece } from '../../fetched.ts';
import { StateNotReadable } from './errors.ts';
import { hasRoomFor, paddingAfter, TAR_END, tarHeader } from './tar.ts';

/** A folder without one of these is none of a node, or only a part of one. */
export const NEEDED: readonly string[] = [
  ...['params.dat', 'wallet.dat', 'permissions.db', 'entities.db', 'blocks', 'chainstate'],
];

/** Left out: these belong to the process, and not to the node's state. */
const OF_THE_PROCESS: readonly string[] = ['.lock', 'multichain.pid', 'debug.log'];

/**
 * A file from this size on is a piece of its own, and is stored again only if it has changed. Most bytes of a node are in
 * full files of blocks and off-chain items, which it never changes.
 */
const OWN_PIECE_BYTES = 4 * 2 ** 20;

interface Found {
  /** Within the data folder. A folder's ends in `/`. */
  readonly path: string;
  readonly stats: BigIntStats;
}

/** The files of a stopped node as pieces of one tar archive. Its last piece begins with `record`, a file of ours. */
export async function piecesOf(
  folder: string,
  record: { readonly path: string; readonly bytes: Uint8Array },
): Promise<Piece[]> {
  const names = await reading(folder, readdir(folder));
  const missing = NEEDED.find((name) => !names.includes(name));
  if (missing !== undefined) throw new StateNotReadable(join(folder, missing), 'it is missing');
  const found: Found[] = [];
  for (const name of names.filter((each) => !OF_THE_PROCESS.includes(each)).toSorted()) {
    found.push(...(await below(folder, name)));
  }
  const long = found.find(({ path }) => !hasRoomFor(path));
  if (long !== undefined) {
    throw new StateNotReadable(join(folder, long.path), 'its name is too long for an archive; move it elsewhere');
  }
  const isLarge = ({ stats }: Found) => stats.size >= OWN_PIECE_BYTES;
  return [
    ...found.filter(isLarge).map((each) => ({ same: markOf(each), bytes: () => archived(folder, each) })),
    {
      bytes: () =>
        rest(
          folder,
          record,
          found.filter((each) => !isLarge(each)),
        ),
    },
  ];
}

/** Linux changes the last time with every change of a file, and no program can set it back. */
const markOf = ({ path, stats: { size, ino, mtimeNs, ctimeNs } }: Found): string =>
  [path, size, ino, mtimeNs, ctimeNs].join(' ');

/** Of the whole folder, with the files of the process: other texts mean that something has changed in it. */
export const marksOf = async (folder: string): Promise<string[]> => (await below(folder, '.')).map(markOf);

/** Follows symbolic links: operators move large folders to other disks. */
async function below(folder: string, path: string): Promise<Found[]> {
  const at = join(folder, path);
  const stats = await reading(at, stat(at, { bigint: true }));
  if (stats.isFile()) return [{ path, stats }];
  if (!stats.isDirectory()) return [];
  const found: Found[] = [{ path: `${path}/`, stats }];
  for (const name of (await reading(at, readdir(at))).toSorted())
    found.push(...(await below(folder, `${path}/${name}`)));
  return found;
}

async function* rest(
  folder: string,
  { path, bytes }: { readonly path: string; readonly bytes: Uint8Array },
  found: readonly Found[],
): AsyncGenerator<Uint8Array, void> {
  yield tarHeader({ path, size: bytes.length, mode: 0o600, modifiedAt: new Date(0) });
  yield bytes;
  yield paddingAfter(bytes.length);
  for (const each of found) yield* archived(folder, each);
  yield TAR_END;
}

async function* archived(folder: string, { path, stats }: Found): AsyncGenerator<Uint8Array, void> {
  const size = stats.isDirectory() ? 0 : Number(stats.size);
  yield tarHeader({ path, size, mode: Number(stats.mode & 0o777n), modifiedAt: stats.mtime });
  if (size === 0) return;
  yield* bytesOf(join(folder, path), size);
  yield paddingAfter(size);
}

const BLOCK = 256 * 1024;

/** Reads the next block while the last one is in use. */
async function* bytesOf(path: string, size: number): AsyncGenerator<Uint8Array, void> {
  const file = await reading(path, open(path));
  const spare = [0, 1].map(() => Buffer.allocUnsafeSlow(Math.min(BLOCK, size)));
  const read = async (at: number): Promise<Buffer> => {
    const buffer = spare.shift() ?? Buffer.allocUnsafeSlow(BLOCK);
    const { bytesRead } = await reading(path, file.read(buffer, 0, Math.min(buffer.length, size - at), at));
    if (bytesRead === 0) throw new StateNotReadable(path, 'it has become shorter');
    spare.push(buffer);
    return buffer.subarray(0, bytesRead);
  };
  let ahead: Promise<Buffer> | undefined;
  try {
    for (let [at, next] = [0, read(0)]; at < size; ) {
      const bytes = await next;
      at += bytes.length;
      if (at < size) ahead = next = read(at);
      yield bytes;
    }
  } finally {
    await ahead?.catch(() => undefined);
    for (const buffer of spare) free(buffer);
    await file.close();
  }
}

/** Rejects with `StateNotReadable`. */
export async function reading<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw new StateNotReadable(path, messageOf(error));
  }
}
