import { RANGE_BYTES } from '#core/storage/download-ranges.ts';
import type { ByteRange, ReadOptions } from '#core/vault.ts';
import { clampToHalfOpenRange } from '../access/get-small.ts';
import { TRANSFER_MEMORY, type TransferMemory } from './memory.ts';
import { createObjectReader } from './object-reader.ts';
import { type RangeSource, WHOLE_OBJECT } from './range-source.ts';
import { createReadAhead } from './read-ahead.ts';

export interface RangedReadOptions extends ReadOptions {
  readonly memory?: TransferMemory;
}

/**
 * Implements `Vault.read` for a bucket: downloads several ranges of one version at once, and yields them in order.
 * Bytes that were not read ahead are streamed without a buffer, so a download proceeds even if no memory is free.
 */
export async function* readInRanges(
  source: RangeSource,
  range?: ByteRange,
  options: RangedReadOptions = {},
): AsyncGenerator<Uint8Array> {
  const { reuseBuffer = false, rangeBytes = RANGE_BYTES, maxBytesAhead = Infinity, memory = TRANSFER_MEMORY } = options;
  const wanted = clampToHalfOpenRange(Infinity, range);
  const reader = createObjectReader(source);
  const ahead = createReadAhead(reader, rangeBytes, memory, maxBytesAhead);
  const getEnd = (): number => Math.min(wanted.to, reader.getSize());
  const isLastRequest = (): boolean => source.mayCredentialsExpire?.() === true;
  let at = wanted.from;

  async function* readBuffered(): AsyncGenerator<Uint8Array> {
    if (!reader.ignoresRanges() && !isLastRequest()) ahead.extend({ from: at, to: getEnd() });

    for await (const chunk of ahead.readNext()) {
      at += chunk.length;
      yield reuseBuffer ? chunk : Buffer.from(chunk);
    }
  }

  async function* readDirectly(): AsyncGenerator<Uint8Array> {
    // An object of up to two ranges takes one request.
    const maxBytes = isLastRequest() ? Infinity : 2 * rangeBytes;
    const to = ahead.getNextStart() ?? Math.min(at + maxBytes, getEnd());

    for await (const chunk of reader.readFully({ from: at, to }, wanted.to)) {
      at += chunk.length;
      yield chunk;

      // A reader that wants only a file's header must not start further downloads.
      const isPastHeader = at - wanted.from >= rangeBytes / 8;
      const isSizeKnown = reader.getSize() !== Infinity;
      if (reader.ignoresRanges()) ahead.close();
      else if (isPastHeader && isSizeKnown && !isLastRequest()) ahead.extend({ from: to, to: getEnd() });
    }
  }

  try {
    while (at < getEnd()) yield* ahead.getNextStart() === at ? readBuffered() : readDirectly();
    if (reader.ignoresRanges()) options.onOneStream?.();
  } finally {
    ahead.close();
  }
}

/** Reads a whole object on one connection, and asks for a range only to resume. */
export const readInOneRequest = (source: RangeSource): AsyncIterable<Uint8Array> =>
  createObjectReader(source).readFully(WHOLE_OBJECT, Infinity);
