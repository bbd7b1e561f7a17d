import type { BigIntStats } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import { detachChunkBuffer } from '../streams/chunks.ts';
import { computeTarChecksum, countTarPadding, TAR_BLOCK_BYTES, TAR_FIELDS } from './tar-header.ts';

export interface TarEntry {
  /** Relative path with `/` as separator. A folder's path ends in `/`. */
  readonly path: string;
  readonly size: number;
  /** Permissions, such as 0o600. */
  readonly mode: number;
  readonly modifiedAt: Date;
}

/** The two empty blocks that end an archive. */
export const TAR_END: Uint8Array = new Uint8Array(2 * TAR_BLOCK_BYTES);

/** Returns the zeros that pad a file of `size` bytes to a full block. */
export const createTarPadding = (size: number): Uint8Array => new Uint8Array(countTarPadding(size));

/**
 * Encodes a ustar header, with GNU tar's extension for sizes above 8 GiB. Archives are written entry by entry because
 * they are stored in parts split between files; `tar` and libraries cannot do that.
 */
export function encodeTarHeader({ path, size, mode, modifiedAt }: TarEntry): Uint8Array {
  const header = Buffer.alloc(TAR_BLOCK_BYTES);
  const writeHeaderField = (field: keyof typeof TAR_FIELDS, text: string) =>
    header.write(text, TAR_FIELDS[field][0], 'utf8');
  const formatOctal = (value: number, digits: number) => value.toString(8).padStart(digits, '0');
  const split = splitUstarPath(path);
  if (split === undefined) throw new RangeError(`${path} is too long for an archive`);
  const { prefix, name } = split;
  writeHeaderField('name', name);
  writeHeaderField('prefix', prefix);
  writeHeaderField('mode', formatOctal(mode, 7));
  // The owner is left out: whoever unpacks the archive owns the files.
  header.write(formatOctal(0, 7), 108);
  header.write(formatOctal(0, 7), 116);
  if (size < 8 ** 11) writeHeaderField('size', formatOctal(size, 11));
  else {
    header[TAR_FIELDS.size[0]] = 0x80;
    header.writeBigUInt64BE(BigInt(size), TAR_FIELDS.size[0] + 4);
  }
  writeHeaderField('time', formatOctal(Math.floor(modifiedAt.getTime() / 1000), 11));
  writeHeaderField('type', path.endsWith('/') ? '5' : '0');
  writeHeaderField('magic', 'ustar\x0000');
  writeHeaderField('sum', `${formatOctal(computeTarChecksum(header), 6)}\0 `);
  return header;
}

export const isTarPathSupported = (path: string): boolean => splitUstarPath(path) !== undefined;

/** Splits a long path at a slash into ustar's prefix and name fields. Undefined if no split fits both. */
function splitUstarPath(path: string): { readonly prefix: string; readonly name: string } | undefined {
  const countUtf8Bytes = (text: string) => Buffer.byteLength(text);
  if (countUtf8Bytes(path) <= TAR_FIELDS.name[1]) return { prefix: '', name: path };
  for (let at = path.indexOf('/'); at > 0 && at < path.length - 1; at = path.indexOf('/', at + 1)) {
    const prefix = path.slice(0, at);
    const name = path.slice(at + 1);
    if (countUtf8Bytes(prefix) <= TAR_FIELDS.prefix[1] && countUtf8Bytes(name) <= TAR_FIELDS.name[1])
      return { prefix, name };
  }
  return undefined;
}

/** The data folder of a stopped node, and the error for a path in it that cannot be read. */
export interface FolderSource {
  readonly folder: string;
  readonly toError: (path: string, why: string) => Error;
}

const withReadError = <T>({ toError }: FolderSource, path: string, work: Promise<T>): Promise<T> =>
  work.catch((error: unknown) => Promise.reject(toError(path, getErrorMessage(error))));

/** One archive of the folder, without the relative paths `leftOut` and what is below them. */
export async function* streamFolderAsTar(
  source: FolderSource,
  leftOut: readonly string[],
): AsyncGenerator<Uint8Array, void> {
  for (const entry of (await listEntriesRecursively(source, '.')).slice(1))
    if (!leftOut.some((path) => `${entry.path}/`.startsWith(`./${path}/`))) yield* streamTarEntry(source, entry);
  yield TAR_END;
}

export interface FolderEntry {
  /** Relative to the data folder. A folder's path ends in `/`. */
  readonly path: string;
  readonly stats: BigIntStats;
}

/** Follows symbolic links: operators move large folders to other disks. */
export async function listEntriesRecursively(source: FolderSource, path: string): Promise<FolderEntry[]> {
  const at = join(source.folder, path);
  const stats = await withReadError(source, at, stat(at, { bigint: true }));
  if (stats.isFile()) return [{ path, stats }];
  if (!stats.isDirectory()) return [];
  const found: FolderEntry[] = [{ path: `${path}/`, stats }];
  for (const name of (await withReadError(source, at, readdir(at))).toSorted())
    found.push(...(await listEntriesRecursively(source, `${path}/${name}`)));
  return found;
}

export async function* streamTarEntry(
  source: FolderSource,
  { path, stats }: FolderEntry,
): AsyncGenerator<Uint8Array, void> {
  const size = stats.isDirectory() ? 0 : Number(stats.size);
  yield encodeTarHeader({ path, size, mode: Number(stats.mode & 0o777n), modifiedAt: stats.mtime });
  if (size === 0) return;
  yield* streamFileBytes(source, join(source.folder, path), size);
  yield createTarPadding(size);
}

const BLOCK = 1024 * 1024;

/** Streams a file, reading the next block while the caller consumes the current one. */
async function* streamFileBytes(source: FolderSource, path: string, size: number): AsyncGenerator<Uint8Array, void> {
  const file = await withReadError(source, path, open(path));
  const spare = [0, 1].map(() => Buffer.allocUnsafeSlow(Math.min(BLOCK, size)));
  const readNextFileBlock = async (fileOffset: number): Promise<Buffer> => {
    const buffer = spare.shift() ?? Buffer.allocUnsafeSlow(BLOCK);
    const { bytesRead } = await withReadError(
      source,
      path,
      file.read(buffer, 0, Math.min(buffer.length, size - fileOffset), fileOffset),
    );
    if (bytesRead === 0) throw source.toError(path, 'it has become shorter');
    spare.push(buffer);
    return buffer.subarray(0, bytesRead);
  };
  let ahead: Promise<Buffer> | undefined;
  try {
    for (let at = 0, next = readNextFileBlock(0); at < size;) {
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
