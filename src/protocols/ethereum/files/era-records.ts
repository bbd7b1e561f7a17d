import type { ByteReader } from '../../../io/compression/byte-reader.ts';
import { ChainFileDamaged } from '../errors.ts';
import { OtherForm } from './other-forms.ts';
import { type RecordHead, readData, readHead, type StoreRecord } from './records.ts';

/**
 * Types of records (e2store-format-specs `formats/era1.md`, `formats/ere.md`). An era1 archive has header, body, receipts
 * and difficulty of each block together; an ere archive has first all headers, then all bodies, and so on. The version before
 * them has no data.
 */
export const TYPE = {
  ...{ header: 0x03, body: 0x04, receipts: 0x05, shortReceipts: 0x0a, difficulty: 0x06, accumulator: 0x07 },
  ...{ index: 0x3266, partsIndex: 0x3267 },
} as const;

const TYPES: ReadonlySet<number> = new Set(Object.values(TYPE));

/**
 * The records of an era1 or ere archive behind its version. Others are passed over: newer forms may have them (nimbus-eth2 `docs/e2store.md`), or
 * they are damaged ones. `explain` tells which.
 */
export function eraRecords(input: ByteReader, file: string) {
  const counts = new Map<number, number>();
  const count = (type: number): number => counts.get(type) ?? 0;
  /** The first record that these archives do not have. */
  let foreign: RecordHead | undefined;

  /** Undefined for a foreign record. */
  async function read(): Promise<StoreRecord | undefined> {
    const head = await readHead(input);
    const known = TYPES.has(head.type) && head.reserved === 0;
    if (!known) foreign ??= head;
    const record = await readData(input, head);
    if (!known) return undefined;
    counts.set(head.type, count(head.type) + 1);
    return record;
  }

  /** Whether nothing of these archives is missing, up to the index at the end. */
  async function isWhole(): Promise<boolean> {
    try {
      while (await input.any()) await read();
    } catch (error) {
      if (error instanceof ChainFileDamaged) return false;
      throw error;
    }
    const parts = [count(TYPE.body), count(TYPE.receipts) + count(TYPE.shortReceipts), count(TYPE.difficulty)];
    return (
      count(TYPE.index) + count(TYPE.partsIndex) === 1 &&
      count(TYPE.accumulator) === Math.min(1, count(TYPE.difficulty)) &&
      parts.every((number) => number === 0 || number === count(TYPE.header))
    );
  }

  return {
    async next(): Promise<StoreRecord> {
      for (;;) {
        const record = await read();
        if (record !== undefined) return record;
      }
    },
    /** What is wrong with an archive that has foreign records. Undefined if it has none. Reads to the end. */
    async explain(): Promise<Error | undefined> {
      if (foreign === undefined) return undefined;
      const { at, type, reserved } = foreign;
      const what = `a record of type ${bytesOf(type)}${reserved === 0 ? '' : ` with ${bytesOf(reserved)} in its unused part`}`;
      const whole = await isWhole();
      if (!whole && count(TYPE.header) > 0 && count(TYPE.body) > 0) {
        return new ChainFileDamaged(`byte ${at}: ${what}, which era1 and ere do not have`);
      }
      return new OtherForm(file, {
        is: `an archive with something that era1 and ere do not have (byte ${at}: ${what})`,
        remedy:
          'Compare its SHA-256 with that of its source. If they differ, fetch the file again. If not, it is of another or a newer form: give the same blocks as era1, or from `geth export`.',
      });
    },
  };
}

/** As the specifications write types: `0x0b00`. */
function bytesOf(value: number): string {
  const bytes = Buffer.alloc(2);
  bytes.writeUInt16LE(value);
  return `0x${bytes.toString('hex')}`;
}
