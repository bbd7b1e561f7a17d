import { fstatSync, readSync } from 'node:fs';
import { decodeRecord, HEADER, type LogRecord, lengthOfRecord, MARK } from './record.ts';

/** Read from the disk at once, at least. */
const WINDOW = 4 * 1024 * 1024;

/** A file by position. What it returns stays valid. */
class FileWindow {
  readonly size: number;
  readonly #fd: number;
  #bytes = Buffer.alloc(0);
  #start = 0;

  constructor(fd: number) {
    this.#fd = fd;
    this.size = fstatSync(fd).size;
  }

  /** Fewer bytes at the end of the file. */
  at(position: number, length: number): Buffer {
    const offset = position - this.#start;
    const end = Math.min(length, this.size - position);
    if (offset >= 0 && offset + end <= this.#bytes.length) return this.#bytes.subarray(offset, offset + end);
    const bytes = Buffer.allocUnsafe(Math.min(Math.max(length, WINDOW), this.size - position));
    let read = 0;
    for (let more = 1; more > 0 && read < bytes.length; read += more)
      more = readSync(this.#fd, bytes, read, bytes.length - read, position + read);
    this.#bytes = bytes.subarray(0, read);
    this.#start = position;
    return this.#bytes.subarray(0, end);
  }
}

/** How the whole records of a file end. */
export interface LogEnd {
  /** Where the first byte lies that belongs to no whole record: the file's size, if all do. */
  readonly position: number;
  readonly size: number;
  /** Where a whole record begins after that byte. Then it is damage, not a write that was cut off. */
  readonly following: number | undefined;
}

/** The records of an open file, in order, up to the first that is not whole. */
export function* readRecords(fd: number): Generator<LogRecord, LogEnd> {
  const file = new FileWindow(fd);
  let position = 0;
  for (let record = recordAt(file, 0); record !== undefined; record = recordAt(file, position)) {
    position += record.bytes.length;
    yield record;
  }
  return { position, size: file.size, following: nextRecord(file, position + 1) };
}

function recordAt(file: FileWindow, position: number): LogRecord | undefined {
  const length = lengthOfRecord(file.at(position, HEADER));
  return length === undefined || position + length > file.size ? undefined : decodeRecord(file.at(position, length));
}

function nextRecord(file: FileWindow, from: number): number | undefined {
  for (let start = from; start < file.size; start += WINDOW) {
    const piece = file.at(start, WINDOW + MARK.length - 1);
    for (let at = piece.indexOf(MARK); at >= 0; at = piece.indexOf(MARK, at + 1))
      if (recordAt(file, start + at) !== undefined) return start + at;
  }
  return undefined;
}
