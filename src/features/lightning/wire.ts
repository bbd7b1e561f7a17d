/**
 * What a plugin and a replica say to each other over TLS: frames of a length, a kind and a body. The replica answers each
 * frame of the plugin in order. Numbers are big-endian.
 */
export const PROTOCOL = 1;

/** Of a frame: the length of what follows (4 bytes), and the kind (1 byte). */
const HEADER = 5;
/** Bytes of the largest frame. The largest write seen in a real node had 2 MB. */
export const MOST = 256 * 1024 * 1024;

/** The kinds of frames. The comments name the body. */
export const KIND = {
  /** Protocol (1 byte), lease (4 bytes, 0 of someone who does not write), name of the node. */
  hello: 1,
  /** Version (4 bytes), packed statements. */
  append: 2,
  newest: 3,
  status: 4,
  /** A byte from who has read the node's spool, if it may have one. Empty from older versions, which know no spools. */
  takeOver: 5,
  /** Asks for the newest state as a file. */
  rebuild: 6,
  /** Asks for a piece of that file: its position (8 bytes). */
  read: 7,
  /** A piece of a database for a fresh snapshot. An empty one is the end. */
  upload: 8,
  /** The answer to `knock`. */
  here: 9,
  /** From now on the node may go on without this replica, and be ahead of it. */
  allowSpool: 10,
  /** It always waits again, and its database has this version (4 bytes). */
  endSpool: 11,
  /** What is known of the node's own database: a `NodeReport` in JSON. */
  report: 12,

  done: 64,
  /** A number (4 bytes): a version, or a lease. Empty if there is none. */
  number: 65,
  /** A document in JSON. Never for a write. */
  document: 66,
  piece: 67,
  /** Sent while an answer takes long. */
  wait: 68,
  /** Message, newline, remedy: `WriteRefused`. */
  refused: 69,
  /** The same: `TargetAway`. */
  away: 70,
  /** Asks whether the other side is alive. Comes at any time. */
  knock: 71,
} as const;

export interface Frame {
  readonly kind: number;
  readonly body: Buffer;
}

export function frame(kind: number, ...parts: readonly Buffer[]): Buffer {
  const header = Buffer.allocUnsafe(HEADER);
  let length = 1;
  for (const part of parts) length += part.length;
  header.writeUInt32BE(length);
  header[4] = kind;
  return parts.length === 0 ? header : Buffer.concat([header, ...parts]);
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Puts the pieces that a socket brings together again to frames. */
export class Frames {
  readonly #most: () => number;
  #pieces: Buffer[] = [];
  #size = 0;

  /** `most` bytes in a frame: less for someone who has not said yet who it is. */
  constructor(most: () => number = () => MOST) {
    this.#most = most;
  }

  /** Throws a `RangeError` if a frame is too large or empty: the other side speaks something else. */
  *take(piece: Buffer): Generator<Frame> {
    this.#pieces.push(piece);
    this.#size += piece.length;
    while (this.#size >= HEADER) {
      if ((this.#pieces[0]?.length ?? 0) < HEADER) this.#join();
      const length = this.#pieces[0]?.readUInt32BE() ?? 0;
      if (length === 0 || length > this.#most()) throw new RangeError(`a frame of ${length} bytes`);
      if (this.#size < 4 + length) return;
      const all = this.#join();
      this.#pieces = all.length === 4 + length ? [] : [all.subarray(4 + length)];
      this.#size -= 4 + length;
      yield { kind: all[4] ?? 0, body: all.subarray(HEADER, 4 + length) };
    }
  }

  #join(): Buffer {
    const all =
      this.#pieces.length === 1 && this.#pieces[0] !== undefined ? this.#pieces[0] : Buffer.concat(this.#pieces);
    this.#pieces = [all];
    return all;
  }
}
