/** Enough of Protocol Buffers for the messages that a Canton node stores: fields with bytes or whole numbers. */
type Value = Uint8Array | bigint;

/** Encodes fields in the given order. Leaves out undefined and 0, as proto3 does. */
export function message(...fields: readonly (readonly [number: number, value: Value | undefined])[]): Buffer {
  return Buffer.concat(fields.flatMap(([number, value]) => (value === undefined ? [] : field(number, value))));
}

function field(number: number, value: Value): Uint8Array[] {
  const tag = BigInt(number) << 3n;
  if (typeof value !== 'bigint') return [varint(tag | BYTES), varint(BigInt(value.length)), value];
  return value === 0n ? [] : [varint(tag), varint(value)];
}

const BYTES = 2n;

function varint(value: bigint): Buffer {
  const bytes: number[] = [];
  let left = BigInt.asUintN(64, value);
  for (; left >= 0x80n; left >>= 7n) bytes.push(Number(left & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(left)]);
}

/** Canton's wrapper around a stored message: `UntypedVersionedMessage`. */
export const versioned = (data: Uint8Array, version = VERSION): Buffer => message([1, data], [2, version]);

/** The version of all messages that we know. */
const VERSION = 30n;

/** The message in Canton's wrapper. Undefined if the bytes are something else, or have another version. */
export function unversioned(bytes: Buffer): Buffer | undefined {
  const size = readVarint(bytes, 1);
  const data = size && bytes.subarray(size.end, size.end + Number(size.value));
  // The wrapper has one form only, so writing it again shows whether this was one.
  return data !== undefined && versioned(data).equals(bytes) ? data : undefined;
}

function readVarint(bytes: Buffer, start: number): { readonly value: bigint; readonly end: number } | undefined {
  let value = 0n;
  for (const [place, byte] of bytes.subarray(start, start + 10).entries()) {
    value |= BigInt(byte & 0x7f) << BigInt(7 * place);
    if (byte < 0x80) return { value, end: start + place + 1 };
  }
  return undefined;
}
