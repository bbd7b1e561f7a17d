import { basename } from 'node:path';
import { byteReader } from '../../../io/compression/byte-reader.ts';
import { hex, type Keccak, sameHash } from '../blocks/keccak.ts';
import { type BlockLayout, FIELD, fieldAt, fieldEnd, newLayout, readHeader } from '../blocks/layout.ts';
import { listRoot } from '../blocks/list-root.ts';
import { listItems, payloadAt } from '../blocks/rlp.ts';
import { ChainFileDamaged, RlpInvalid } from '../errors.ts';
import { accumulatorOf, headerRecord, littleEndian, MOST_BLOCKS } from './accumulator.ts';
import { eraRecords, TYPE } from './era-records.ts';
import { assertList, fullReceipts, listOf } from './receipts.ts';
import { readHead, type StoreRecord, unframed } from './records.ts';

/** What later records of a block are compared with. */
interface Header {
  readonly number: number;
  readonly hash: Uint8Array;
  readonly receiptsRoot: Uint8Array;
  readonly difficulty: bigint;
  /** Dropped when the block is complete. */
  bytes: Uint8Array | undefined;
}

/**
 * The blocks of an era1 or ere archive, each as `geth export` writes it. Proves all other records: receipts by the root in
 * their header, difficulties by addition, the accumulator, the index and the end. Fails with `ChainFileDamaged` and
 * `OtherForm`.
 */
export async function* eraBlocks(
  source: AsyncIterable<Uint8Array>,
  keccak: Keccak,
  name: string,
): AsyncGenerator<Uint8Array> {
  const early = (offset: number, within: string) =>
    new ChainFileDamaged(`the archive ends after ${offset} bytes, inside ${within}`);
  const input = byteReader(source, early);
  const records = eraRecords(input, name);
  try {
    const archive = archiveReader(keccak);
    await readHead(input);
    while (archive.id() === undefined) {
      const block = archive.take(await records.next());
      if (block !== undefined) yield block;
    }
    if (await input.any()) throw new ChainFileDamaged(`byte ${input.offset()}: bytes follow the index of the archive`);
    const foreign = await records.explain();
    if (foreign !== undefined) throw foreign;
    assertName(name, archive.id());
  } catch (error) {
    throw (error instanceof ChainFileDamaged && (await records.explain())) || error;
  } finally {
    await input.close();
  }
}

/** `mainnet-00000-5ec1ffb8.era1`, `mainnet-00000-c31b362e-noproofs.ere`. */
const ERA_NAME = /-([0-9a-f]{8})(?:-[a-z-]+)?\.(?:era1|erae?|ere)$/;

/** `found`: eight digits, of the accumulator in era1, else of the last block's hash. */
function assertName(name: string, found: string | undefined): void {
  const id = ERA_NAME.exec(basename(name))?.[1];
  if (id === undefined || id === found) return;
  throw new ChainFileDamaged(`by its name the archive is ${id}, but its content gives ${found}`);
}

function archiveReader(keccak: Keccak) {
  const rootOf = listRoot(keccak);
  const layout = newLayout();
  const items: number[] = [];
  const headers: Header[] = [];
  /** Positions of the records of each kind. */
  const places = { headers: [] as number[], bodies: [] as number[], receipts: [] as number[], totals: [] as number[] };
  let total: bigint | undefined;
  const records: Uint8Array[] = [];
  let accumulator: Uint8Array | undefined;
  /** Known when the index was read, which is the last record. */
  let id: string | undefined;

  const damaged = ({ at }: StoreRecord, what: string) => new ChainFileDamaged(`byte ${at}: ${what}`);

  /** The header that a record belongs to: the next one without a record of its kind. */
  function headerOf(record: StoreRecord, kind: number[], what: string): Header {
    const header = headers[kind.length];
    if (header === undefined) throw damaged(record, `${what} without a header`);
    kind.push(record.at);
    return header;
  }

  function takeHeader(record: StoreRecord): void {
    const bytes = unframed(record);
    assertList(bytes);
    readHeader(bytes, 0, bytes.length, layout);
    if (headers.length === MOST_BLOCKS) throw damaged(record, `the archive has more than ${MOST_BLOCKS} blocks`);
    places.headers.push(record.at);
    const receiptsRoot = fieldOf(bytes, layout, FIELD.receiptsRoot);
    const difficulty = BigInt(`0x0${Buffer.from(fieldOf(bytes, layout, FIELD.difficulty)).toString('hex')}`);
    headers.push({ number: layout.number, hash: keccak(bytes), receiptsRoot, difficulty, bytes });
  }

  function takeBody(record: StoreRecord): Uint8Array {
    const header = headerOf(record, places.bodies, 'a body');
    const body = unframed(record);
    assertList(body);
    const block = listOf([header.bytes ?? body, body.subarray(payloadAt(body, 0))]);
    header.bytes = undefined;
    return block;
  }

  function takeReceipts(record: StoreRecord): void {
    const { number, receiptsRoot } = headerOf(record, places.receipts, 'receipts');
    const stored = unframed(record);
    assertList(stored);
    const receipts = record.type === TYPE.receipts ? stored : fullReceipts(stored, keccak);
    const root = rootOf(receipts, items, listItems(receipts, 0, receipts.length, items));
    if (sameHash(receiptsRoot, 0, root)) return;
    throw damaged(record, `the receipts of block ${number} have the root ${hex(root)}, not ${hex(receiptsRoot)}`);
  }

  /** The first total is believed here. The accumulator contains it. */
  function takeTotal(record: StoreRecord): void {
    const { number, hash, difficulty } = headerOf(record, places.totals, 'a total difficulty');
    const said = BigInt(`0x0${Buffer.from(record.data).reverse().toString('hex')}`);
    const known = number === 0 ? difficulty : total === undefined ? undefined : total + difficulty;
    total = known ?? said;
    if (record.data.length !== 32 || said !== total) {
      throw damaged(record, `the total difficulty of block ${number} is not that of the one before it and its own`);
    }
    // Blocks under proof of stake are not in the accumulator.
    if (difficulty > 0n) records.push(headerRecord(hash, littleEndian(total)));
  }

  function takeAccumulator(record: StoreRecord): void {
    accumulator = accumulatorOf(records);
    if (record.data.equals(accumulator) && records.length > 0) return;
    throw damaged(record, `the accumulator of the archive is ${hex(accumulator)}, but it says ${hex(record.data)}`);
  }

  function takeIndex(record: StoreRecord): void {
    const [first, last] = [headers[0], headers.at(-1)];
    const counts = Object.values(places).map(({ length }) => length);
    if (first === undefined || last === undefined || counts.some((count) => count !== 0 && count !== headers.length)) {
      throw damaged(record, 'the archive does not have all parts of its blocks');
    }
    const difficult = headers.some(({ difficulty }) => difficulty > 0n);
    if (difficult !== (accumulator !== undefined) || places.bodies.length === 0) {
      throw damaged(record, 'the archive has no accumulator, or no bodies');
    }
    const parts = record.type === TYPE.index ? [places.headers] : Object.values(places).filter(({ length }) => length);
    const offsets = headers.flatMap((_, n) => parts.map((part) => BigInt((part[n] ?? 0) - record.at)));
    const numbers = [BigInt(first.number), ...offsets];
    if (record.type === TYPE.partsIndex) numbers.push(BigInt(parts.length));
    numbers.push(BigInt(headers.length));
    if (!record.data.equals(Buffer.from(BigInt64Array.from(numbers).buffer))) {
      throw damaged(record, 'the index of the archive is not that of its blocks');
    }
    id = hex((record.type === TYPE.index && accumulator) || last.hash).slice(2, 10);
  }

  function dispatch(record: StoreRecord): Uint8Array | undefined {
    if (record.type === TYPE.header) takeHeader(record);
    else if (record.type === TYPE.body) return takeBody(record);
    else if (record.type === TYPE.receipts || record.type === TYPE.shortReceipts) takeReceipts(record);
    else if (record.type === TYPE.difficulty) takeTotal(record);
    else if (record.type === TYPE.accumulator) takeAccumulator(record);
    else if (record.type === TYPE.index || record.type === TYPE.partsIndex) takeIndex(record);
    return undefined;
  }

  return {
    id: () => id,
    /** Returns the block that the record completes. */
    take(record: StoreRecord): Uint8Array | undefined {
      try {
        return dispatch(record);
      } catch (error) {
        if (!(error instanceof RlpInvalid)) throw error;
        throw damaged(record, `the data of a record: ${error.message}`);
      }
    },
  };
}

const fieldOf = (bytes: Uint8Array, layout: BlockLayout, field: number): Uint8Array =>
  bytes.slice(fieldAt(bytes, layout, field), fieldEnd(layout, field));
