import { type Input, type Parser, requireMoreInput } from './parser.ts';

/**
 * A cursor for parsing fields from the bytes buffered so far. If they run out, `missing` is the minimum number of bytes
 * still needed, this field and all later ones parse as empty, and the caller retries with more bytes.
 */
export interface Fields extends Input {
  missing: number;
}

/** Parses a group of fields, waiting for more bytes if needed. The callback may run several times. */
export function* parseFieldsWhenBuffered<T>(
  input: Input,
  structureName: string,
  parse: (fields: Fields) => T,
): Parser<T> {
  for (;;) {
    const { bytes, before, at } = input;
    const fields: Fields = { bytes, before, at, missing: 0 };
    const parsed = parse(fields);
    if (fields.missing === 0) {
      input.at = fields.at;
      return parsed;
    }
    yield* extendInput(input, fields.missing, structureName);
  }
}

/** Appends at least `minExtraBytes` more bytes of the stream to the unread input. */
function* extendInput(input: Input, minExtraBytes: number, structureName: string): Parser<void> {
  // Copy the unread bytes, because they are valid only until the next chunk arrives.
  const chunks = [Buffer.from(input.bytes.subarray(input.at))];
  const before = input.before + input.at;
  for (let remaining = minExtraBytes; remaining > 0; remaining -= input.bytes.length) {
    input.at = input.bytes.length;
    yield* requireMoreInput(input, structureName);
    chunks.push(Buffer.from(input.bytes));
  }
  input.bytes = Buffer.concat(chunks);
  input.before = before;
  input.at = 0;
}

/** Advances by `count` bytes. Returns false, and sets `missing`, if they have not all arrived. */
export function trySkipBytes(fields: Fields, count: number): boolean {
  const missing = fields.at + count - fields.bytes.length;
  if (fields.missing === 0 && missing > 0) fields.missing = missing;
  if (fields.missing > 0) return false;
  fields.at += count;
  return true;
}

export const parseByteField = (fields: Fields): number =>
  trySkipBytes(fields, 1) ? fields.bytes.readUInt8(fields.at - 1) : 0;

export const INTEGER_BYTES = 5;

/** A sign byte and four bytes in little-endian order. */
export function parseIntegerField(fields: Fields): number {
  if (!trySkipBytes(fields, INTEGER_BYTES)) return 0;
  const value = fields.bytes.readUInt32LE(fields.at - 4);
  return fields.bytes[fields.at - INTEGER_BYTES] === 0 ? value : -value;
}
