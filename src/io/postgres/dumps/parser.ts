import { DumpDamaged } from '../errors.ts';
import type { DumpReader } from './reading.ts';

/** A parser for a stream. It yields when it needs more bytes, and gets undefined at the end. */
export type Parser<T> = Generator<undefined, T, Buffer | undefined>;

export interface Input {
  bytes: Buffer;
  /** The parser's position in `bytes`. */
  at: number;
  /** Number of bytes in the stream before `bytes`. */
  before: number;
}

/** Background work, such as decompression, that continues while the parser reads on. */
export interface PendingWork {
  /** Awaited before the next chunk is pushed. */
  readonly beforeNextChunk: Promise<void>[];
  /** Awaited only before the result is returned. */
  readonly atEnd: Promise<void>[];
}

export function createPushReaderFromParser<T>(parse: (input: Input, pending: PendingWork) => Parser<T>): DumpReader<T> {
  const pending: PendingWork = { beforeNextChunk: [], atEnd: [] };
  const parser = parse({ bytes: EMPTY, at: 0, before: 0 }, pending);
  parser.next();
  return {
    push(bytes) {
      parser.next(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength));
      return pending.beforeNextChunk.length === 0
        ? undefined
        : Promise.all(pending.beforeNextChunk.splice(0)).then(() => undefined);
    },
    async end() {
      await Promise.all(pending.atEnd);
      const result = parser.next(undefined);
      if (result.done === true) return result.value;
      throw new TypeError('the parser went on after the end');
    },
  };
}

/** Runs a parser on input that is completely in memory. */
export function runParserOnBuffer<T>(parse: (input: Input) => Parser<T>, bytes: Buffer): T {
  const parser = parse({ bytes, at: 0, before: 0 });
  for (;;) {
    const result = parser.next(undefined);
    if (result.done === true) return result.value;
  }
}

const EMPTY = Buffer.alloc(0);

/** Waits for more bytes. False at the end of the input. */
export function* waitForMoreInput(input: Input): Parser<boolean> {
  while (input.at === input.bytes.length) {
    // Drop the reference to the consumed chunk, because its producer may free it now.
    Object.assign(input, { bytes: EMPTY, at: 0, before: getBytesRead(input) });
    const next = yield;
    if (next === undefined) return false;
    input.bytes = next;
  }
  return true;
}

/** Like `waitForMoreInput`, but throws `DumpDamaged` at the end of the input. */
export function* requireMoreInput(input: Input, structureName: string): Parser<void> {
  if (yield* waitForMoreInput(input)) return;
  throw new DumpDamaged(`it ends after ${getBytesRead(input)} bytes, within ${structureName}`);
}

export function* readByte(input: Input, structureName: string): Parser<number> {
  if (input.at === input.bytes.length) yield* requireMoreInput(input, structureName);
  const byte = input.bytes.readUInt8(input.at);
  input.at += 1;
  return byte;
}

export const getBytesRead = ({ before, at }: Input): number => before + at;
