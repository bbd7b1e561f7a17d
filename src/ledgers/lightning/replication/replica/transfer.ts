import { rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { encodeFrame, encodeUint32, KIND } from '../wire.ts';
import type { ReplicatedNode } from './node.ts';

/** Bytes of a database in one frame. */
const CHUNK_BYTES = 1024 * 1024;

/** Uploads and downloads entire databases over one connection, in chunks. */
export class Transfer {
  readonly #node: ReplicatedNode;
  #outgoing: FileHandle | undefined;
  #incoming: FileHandle | undefined;

  constructor(node: ReplicatedNode) {
    this.#node = node;
  }

  /** Rebuilds the newest state and describes it. */
  async rebuildDatabaseForDownload(): Promise<Buffer> {
    await this.#outgoing?.close();
    this.#outgoing = undefined;
    const { state, file } = await this.#node.rebuildAndOpenDatabase();
    this.#outgoing = file;
    return encodeFrame(KIND.document, Buffer.from(JSON.stringify(state)));
  }

  /** Returns a frame with a chunk of the rebuilt database. The chunk is empty past the end. */
  async readDownloadChunkFrame(position: number): Promise<Buffer> {
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    const read = await this.#outgoing?.read(chunk, 0, CHUNK_BYTES, position);
    return encodeFrame(KIND.chunk, chunk.subarray(0, read?.bytesRead ?? 0));
  }

  /** Stores a chunk of an upload. An empty chunk ends the upload, and resets the node's log to that database. */
  async storeChunkOrFinishUpload(chunk: Buffer): Promise<Buffer> {
    this.#incoming ??= await open(this.#node.uploadPath, 'w', 0o600);
    if (chunk.length > 0) {
      await this.#incoming.writeFile(chunk);
      return encodeFrame(KIND.done);
    }
    await this.#incoming.sync();
    await this.#incoming.close();
    this.#incoming = undefined;
    return encodeFrame(KIND.number, encodeUint32(await this.#node.resetLogFromUploadedDatabase()));
  }

  async close(): Promise<void> {
    // A partial upload may have filled the disk.
    if (this.#incoming !== undefined) rmSync(this.#node.uploadPath, { force: true });
    await this.#outgoing?.close();
    await this.#incoming?.close();
  }
}
