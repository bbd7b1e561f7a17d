/**
 * A Protocol Buffers field value. Only bytes and integers are supported, which covers the messages that Canton stores.
 */
type Value = Uint8Array | bigint;

/** Encodes fields in the given order. Leaves out undefined and 0, as proto3 does. */
export function encodeMessage(...fields: readonly (readonly [number: number, value: Value | undefined])[]): Buffer {
  return Buffer.concat(fields.flatMap(([number, value]) => (value === undefined ? [] : encodeField(number, value))));
}

function encodeField(fieldNumber: number, value: Value): Uint8Array[] {
  const tag = BigInt(fieldNumber) << 3n;
  if (typeof value !== 'bigint') return [encodeVarint(tag | BYTES), encodeVarint(BigInt(value.length)), value];
  return value === 0n ? [] : [encodeVarint(tag), encodeVarint(value)];
}

const BYTES = 2n;

function encodeVarint(value: bigint): Buffer {
  const bytes: number[] = [];
  let remaining = BigInt.asUintN(64, value);
  for (; remaining >= 0x80n; remaining >>= 7n) bytes.push(Number(remaining & 0x7fn) | 0x80);
  return Buffer.from([...bytes, Number(remaining)]);
}

/** Wraps a message in `UntypedVersionedMessage`, Canton's envelope for stored messages. */
export const wrapVersionedMessage = (data: Uint8Array): Buffer => encodeMessage([1, data], [2, VERSION]);

/** The version of every message that Ledgerhold reads or writes. */
const VERSION = 30n;

/** Returns the message inside Canton's envelope, or undefined if the bytes are no envelope or have another version. */
export function unwrapVersionedMessage(bytes: Buffer): Buffer | undefined {
  const size = readVarint(bytes, 1);
  const data = size && bytes.subarray(size.end, size.end + Number(size.value));
  // The envelope has only one valid encoding, so re-encoding the data validates it.
  return data !== undefined && wrapVersionedMessage(data).equals(bytes) ? data : undefined;
}

/** Follows a path of field numbers through nested messages. Lists the values of each field that is repeated. */
export const listNestedFields = (message: Buffer, path: readonly number[]): Buffer[] =>
  path.reduce((messages, number) => messages.flatMap((each) => listBytesFields(each, number)), [message]);

/** Empty if the message is damaged, or has a field that is neither bytes nor an integer. */
function listBytesFields(message: Buffer, fieldNumber: number): Buffer[] {
  const values: Buffer[] = [];
  for (let at = 0; at < message.length; ) {
    const tag = readVarint(message, at);
    // This is the value of an integer, or the length of bytes.
    const number = tag && readVarint(message, tag.end);
    if (tag === undefined || number === undefined) return [];

    const type = tag.value & 7n;
    at = number.end + (type === BYTES ? Number(number.value) : 0);
    if ((type !== BYTES && type !== 0n) || at > message.length) return [];
    if (type === BYTES && tag.value >> 3n === BigInt(fieldNumber)) values.push(message.subarray(number.end, at));
  }
  return values;
}

function readVarint(bytes: Buffer, start: number): { readonly value: bigint; readonly end: number } | undefined {
  let value = 0n;
  for (const [index, byte] of bytes.subarray(start, start + 10).entries()) {
    value |= BigInt(byte & 0x7f) << BigInt(7 * index);
    if (byte < 0x80) return { value, end: start + index + 1 };
  }
  return undefined;
}
