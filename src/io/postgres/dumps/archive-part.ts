import { type ArchiveHead, readHead, type Span, type TocEntry } from './archive-toc.ts';
import { INTEGER_BYTES } from './fields.ts';
import type { Input } from './parser.ts';

/** An entry to keep, with optional changes. */
export interface WantedEntry {
  readonly entry: TocEntry;
  /** Replaces its SQL. ASCII only. */
  readonly sql?: string;
  /** SQL before its own. ASCII only. */
  readonly first?: string;
  /** Whether to put it into the database's own tablespace. */
  readonly defaultTablespace?: boolean;
}

/** A custom-format archive after its table of contents was read. */
export interface OpenedArchive {
  readonly head: ArchiveHead;
  /** The archive with only these entries. `pg_restore` skips the rows of all others. Call it once. */
  with(entries: readonly WantedEntry[]): AsyncIterable<Uint8Array>;
  /** Closes the source. Always call it, even if nothing more is read. */
  close(): Promise<void>;
}

/** Reads only the head. Rejects with `DumpDamaged`, `UnsupportedDump`, or the error of the source. */
export async function openArchive(source: AsyncIterable<Uint8Array>): Promise<OpenedArchive> {
  const pieces = source[Symbol.asyncIterator]();
  const close = async () => void (await pieces.return?.());
  try {
    const { head, bytes } = await readThroughHead(pieces);
    return {
      head,
      close,
      with: async function* (entries) {
        try {
          yield writeHead(head, bytes, entries);
          yield bytes.subarray(endOfHead(head));
          for (let next = await pieces.next(); next.done !== true; next = await pieces.next()) yield next.value;
        } finally {
          await close();
        }
      },
    };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Returns a copy of all bytes up to the piece where the head ends. */
async function readThroughHead(pieces: AsyncIterator<Uint8Array>): Promise<{ head: ArchiveHead; bytes: Buffer }> {
  const input: Input = { bytes: Buffer.alloc(0), at: 0, before: 0 };
  const parser = readHead(input);
  const read: Buffer[] = [];
  parser.next();
  for (;;) {
    const next = await pieces.next();
    const piece = next.done === true ? undefined : Buffer.from(next.value);
    if (piece !== undefined) read.push(piece);
    const result = parser.next(piece);
    if (result.done === true) return { head: result.value, bytes: Buffer.concat(read) };
  }
}

const endOfHead = ({ count, entries }: ArchiveHead): number => entries.at(-1)?.at.end ?? count.end;

function writeHead({ count }: ArchiveHead, bytes: Buffer, entries: readonly WantedEntry[]): Buffer {
  const slice = ({ start, end }: Span) => bytes.subarray(start, end);
  const written = entries.flatMap(({ entry: { at }, sql, first = '', defaultTablespace }) => {
    const own = at.sql.start + INTEGER_BYTES;
    const text = sql === undefined ? [Buffer.from(first), slice({ start: own, end: at.sql.end })] : [Buffer.from(sql)];
    return [
      slice({ start: at.start, end: at.sql.start }),
      ...(sql === undefined && first === '' ? [slice(at.sql)] : [textBytes(text)]),
      slice({ start: at.sql.end, end: at.tablespace.start }),
      defaultTablespace === true ? textBytes([]) : slice(at.tablespace),
      slice({ start: at.tablespace.end, end: at.end }),
    ];
  });
  return Buffer.concat([bytes.subarray(0, count.start), integerBytes(entries.length), ...written]);
}

function textBytes(parts: readonly Buffer[]): Buffer {
  const text = Buffer.concat(parts);
  return Buffer.concat([integerBytes(text.length), text]);
}

/** For numbers from 0 on: a sign byte, and four bytes in little-endian order. */
function integerBytes(value: number): Buffer {
  const bytes = Buffer.alloc(INTEGER_BYTES);
  bytes.writeUInt32LE(value, 1);
  return bytes;
}
