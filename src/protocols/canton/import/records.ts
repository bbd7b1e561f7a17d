import { BinaryReader } from '@bufbuild/protobuf/wire';
import { type Contract, parseContract } from '../export/contracts.ts';
import { Message } from '../export/message.ts';
import { ExportDamaged } from './errors.ts';

/** A contract in a file for `repair.import_acs`. */
export interface ImportRecord {
  /** With its length. */
  readonly bytes: Buffer;
  readonly synchronizer: string;
  readonly contract: Contract;
}

/** Canton's own limit for a request is 10 MiB by default. */
const MAX_RECORD_BYTES = 256 * 2 ** 20;
const MAX_LENGTH_BYTES = 5;

/** Splits the unpacked file. Rejects with `ExportDamaged` or `ParticipantUnreadable`. */
export async function* readImportRecords(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<ImportRecord, void> {
  const templates = new Map<string, string>();
  let rest = Buffer.alloc(0);

  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    for (let size = measureRecord(rest); size <= rest.length; size = measureRecord(rest)) {
      yield parseImportRecord(rest.subarray(0, size), templates);
      rest = rest.subarray(size);
    }
  }
  if (rest.length > 0) throw new ExportDamaged('a file of contracts ends within a contract');
}

/** The size of the first record with its length, or infinity if that length is incomplete. */
function measureRecord(bytes: Buffer): number {
  const head = bytes.subarray(0, MAX_LENGTH_BYTES);
  const lengthBytes = head.findIndex((byte) => byte < 128) + 1;
  if (lengthBytes === 0 && head.length < MAX_LENGTH_BYTES) return Number.POSITIVE_INFINITY;

  const length = lengthBytes === 0 ? Number.POSITIVE_INFINITY : new BinaryReader(head).uint32();
  if (length > MAX_RECORD_BYTES) throw new ExportDamaged('a file of contracts has an impossible length');
  return lengthBytes + length;
}

/** The fields are those of `createRecordEncoder`. `templates` is a cache. */
export function parseImportRecord(bytes: Buffer, templates?: Map<string, string>): ImportRecord {
  const start = bytes.findIndex((byte) => byte < 128) + 1;
  const active = new Message('a contract', bytes, start).getMessage(1).getMessage(1);
  return {
    bytes,
    synchronizer: active.getText(2),
    contract: parseContract(active.getMessage(1).getBytes(7), templates),
  };
}
