import { rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { frame, KIND, uint32 } from '../wire.ts';
import type { KeptNode } from './node.ts';

/** Bytes of a database in one frame. */
const PIECE = 1024 * 1024;

/** Whole databases on their way through one connection, piece by piece. */
export class Transfer {
  readonly #node: KeptNode;
  #outgoing: FileHandle | undefined;
  #incoming: FileHandle | undefined;

  constructor(node: KeptNode) {
    this.#node = node;
  }

  /** Rebuilds the newest state and describes it. */
  async rebuild(): Promise<Buffer> {
    await this.#outgoing?.close();
    this.#outgoing = undefined;
    const { state, file } = await this.#node.newestState();
    this.#outgoing = file;
    return frame(KIND.document, Buffer.from(JSON.stringify(state)));
  }

  /** A piece of what was rebuilt. Empty after the last one. */
  async read(position: number): Promise<Buffer> {
    const piece = Buffer.allocUnsafe(PIECE);
    const read = await this.#outgoing?.read(piece, 0, PIECE, position);
    return frame(KIND.piece, piece.subarray(0, read?.bytesRead ?? 0));
  }

  /** Takes a piece of a database. After the last one, which is empty, the node's log begins anew with it. */
  async take(piece: Buffer): Promise<Buffer> {
    this.#incoming ??= await open(this.#node.uploaded, 'w', 0o600);
    if (piece.length > 0) {
      await this.#incoming.writeFile(piece);
      return frame(KIND.done);
    }
    await this.#incoming.sync();
    await this.#incoming.close();
    this.#incoming = undefined;
    return frame(KIND.number, uint32(await this.#node.beginAnew()));
  }

  async close(): Promise<void> {
    // Half an upload may have filled the disk.
    if (this.#incoming !== undefined) rmSync(this.#node.uploaded, { force: true });
    await this.#outgoing?.close();
    await this.#incoming?.close();
  }
}
