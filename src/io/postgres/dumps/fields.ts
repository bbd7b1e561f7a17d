import { type Input, type Parser, refill } from './parser.ts';

/**
 * Numbers and texts in bytes that have arrived already. If the bytes end too early, `missing` says how many are needed at
 * least, and this field and all later ones are empty: then they are read again.
 */
export interface Fields {
  readonly bytes: Buffer;
  /** Position of the first byte in its stream. */
  readonly before: number;
  at: number;
  missing: number;
}

/** Reads fields together. Waits for more bytes if needed. `take` may be called several times. */
export function* readWhole<T>(input: Input, within: string, take: (fields: Fields) => T): Parser<T> {
  for (;;) {
    const { bytes, before, at } = input;
    const fields: Fields = { bytes, before, at, missing: 0 };
    const taken = take(fields);
    if (fields.missing === 0) {
      input.at = fields.at;
      return taken;
    }
    yield* enlarge(input, fields.missing, within);
  }
}

/** Adds at least `count` of the next bytes to those that were not read yet. */
function* enlarge(input: Input, count: number, within: string): Parser<void> {
  // The old bytes are only valid until the next ones come.
  const pieces = [Buffer.from(input.bytes.subarray(input.at))];
  const before = input.before + input.at;
  for (let left = count; left > 0; left -= input.bytes.length) {
    input.at = input.bytes.length;
    yield* refill(input, within);
    pieces.push(Buffer.from(input.bytes));
  }
  input.bytes = Buffer.concat(pieces);
  input.before = before;
  input.at = 0;
}

export const positionOf = ({ before, at }: Fields): number => before + at;

/** Returns false if they are not all there. */
export function skipBytes(fields: Fields, count: number): boolean {
  const missing = fields.at + count - fields.bytes.length;
  if (fields.missing === 0 && missing > 0) fields.missing = missing;
  if (fields.missing > 0) return false;
  fields.at += count;
  return true;
}

export const takeByte = (fields: Fields): number => (skipBytes(fields, 1) ? fields.bytes.readUInt8(fields.at - 1) : 0);

export const INTEGER_BYTES = 5;

/** A sign byte and four bytes in little-endian order. */
export function takeInteger(fields: Fields): number {
  if (!skipBytes(fields, INTEGER_BYTES)) return 0;
  const value = fields.bytes.readUInt32LE(fields.at - 4);
  return fields.bytes[fields.at - INTEGER_BYTES] === 0 ? value : -value;
}
