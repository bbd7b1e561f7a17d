import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { tryOrUndefined } from '#core/errors.ts';

/**
 * A Protocol Buffers field value. Only bytes and integers are supported, which covers the messages that Canton stores.
 */
type Value = Uint8Array | bigint;

/** Encodes fields in the given order. Leaves out undefined and 0, as proto3 does. */
export function encodeMessage(...fields: readonly (readonly [number: number, value: Value | undefined])[]): Buffer {
  const writer = new BinaryWriter();
  for (const [number, value] of fields) {
    if (value === undefined || value === 0n) continue;
    if (typeof value === 'bigint') writer.tag(number, WireType.Varint).int64(value);
    else writer.tag(number, WireType.LengthDelimited).bytes(value);
  }
  return Buffer.from(writer.finish());
}

/** Wraps a message in `UntypedVersionedMessage`, Canton's envelope for stored messages. */
export const wrapVersionedMessage = (data: Uint8Array): Buffer => encodeMessage([1, data], [2, VERSION]);

/** The version of every message that Ledgerhold reads or writes. */
const VERSION = 30n;

/** Returns the message inside Canton's envelope, or undefined if the bytes are no envelope or have another version. */
export function unwrapVersionedMessage(bytes: Buffer): Buffer | undefined {
  const [data] = listBytesFields(bytes, 1);
  // The envelope has only one valid encoding, so re-encoding the data validates it.
  return data !== undefined && wrapVersionedMessage(data).equals(bytes) ? data : undefined;
}

/** Follows a path of field numbers through nested messages. Lists the values of each field that is repeated. */
export const listNestedFields = (message: Buffer, path: readonly number[]): Buffer[] =>
  path.reduce((messages, number) => messages.flatMap((each) => listBytesFields(each, number)), [message]);

/** Undefined if the message lacks the field, or is damaged. */
export const findUint32Field = (message: Buffer, fieldNumber: number): number | undefined =>
  tryOrUndefined(() => {
    const reader = new BinaryReader(message);
    while (reader.pos < reader.len) {
      const [number, type] = reader.tag();
      if (number === fieldNumber && type === WireType.Varint) return reader.uint32();
      reader.skip(type, number);
    }
    return undefined;
  });

/** Empty if the message is damaged. */
const listBytesFields = (message: Buffer, fieldNumber: number): Buffer[] =>
  tryOrUndefined(() => Array.from(readBytesFields(message, fieldNumber))) ?? [];

function* readBytesFields(message: Buffer, fieldNumber: number): Generator<Buffer> {
  const reader = new BinaryReader(message);
  while (reader.pos < reader.len) {
    const [number, type] = reader.tag();
    if (number === fieldNumber && type === WireType.LengthDelimited) yield Buffer.from(reader.bytes());
    else reader.skip(type, number);
  }
}
