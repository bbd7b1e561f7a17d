import { createReadStream } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { FileReadFailed, FileUnreadable } from '../system/file-errors.ts';
import { type Compression, decompressStream, detectCompression, MAGIC_BYTES } from './decompress.ts';

/** Reads a file and decompresses it if needed, in constant memory. */
interface DecompressedFile {
  readonly compression: Compression;
  /** Size of the stored file. */
  readonly size: number;
  /** A chunk is valid until the next one is requested. `onRead` gets the number of bytes read from the file. */
  bytes(onRead: OnRead): AsyncGenerator<Uint8Array>;
}

/** `stored` is valid only during the call. */
export type OnRead = (count: number, stored: Uint8Array) => void;

/** Large enough that the overhead per chunk does not matter. */
const CHUNK_BYTES = 1024 * 1024;
/** Size of chunks that are not reused, because the reader may retain them. */
const RETAINED_CHUNK_BYTES = 128 * 1024;

/** Opens a file. The first bytes decide how it is compressed, not the name. */
export async function openDecompressed(file: string): Promise<DecompressedFile> {
  await using handle = await openFile(file);
  try {
    const { size } = await handle.stat();
    const head = Buffer.alloc(MAGIC_BYTES);
    const { bytesRead } = await handle.read(head, 0, MAGIC_BYTES, 0);
    const compression = detectCompression(head.subarray(0, bytesRead));
    const streamDecompressedBytes = (onRead: OnRead) =>
      compression === 'none'
        ? streamFileWithReusedBuffer(file, onRead)
        : decompressStream(streamRawFileBytes(file, onRead), compression);
    return { compression, size, bytes: streamDecompressedBytes };
  } catch (error) {
    throw new FileUnreadable(file, { cause: error });
  }
}

async function openFile(file: string): Promise<FileHandle> {
  try {
    return await open(file);
  } catch (error) {
    throw new FileUnreadable(file, { cause: error });
  }
}

/** Reuses one buffer for all chunks. */
async function* streamFileWithReusedBuffer(file: string, onRead: OnRead): AsyncGenerator<Uint8Array> {
  await using handle = await openFile(file);
  const buffer = Buffer.alloc(CHUNK_BYTES);
  for (;;) {
    const { bytesRead } = await handle.read(buffer, 0, buffer.length, null).catch((cause: unknown) => {
      throw new FileReadFailed(file, { cause });
    });
    if (bytesRead === 0) return;
    const chunk = buffer.subarray(0, bytesRead);
    onRead(bytesRead, chunk);
    yield chunk;
  }
}

/** Streams a file without decompressing it. The chunks stay valid, so the reader may retain them. */
export async function* streamRawFileBytes(file: string, onRead: OnRead): AsyncGenerator<Uint8Array> {
  try {
    for await (const chunk of createReadStream(file, { highWaterMark: RETAINED_CHUNK_BYTES })) {
      onRead((chunk as Buffer).length, chunk as Buffer);
      yield chunk as Buffer;
    }
  } catch (error) {
    throw new FileReadFailed(file, { cause: error });
  }
}
