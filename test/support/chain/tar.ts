/** One entry of a tar archive to write. */
export interface TarEntry {
  readonly name: string;
  readonly bytes?: Uint8Array;
  readonly type?: string;
}

const BLOCK_BYTES = 512;

/** Writes a `ustar` archive by hand, so that it can have entries that `tar` would not write. */
export const writeTar = (entries: readonly TarEntry[]): Buffer =>
  Buffer.concat([...entries.map(encodeEntry), Buffer.alloc(2 * BLOCK_BYTES)]);

function encodeEntry({ name, bytes = new Uint8Array(), type = '0' }: TarEntry): Buffer {
  const entry = Buffer.alloc(BLOCK_BYTES * (1 + Math.ceil(bytes.length / BLOCK_BYTES)));
  entry.write(name);
  entry.write('0000644\0', 100);
  entry.write(`${bytes.length.toString(8).padStart(11, '0')}\0`, 124);
  entry.write('        ', 148);
  entry.write(type, 156);
  entry.write('ustar\x0000', 257);
  const sum = entry.subarray(0, BLOCK_BYTES).reduce((all, byte) => all + byte, 0);
  entry.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148);
  entry.set(bytes, BLOCK_BYTES);
  return entry;
}
