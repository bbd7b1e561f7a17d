import { defineError } from '#core/errors.ts';
import type { TarEntry } from '#io/compression/pack.ts';
import { computeTarChecksum, countTarPadding, parseTarHeader, TAR_BLOCK_BYTES } from '#io/compression/tar-header.ts';

/** The archive cannot be read to its end. */
export const TarDamaged = defineError('TarDamaged', 'violation', (why: string) => [
  `the archive is damaged: ${why}`,
  'Use another backup; `ledgerhold verify --all --deep` says which are good.',
]);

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
      for (let at = 0; at < bytes.length;) {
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
