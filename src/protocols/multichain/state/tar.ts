import { defineError } from '../../../core/errors.ts';
import {
  computeTarChecksum,
  countTarPadding,
  parseTarHeader,
  TAR_BLOCK_BYTES,
  TAR_FIELDS,
} from '../../../io/compression/tar-header.ts';

export interface TarEntry {
  /** Relative path with `/` as separator. A folder's path ends in `/`. */
  readonly path: string;
  readonly size: number;
  /** Permissions, such as 0o600. */
  readonly mode: number;
  readonly modifiedAt: Date;
}

/** The archive cannot be read to its end. */
export const TarDamaged = defineError('TarDamaged', 'violation', (why: string) => [
  `the archive is damaged: ${why}`,
  'Use another backup; `ledgerhold verify --all --deep` says which are good.',
]);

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

export interface TarReader {
  push(bytes: Uint8Array): void;
  /** Throws `TarDamaged` if the archive's end is missing. */
  end(): void;
}

/** Reads an archive in chunks. Bytes passed to `onBytes` are valid only during the call. `push` throws `TarDamaged`. */
export function createTarReader(
  onEntry: (entry: TarEntry) => void,
  onBytes: (bytes: Uint8Array) => void = () => {},
): TarReader {
  const block = Buffer.alloc(TAR_BLOCK_BYTES);
  /** Bytes buffered in `block`, file bytes still to read, and padding bytes still to skip. */
  let filled = 0;
  let remaining = 0;
  let padding = 0;
  let emptyBlocks = 0;
  const processHeaderOrEndBlock = () => {
    if (block.every((byte) => byte === 0)) {
      emptyBlocks += 1;
      return;
    }
    if (emptyBlocks > 0) throw new TarDamaged('there is something after its end');
    const entry = parseTarEntry(block);
    onEntry(entry);
    remaining = entry.size;
    padding = countTarPadding(remaining);
  };
  return {
    push: (bytes) => {
      for (let at = 0; at < bytes.length; ) {
        const rest = bytes.length - at;
        if (remaining > 0) {
          const count = Math.min(remaining, rest);
          onBytes(bytes.subarray(at, at + count));
          remaining -= count;
          at += count;
        } else if (padding > 0) {
          const count = Math.min(padding, rest);
          padding -= count;
          at += count;
        } else {
          const count = Math.min(TAR_BLOCK_BYTES - filled, rest);
          block.set(bytes.subarray(at, at + count), filled);
          filled = (filled + count) % TAR_BLOCK_BYTES;
          at += count;
          if (filled === 0) processHeaderOrEndBlock();
        }
      }
    },
    end: () => {
      if (emptyBlocks < 2 || filled > 0) throw new TarDamaged('its end is missing');
    },
  };
}

/** Accepts only what `encodeTarHeader` writes. */
function parseTarEntry(block: Buffer): TarEntry {
  const { type, checksum, ...entry } = parseTarHeader(block);
  if (checksum !== computeTarChecksum(block)) throw new TarDamaged('the checksum of an entry is different');
  if (!['0', '5'].includes(type) || Number.isNaN(entry.size))
    throw new TarDamaged(`${entry.path} is neither a file nor a folder`);
  return entry;
}
