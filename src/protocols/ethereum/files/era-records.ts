import type { ByteReader } from '#io/compression/byte-reader.ts';
import { ChainFileDamaged } from '../errors.ts';
import { OtherForm } from './other-formats.ts';
import { type RecordHead, readRecordData, readRecordHead, type StoreRecord } from './records.ts';

/**
 * Types of records (e2store-format-specs `formats/era1.md`, `formats/ere.md`). An era1 archive has header, body, receipts
 * and difficulty of each block together; an ere archive has all headers first, then all bodies, and so on. The version
 * record that precedes them has no data.
 */
export const TYPE = {
  header: 0x03,
  body: 0x04,
  receipts: 0x05,
  shortReceipts: 0x0a,
  difficulty: 0x06,
  accumulator: 0x07,
  index: 0x3266,
  partsIndex: 0x3267,
} as const;

const TYPES: ReadonlySet<number> = new Set(Object.values(TYPE));

/**
 * Reads the records after the version record of an era1 or ere archive. Skips records of unknown type, which come
 * either from a newer format (nimbus-eth2 `docs/e2store.md`) or from damage. `explain` determines which.
 */
export function createEraRecordReader(input: ByteReader, file: string) {
  const counts = new Map<number, number>();
  const getRecordCountForType = (type: number): number => counts.get(type) ?? 0;
  /** The first record of a type that era1 and ere do not define. */
  let firstUnknownRecord: RecordHead | undefined;

  /** Returns undefined for a record of unknown type. */
  async function readKnownRecord(): Promise<StoreRecord | undefined> {
    const head = await readRecordHead(input);
    const known = TYPES.has(head.type) && head.reserved === 0;
    if (!known) firstUnknownRecord ??= head;
    const record = await readRecordData(input, head);
    if (!known) return undefined;
    counts.set(head.type, getRecordCountForType(head.type) + 1);
    return record;
  }

  /** Reads to the end, and returns whether all expected records, including the index, are present. */
  async function readRemainingRecords(): Promise<boolean> {
    try {
      while (await input.hasMore()) await readKnownRecord();
    } catch (error) {
      if (error instanceof ChainFileDamaged) return false;
      throw error;
    }
    const parts = [
      getRecordCountForType(TYPE.body),
      getRecordCountForType(TYPE.receipts) + getRecordCountForType(TYPE.shortReceipts),
      getRecordCountForType(TYPE.difficulty),
    ];
    return (
      getRecordCountForType(TYPE.index) + getRecordCountForType(TYPE.partsIndex) === 1 &&
      getRecordCountForType(TYPE.accumulator) === Math.min(1, getRecordCountForType(TYPE.difficulty)) &&
      parts.every((number) => number === 0 || number === getRecordCountForType(TYPE.header))
    );
  }

  return {
    async next(): Promise<StoreRecord> {
      for (;;) {
        const record = await readKnownRecord();
        if (record !== undefined) return record;
      }
    },
    /** Reads to the end, and returns the error for records of unknown type. Undefined if there were none. */
    async explain(): Promise<Error | undefined> {
      if (firstUnknownRecord === undefined) return undefined;
      const { at, type, reserved } = firstUnknownRecord;
      const what = `a record of type ${formatRecordType(type)}${reserved === 0 ? '' : ` with ${formatRecordType(reserved)} in its unused part`}`;
      const complete = await readRemainingRecords();
      if (!complete && getRecordCountForType(TYPE.header) > 0 && getRecordCountForType(TYPE.body) > 0) {
        return new ChainFileDamaged(`byte ${at}: ${what}, which era1 and ere do not have`);
      }
      return new OtherForm(file, {
        is: `an archive with something that era1 and ere do not have (byte ${at}: ${what})`,
        remedy:
          'Compare its SHA-256 with that of its source. If they differ, fetch the file again. If not, it has another or a newer format: give the same blocks as era1, or from `geth export`.',
      });
    },
  };
}

/** Uses the specifications' notation for record types, such as `0x0b00`. */
function formatRecordType(value: number): string {
  const bytes = Buffer.alloc(2);
  bytes.writeUInt16LE(value);
  return `0x${bytes.toString('hex')}`;
}
