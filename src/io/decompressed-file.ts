import { createReadStream } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { type Compression, compressionOf, decompressed, MAGIC_BYTES } from './compression/decompress.ts';
import { FileReadFailed, FileUnreadable } from './file-errors.ts';

/** Reads a file and decompresses it if needed, in constant memory. */
interface DecompressedFile {
  readonly compression: Compression;
  /** Size of the stored file. */
  readonly size: number;
  /**
   * A piece is valid until the next one is asked for. `onRead` is called with the number of bytes read from the file.
   */
  bytes(onRead: OnRead): AsyncGenerator<Uint8Array>;
}

export type OnRead = (count: number) => void;

/** Large enough that the overhead for each piece does not matter. */
const PIECE_BYTES = 1024 * 1024;
/** Pieces that their reader keeps until it has used them. */
const KEPT_PIECE_BYTES = 128 * 1024;

/** Opens a file. The first bytes decide how it is compressed, not the name. */
export async function openDecompressed(file: string): Promise<DecompressedFile> {
  const handle = await opened(file);
  try {
    const { size } = await handle.stat();
    const head = Buffer.alloc(MAGIC_BYTES);
    const { bytesRead } = await handle.read(head, 0, MAGIC_BYTES, 0);
    const compression = compressionOf(head.subarray(0, bytesRead));
    const bytes = (onRead: OnRead) =>
      compression === 'none' ? plain(file, onRead) : decompressed(storedBytes(file, onRead), compression);
    return { compression, size, bytes };
  } catch (error) {
    throw new FileUnreadable(file, { cause: error });
  } finally {
    await handle.close();
  }
}

async function opened(file: string): Promise<FileHandle> {
  try {
    return await open(file);
  } catch (error) {
    throw new FileUnreadable(file, { cause: error });
  }
}

/** Uses the same buffer for all pieces. */
async function* plain(file: string, onRead: OnRead): AsyncGenerator<Uint8Array> {
  const handle = await opened(file);
  try {
    const buffer = Buffer.alloc(PIECE_BYTES);
    for (;;) {
      const { bytesRead } = await readInto(handle, buffer, file);
      if (bytesRead === 0) return;
      onRead(bytesRead);
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    await handle.close();
  }
}

async function readInto(handle: FileHandle, buffer: Buffer, file: string): Promise<{ bytesRead: number }> {
  try {
    return await handle.read(buffer, 0, buffer.length, null);
  } catch (error) {
    throw new FileReadFailed(file, { cause: error });
  }
}

/** The bytes of a file as they are, in pieces that stay valid. */
export async function* storedBytes(file: string, onRead: OnRead): AsyncGenerator<Uint8Array> {
  try {
    for await (const piece of createReadStream(file, { highWaterMark: KEPT_PIECE_BYTES })) {
      onRead((piece as Buffer).length);
      yield piece as Buffer;
    }
  } catch (error) {
    throw new FileReadFailed(file, { cause: error });
  }
}
