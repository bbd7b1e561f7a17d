import { fstatSync, readSync } from 'node:fs';
import { openDescriptor } from './files.ts';
import { decodeRecord, type LogRecord, RECORD_HEADER_BYTES, RECORD_MAGIC, readRecordLength } from './record.ts';

/** Minimum size of a read from disk. */
const WINDOW_BYTES = 4 * 1024 * 1024;

/** Buffered random access to a file. Returned buffers stay valid after later reads. */
class FileWindow {
  readonly size: number;
  readonly #fd: number;
  #bytes = Buffer.alloc(0);
  #start = 0;

  constructor(fd: number) {
    this.#fd = fd;
    this.size = fstatSync(fd).size;
  }

  /** Returns fewer than `length` bytes at the end of the file. */
  read(position: number, length: number): Buffer {
    const offset = position - this.#start;
    const end = Math.min(length, this.size - position);
    if (offset >= 0 && offset + end <= this.#bytes.length) return this.#bytes.subarray(offset, offset + end);
    const bytes = Buffer.allocUnsafe(Math.min(Math.max(length, WINDOW_BYTES), this.size - position));
    let read = 0;
    for (let more = 1; more > 0 && read < bytes.length; read += more)
      more = readSync(this.#fd, bytes, read, bytes.length - read, position + read);
    this.#bytes = bytes.subarray(0, read);
    this.#start = position;
    return this.#bytes.subarray(0, end);
  }
}

/** Where the complete records of a file end. */
export interface LogEnd {
  /** Offset of the first byte after the last complete record. Equals `size` if all records are complete. */
  readonly position: number;
  readonly size: number;
  /** Offset of a complete record after `position`. If there is one, the gap is damage, not a torn write. */
  readonly following: number | undefined;
}

/** Yields the records of an open file in order, up to the first incomplete one. */
export function* readRecordsUntilIncomplete(fd: number): Generator<LogRecord, LogEnd> {
  const file = new FileWindow(fd);
  let position = 0;
  for (let record = readRecord(file, 0); record !== undefined; record = readRecord(file, position)) {
    position += record.bytes.length;
    yield record;
  }
  return { position, size: file.size, following: findNextValidRecordOffset(file, position + 1) };
}

/** The same for a file that is not open. */
export function* readLogFile(path: string): Generator<LogRecord, LogEnd> {
  using file = openDescriptor(path, 'r');
  return yield* readRecordsUntilIncomplete(file.fd);
}

function readRecord(file: FileWindow, position: number): LogRecord | undefined {
  const length = readRecordLength(file.read(position, RECORD_HEADER_BYTES));
  return length === undefined || position + length > file.size ? undefined : decodeRecord(file.read(position, length));
}

function findNextValidRecordOffset(file: FileWindow, startOffset: number): number | undefined {
  for (let start = startOffset; start < file.size; start += WINDOW_BYTES) {
    const chunk = file.read(start, WINDOW_BYTES + RECORD_MAGIC.length - 1);
    for (let at = chunk.indexOf(RECORD_MAGIC); at >= 0; at = chunk.indexOf(RECORD_MAGIC, at + 1))
      if (readRecord(file, start + at) !== undefined) return start + at;
  }
  return undefined;
}
