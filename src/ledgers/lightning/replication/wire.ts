import { detachChunkBuffer } from '#io/streams/chunks.ts';
import { BadLength } from './errors.ts';
import { sumLengths } from './log/write-all.ts';

/**
 * Version of the protocol between plugin and replica: frames of a length, a kind and a body, over TLS. The replica
 * answers each of the plugin's frames in order. Numbers are big-endian.
 */
export const PROTOCOL = 1;

/** Frame header: the length of what follows (4 bytes), and the kind (1 byte). */
const FRAME_HEADER_BYTES = 5;
/** The largest write seen from a real node was 2 MB. */
export const MAX_FRAME_BYTES = 256 * 1024 * 1024;
const SLICE_BYTES = 64 * 1024;

/** The kinds of frames. The comments describe their bodies. */
export const KIND = {
  /** The client's first frame: protocol version (1 byte), lease (4 bytes, 0 if read-only), name of the node. */
  hello: 1,
  /** Asks the replica to store a write. Body: database version (4 bytes), then the length-prefixed SQL statements. */
  append: 2,
  newest: 3,
  status: 4,
  /** Asks for a new lease, locking out the old node. Body: one byte if the client handles spools, else empty. */
  takeOver: 5,
  /** Asks for the newest state as a file. */
  rebuild: 6,
  /** Asks for a chunk of the rebuilt file: its position (8 bytes). */
  read: 7,
  /** A chunk of a database for a fresh snapshot. An empty chunk ends the upload. */
  upload: 8,
  /** The reply to a `ping`. */
  pong: 9,
  /** From now on the node may continue without this replica, and be ahead of it. Body: the id of its spool. */
  allowSpool: 10,
  /** The node has stopped spooling, and its database has this version (4 bytes). */
  endSpool: 11,
  /** What is known of the node's own database: a `NodeReport` in JSON. */
  report: 12,

  done: 64,
  /** A number (4 bytes): a version, or a lease. Empty if there is none. */
  number: 65,
  /** A JSON document. Never the response to a write. */
  document: 66,
  chunk: 67,
  /** A heartbeat, sent while a request takes long. */
  wait: 68,
  /** The reply for a `WriteRefused` error. Body: the error's message, a newline, and its remedy. */
  refused: 69,
  /** The reply for a temporary `TargetAway` error. Body: the error's message, a newline, and its remedy. */
  unavailable: 70,
  /** Checks whether the client is alive. May arrive at any time. */
  ping: 71,
} as const;

export interface Frame {
  readonly kind: number;
  readonly body: Buffer;
}

export const encodeFrame = (kind: number, ...parts: readonly Buffer[]): Buffer =>
  Buffer.concat([encodeFrameHeader(kind, parts), ...parts]);

/** Encodes a frame without copying a large body, in slices that are each worth one write to a socket. */
export function encodeFrameInSlices(kind: number, ...parts: readonly Buffer[]): Buffer[] {
  if (parts.every(({ length }) => length <= SLICE_BYTES)) return [encodeFrame(kind, ...parts)];
  const slices = [encodeFrameHeader(kind, parts)];
  for (const part of parts)
    for (let at = 0; at < part.length; at += SLICE_BYTES) slices.push(part.subarray(at, at + SLICE_BYTES));
  return slices;
}

function encodeFrameHeader(kind: number, parts: readonly Buffer[]): Buffer {
  const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  header.writeUInt32BE(1 + sumLengths(parts));
  header[4] = kind;
  return header;
}

export function encodeUint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Reassembles frames from the chunks that a socket delivers. */
export class FrameDecoder {
  readonly #getMaxBytes: () => number;
  /** The first bytes of a header. */
  #rest: Buffer = Buffer.alloc(0);
  /** The kind and body of a frame that has not arrived completely, and how much of them has. */
  #partial: { readonly bytes: Buffer; size: number } | undefined;

  /** `getMaxBytes` gives the current frame size limit, which is lower before the client has authenticated. */
  constructor(getMaxBytes: () => number = () => MAX_FRAME_BYTES) {
    this.#getMaxBytes = getMaxBytes;
  }

  /**
   * Throws `BadLength` if a frame is too large or empty, which means that the peer speaks another protocol. Frees
   * each chunk from the middle of a frame.
   */
  *decode(chunk: Buffer): Generator<Frame> {
    let rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    const partial = this.#partial;
    if (partial !== undefined) {
      const copied = chunk.copy(partial.bytes, partial.size);
      partial.size += copied;
      if (partial.size < partial.bytes.length) return detachChunkBuffer(chunk);
      this.#partial = undefined;
      rest = chunk.subarray(copied);
      yield toFrame(partial.bytes);
    }
    while (rest.length >= FRAME_HEADER_BYTES) {
      const length = rest.readUInt32BE();
      if (length === 0 || length > this.#getMaxBytes()) throw new BadLength(`a frame of ${length} bytes`);
      const arrived = rest.subarray(4, 4 + length);
      rest = rest.subarray(4 + length);
      if (arrived.length === length) yield toFrame(arrived);
      else {
        const bytes = Buffer.allocUnsafe(length);
        this.#partial = { bytes, size: arrived.copy(bytes) };
      }
    }
    this.#rest = rest;
  }
}

const toFrame = (kindAndBody: Buffer): Frame => ({ kind: kindAndBody[0] ?? 0, body: kindAndBody.subarray(1) });
