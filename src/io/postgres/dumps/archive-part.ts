import { type ArchiveHead, readArchiveHeaderAndToc, type Span, type TocEntry } from './archive-toc.ts';
import { INTEGER_BYTES } from './fields.ts';
import type { Input } from './parser.ts';

/** An entry to keep, with optional changes. */
export interface SelectedEntry {
  readonly entry: TocEntry;
  /** Replaces the entry's SQL. ASCII only. */
  readonly sql?: string;
  /** SQL to prepend to the entry's own. ASCII only. */
  readonly sqlPrefix?: string;
  /** Whether to move the object to the database's default tablespace. */
  readonly defaultTablespace?: boolean;
}

/** A custom-format archive after its table of contents was read. */
export interface OpenedArchive {
  readonly head: ArchiveHead;
  /** The archive with only these entries. `pg_restore` skips the rows of all others. Call it once. */
  streamEntries(entries: readonly SelectedEntry[]): AsyncIterable<Uint8Array>;
  /** Closes the source. Always call it, even if nothing more is read. */
  close(): Promise<void>;
}

/** Reads only the head. Rejects with `DumpDamaged`, `UnsupportedDump`, or the error of the source. */
export async function openCustomFormatArchive(source: AsyncIterable<Uint8Array>): Promise<OpenedArchive> {
  const chunks = source[Symbol.asyncIterator]();
  const close = async () => void (await chunks.return?.());
  try {
    const { head, bytes } = await parseHeadAndKeepRawBytes(chunks);
    return {
      head,
      close,
      streamEntries: async function* (entries) {
        try {
          yield encodeHeadWithSelectedEntries(head, bytes, entries);
          yield bytes.subarray(getTocEndOffset(head));
          for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) yield next.value;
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

/** Parses the head, and returns it with a copy of all bytes read, including the whole chunk in which it ends. */
async function parseHeadAndKeepRawBytes(
  chunks: AsyncIterator<Uint8Array>,
): Promise<{ head: ArchiveHead; bytes: Buffer }> {
  const input: Input = { bytes: Buffer.alloc(0), at: 0, before: 0 };
  const parser = readArchiveHeaderAndToc(input);
  const read: Buffer[] = [];
  parser.next();
  for (;;) {
    const next = await chunks.next();
    const chunk = next.done === true ? undefined : Buffer.from(next.value);
    if (chunk !== undefined) read.push(chunk);
    const result = parser.next(chunk);
    if (result.done === true) return { head: result.value, bytes: Buffer.concat(read) };
  }
}

const getTocEndOffset = ({ count, entries }: ArchiveHead): number => entries.at(-1)?.at.end ?? count.end;

function encodeHeadWithSelectedEntries(
  { count }: ArchiveHead,
  originalHeadBytes: Buffer,
  entries: readonly SelectedEntry[],
): Buffer {
  const sliceHeadBytes = ({ start, end }: Span) => originalHeadBytes.subarray(start, end);
  const written = entries.flatMap(({ entry: { at }, sql, sqlPrefix = '', defaultTablespace }) => {
    const sqlStart = at.sql.start + INTEGER_BYTES;
    const text =
      sql === undefined
        ? [Buffer.from(sqlPrefix), sliceHeadBytes({ start: sqlStart, end: at.sql.end })]
        : [Buffer.from(sql)];
    return [
      sliceHeadBytes({ start: at.start, end: at.sql.start }),
      ...(sql === undefined && sqlPrefix === '' ? [sliceHeadBytes(at.sql)] : [encodeTextField(text)]),
      sliceHeadBytes({ start: at.sql.end, end: at.tablespace.start }),
      defaultTablespace === true ? encodeTextField([]) : sliceHeadBytes(at.tablespace),
      sliceHeadBytes({ start: at.tablespace.end, end: at.end }),
    ];
  });
  return Buffer.concat([originalHeadBytes.subarray(0, count.start), encodeIntegerField(entries.length), ...written]);
}

function encodeTextField(parts: readonly Buffer[]): Buffer {
  const text = Buffer.concat(parts);
  return Buffer.concat([encodeIntegerField(text.length), text]);
}

/** Encodes a non-negative number: a sign byte, and four bytes in little-endian order. */
function encodeIntegerField(value: number): Buffer {
  const bytes = Buffer.alloc(INTEGER_BYTES);
  bytes.writeUInt32LE(value, 1);
  return bytes;
}
