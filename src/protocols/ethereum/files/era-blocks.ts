import { basename } from 'node:path';
import { MAX_ERA_RECORD_BYTES } from '#core/parsing/input-limits.ts';
import { createByteReader } from '#io/compression/byte-reader.ts';
import { isSameHash, type Keccak, toHex } from '../blocks/keccak.ts';
import { createEmptyBlockLayout, FIELD, getFieldBytes, parseHeaderOffsetsIntoLayout } from '../blocks/layout.ts';
import { createListRootHasher } from '../blocks/list-root.ts';
import { getPayloadStart, readItemOffsets } from '../blocks/rlp.ts';
import { MAX_BLOCK_BYTES } from '../blocks/splitter.ts';
import { ChainFileDamaged, RlpInvalid } from '../errors.ts';
import { computeAccumulator, hashHeaderRecord, MAX_ERA_BLOCKS, toUint256LittleEndian } from './accumulator.ts';
import { createEraRecordReader, TYPE } from './era-records.ts';
import { addBloomsToShortReceipts, assertExactlyOneRlpList, wrapRlpList } from './receipts.ts';
import { decompressSnappyFramedRecord, readRecordHead, type StoreRecord } from './records.ts';

/** The header fields against which a block's body, receipts and difficulty records are checked. */
interface Header {
  readonly number: number;
  readonly hash: Uint8Array;
  readonly receiptsRoot: Uint8Array;
  readonly difficulty: bigint;
  /** The header's RLP. Released once the block has been assembled, to save memory. */
  bytes: Uint8Array | undefined;
}

/**
 * Yields the blocks of an era1 or ere archive in `geth export` format. Also verifies all other records: receipts
 * against the header's root, total difficulties, the accumulator, the index, and that nothing follows it. Throws
 * `ChainFileDamaged` or `OtherForm`.
 */
export async function* readEraBlocks(
  source: AsyncIterable<Uint8Array>,
  keccak: Keccak,
  name: string,
): AsyncGenerator<Uint8Array> {
  const createTruncationError = (offset: number, truncatedPartLabel: string) =>
    new ChainFileDamaged(`the archive ends after ${offset} bytes, inside ${truncatedPartLabel}`);
  const input = createByteReader(source, createTruncationError);
  const records = createEraRecordReader(input, name);
  try {
    const archive = createEraRecordVerifier(keccak);
    await readRecordHead(input);
    while (archive.id() === undefined) {
      const block = archive.take(await records.next());
      if (block !== undefined) yield block;
    }
    if (await input.hasMore())
      throw new ChainFileDamaged(`byte ${input.getOffset()}: bytes follow the index of the archive`);
    const foreign = await records.explain();
    if (foreign !== undefined) throw foreign;
    assertNameMatchesContent(name, archive.id());
  } catch (error) {
    throw (error instanceof ChainFileDamaged && (await records.explain())) || error;
  } finally {
    await input.close();
  }
}

/** Captures the id in an archive's name: `mainnet-00000-5ec1ffb8.era1`, `mainnet-00000-c31b362e-noproofs.ere`. */
const ERA_NAME = /-([0-9a-f]{8})(?:-[a-z-]+)?\.(?:era1|erae?|ere)$/;

/** The id is eight hex digits: the start of the accumulator (era1) or of the last block's hash (ere). */
function assertNameMatchesContent(fileName: string, archiveIdFromContent: string | undefined): void {
  const id = ERA_NAME.exec(basename(fileName))?.[1];
  if (id === undefined || id === archiveIdFromContent) return;
  throw new ChainFileDamaged(`by its name the archive is ${id}, but its content gives ${archiveIdFromContent}`);
}

function createEraRecordVerifier(keccak: Keccak) {
  const computeRoot = createListRootHasher(keccak);
  const layout = createEmptyBlockLayout();
  const items: number[] = [];
  const headers: Header[] = [];
  /** Byte offsets in the archive of the records read so far, by record type. */
  const positions = {
    headers: [] as number[],
    bodies: [] as number[],
    receipts: [] as number[],
    totals: [] as number[],
  };
  /** An ere archive has all headers before the first body, so they wait in memory. */
  let waitingHeaderBytes = 0;
  let total: bigint | undefined;
  const records: Uint8Array[] = [];
  let accumulator: Uint8Array | undefined;
  /** The archive's eight-digit id. Set once the index, which is the last record, has been read. */
  let id: string | undefined;

  const createDamageError = ({ at }: StoreRecord, description: string) =>
    new ChainFileDamaged(`byte ${at}: ${description}`);

  /** Assigns the record to the first header that has no record of this kind yet, and returns that header. */
  function assignRecordToNextHeader(record: StoreRecord, positionsOfSameType: number[], recordLabel: string): Header {
    const header = headers[positionsOfSameType.length];
    if (header === undefined) throw createDamageError(record, `${recordLabel} without a header`);
    positionsOfSameType.push(record.at);
    return header;
  }

  function acceptHeader(record: StoreRecord): void {
    const bytes = decompressSnappyFramedRecord(record);
    if (bytes.length > MAX_BLOCK_BYTES)
      throw createDamageError(
        record,
        `a header has ${bytes.length} bytes, but the limit of a block is ${MAX_BLOCK_BYTES}`,
      );
    waitingHeaderBytes += bytes.length;
    if (waitingHeaderBytes > MAX_ERA_RECORD_BYTES)
      throw createDamageError(record, `the headers without a body have more than ${MAX_ERA_RECORD_BYTES} bytes`);
    assertExactlyOneRlpList(bytes);
    parseHeaderOffsetsIntoLayout(bytes, 0, bytes.length, layout);
    if (headers.length === MAX_ERA_BLOCKS)
      throw createDamageError(record, `the archive has more than ${MAX_ERA_BLOCKS} blocks`);
    positions.headers.push(record.at);
    // A view would keep the whole header in memory.
    const receiptsRoot = new Uint8Array(getFieldBytes(bytes, layout, FIELD.receiptsRoot));
    const difficulty = BigInt(`0x0${Buffer.from(getFieldBytes(bytes, layout, FIELD.difficulty)).toString('hex')}`);
    headers.push({ number: layout.number, hash: keccak(bytes), receiptsRoot, difficulty, bytes });
  }

  function assembleBlockFromBodyRecord(record: StoreRecord): Uint8Array {
    const header = assignRecordToNextHeader(record, positions.bodies, 'a body');
    const body = decompressSnappyFramedRecord(record);
    assertExactlyOneRlpList(body);
    const block = wrapRlpList([header.bytes ?? body, body.subarray(getPayloadStart(body, 0))]);
    waitingHeaderBytes -= header.bytes?.length ?? 0;
    header.bytes = undefined;
    return block;
  }

  function verifyReceiptsRoot(record: StoreRecord): void {
    const { number, receiptsRoot } = assignRecordToNextHeader(record, positions.receipts, 'receipts');
    const stored = decompressSnappyFramedRecord(record);
    assertExactlyOneRlpList(stored);
    const receipts = record.type === TYPE.receipts ? stored : addBloomsToShortReceipts(stored, keccak);
    const root = computeRoot(receipts, items, readItemOffsets(receipts, 0, receipts.length, items));
    if (isSameHash(receiptsRoot, 0, root)) return;
    throw createDamageError(
      record,
      `the receipts of block ${number} have the root ${toHex(root)}, not ${toHex(receiptsRoot)}`,
    );
  }

  /** The archive's first total difficulty cannot be derived, so it is trusted here. The accumulator covers it. */
  function verifyTotalDifficulty(record: StoreRecord): void {
    const { number, hash, difficulty } = assignRecordToNextHeader(record, positions.totals, 'a total difficulty');
    const declared = BigInt(`0x0${Buffer.from(record.data).reverse().toString('hex')}`);
    const known = number === 0 ? difficulty : total === undefined ? undefined : total + difficulty;
    total = known ?? declared;
    if (record.data.length !== 32 || declared !== total) {
      throw createDamageError(
        record,
        `the total difficulty of block ${number} is not that of the one before it and its own`,
      );
    }
    // Blocks under proof of stake are not in the accumulator.
    if (difficulty > 0n) records.push(hashHeaderRecord(hash, toUint256LittleEndian(total)));
  }

  function verifyAccumulatorRecord(record: StoreRecord): void {
    accumulator = computeAccumulator(records);
    if (record.data.equals(accumulator) && records.length > 0) return;
    throw createDamageError(
      record,
      `the accumulator of the archive is ${toHex(accumulator)}, but it says ${toHex(record.data)}`,
    );
  }

  function acceptIndex(record: StoreRecord): void {
    const first = headers[0];
    const last = headers.at(-1);
    const counts = Object.values(positions).map(({ length }) => length);
    if (first === undefined || last === undefined || counts.some((count) => count !== 0 && count !== headers.length)) {
      throw createDamageError(record, 'the archive does not have all parts of its blocks');
    }
    const hasDifficulty = headers.some(({ difficulty }) => difficulty > 0n);
    if (hasDifficulty !== (accumulator !== undefined) || positions.bodies.length === 0) {
      throw createDamageError(record, 'the archive has no accumulator, or no bodies');
    }
    const parts =
      record.type === TYPE.index ? [positions.headers] : Object.values(positions).filter(({ length }) => length);
    const offsets = headers.flatMap((_, n) => parts.map((part) => BigInt((part[n] ?? 0) - record.at)));
    const numbers = [BigInt(first.number), ...offsets];
    if (record.type === TYPE.partsIndex) numbers.push(BigInt(parts.length));
    numbers.push(BigInt(headers.length));
    if (!record.data.equals(Buffer.from(BigInt64Array.from(numbers).buffer))) {
      throw createDamageError(record, 'the index of the archive is not that of its blocks');
    }
    id = toHex((record.type === TYPE.index && accumulator) || last.hash).slice(2, 10);
  }

  function dispatchRecord(record: StoreRecord): Uint8Array | undefined {
    if (record.type === TYPE.header) acceptHeader(record);
    else if (record.type === TYPE.body) return assembleBlockFromBodyRecord(record);
    else if (record.type === TYPE.receipts || record.type === TYPE.shortReceipts) verifyReceiptsRoot(record);
    else if (record.type === TYPE.difficulty) verifyTotalDifficulty(record);
    else if (record.type === TYPE.accumulator) verifyAccumulatorRecord(record);
    else if (record.type === TYPE.index || record.type === TYPE.partsIndex) acceptIndex(record);
    return undefined;
  }

  return {
    id: () => id,
    /** Processes the archive's next record. Returns a block's RLP if the record is its body, otherwise undefined. */
    take(record: StoreRecord): Uint8Array | undefined {
      try {
        return dispatchRecord(record);
      } catch (error) {
        if (!(error instanceof RlpInvalid)) throw error;
        throw createDamageError(record, `the data of a record: ${error.message}`);
      }
    },
  };
}
