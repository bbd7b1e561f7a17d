import { encodeMessage } from '../protobuf.ts';

/** Where and how a contract is active. */
export interface Activation {
  readonly synchronizer: string;
  readonly representativePackage: string;
  readonly reassignmentCounter: number;
}

const VERSION = 30n;

/** The tags of fields with a length. */
const FIRST_FIELD = 0x0a;
const CONTRACT_ID = 0x1a;
const BLOB = 0x3a;

/** Encodes a record. Its bytes are valid until the next call. */
export type RecordEncoder = (id: string, blob: Buffer) => Buffer;

/** Shared by all encoders. */
let scratch = Buffer.alloc(0);

/**
 * For the file that `repair.import_acs` reads. A record is its length, and Canton's versioned `ActiveContract` around the
 * Ledger API's: `{ 1: { 1: { 1: { 3: id, 7: blob, 15: package }, 2: synchronizer, 3: counter } }, 2: version }`. An import
 * reads no other fields. `encodeMessage` alone would copy the blob at each level.
 */
export function createRecordEncoder(activation: Activation): RecordEncoder {
  const eventEnd = encodeMessage([15, Buffer.from(activation.representativePackage)]);
  const activeEnd = encodeMessage(
    [2, Buffer.from(activation.synchronizer)],
    [3, BigInt(activation.reassignmentCounter)],
  );
  const recordEnd = encodeMessage([2, VERSION]);
  const ends = Buffer.concat([eventEnd, activeEnd, recordEnd]);

  return (id, blob) => {
    const event = measureField(id.length) + measureField(blob.length) + eventEnd.length;
    const active = measureField(event) + activeEnd.length;
    const wrapper = measureField(active);
    const record = measureField(wrapper) + recordEnd.length;
    if (scratch.length < measureField(record)) scratch = Buffer.alloc(2 * measureField(record));

    let at = writeVarint(record, 0);
    for (const length of [wrapper, active, event]) at = writeHeader(FIRST_FIELD, length, at);
    at = writeHeader(CONTRACT_ID, id.length, at);
    at = writeHeader(BLOB, blob.length, at + scratch.write(id, at, 'latin1'));
    scratch.set(blob, at);
    scratch.set(ends, at + blob.length);
    return scratch.subarray(0, at + blob.length + ends.length);
  };
}

const measureVarint = (value: number): number => (value < 128 ? 1 : 1 + measureVarint(value >>> 7));
const measureField = (length: number): number => 1 + measureVarint(length) + length;

/** Like the next, it returns the offset after what it has written. */
function writeVarint(value: number, at: number): number {
  scratch[at] = value < 128 ? value : (value & 127) + 128;
  return value < 128 ? at + 1 : writeVarint(value >>> 7, at + 1);
}

function writeHeader(tag: number, length: number, at: number): number {
  scratch[at] = tag;
  return writeVarint(length, at + 1);
}
