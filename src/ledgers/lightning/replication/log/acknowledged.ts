import { closeSync, constants, existsSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/**
 * How far a log was acknowledged. Distinguishes damage to acknowledged data at the log's end from a write torn by a
 * power loss. The mark is never synced, so it may lag behind after a power loss, but it is never ahead.
 */
export interface Acknowledged {
  /** The number of the log. 0 if nothing was acknowledged. */
  readonly number: number;
  /** Offset of the first unacknowledged byte in that log. */
  readonly position: number;
  /** The newest version that was acknowledged. Undefined if there was none. */
  readonly version: number | undefined;
}

const SIZE = 14;
const getAcknowledgedFilePath = (folder: string): string => join(folder, 'acknowledged');

export function readAcknowledgedPosition(folder: string): Acknowledged {
  const file = getAcknowledgedFilePath(folder);
  const written = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  const bytes = Buffer.concat([written, Buffer.alloc(SIZE)]);
  const number = bytes.readUInt32BE(0);
  return { number, position: bytes.readUIntBE(4, 6), version: number === 0 ? undefined : bytes.readUInt32BE(10) };
}

/** Writes the file that `readAcknowledgedPosition` reads. */
export class AcknowledgedMark {
  readonly #fd: number;
  readonly #bytes = Buffer.alloc(SIZE);

  constructor(folder: string) {
    this.#fd = openSync(getAcknowledgedFilePath(folder), constants.O_WRONLY | constants.O_CREAT, 0o600);
  }

  set(logNumber: number, byteOffset: number, version: number): void {
    this.#bytes.writeUInt32BE(logNumber, 0);
    this.#bytes.writeUIntBE(byteOffset, 4, 6);
    this.#bytes.writeUInt32BE(version, 10);
    writeSync(this.#fd, this.#bytes, 0, this.#bytes.length, 0);
  }

  close(): void {
    closeSync(this.#fd);
  }
}
