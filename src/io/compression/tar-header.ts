/** Block size of the ustar format (POSIX.1-1988). A header is one block, and each file is padded to full blocks. */
export const TAR_BLOCK_BYTES = 512;

/** [offset, length] of the header fields that are used here. */
export const TAR_FIELDS = {
  name: [0, 100],
  mode: [100, 8],
  size: [124, 12],
  time: [136, 12],
  sum: [148, 8],
  type: [156, 1],
  magic: [257, 8],
  prefix: [345, 155],
} as const;

/** The fields of a tar header. A numeric field is NaN if it is malformed; the caller must check for that. */
export interface TarHeader {
  readonly path: string;
  readonly size: number;
  /** `0` for a file, `5` for a folder. Old archives leave it empty for a file. */
  readonly type: string;
  readonly mode: number;
  readonly modifiedAt: Date;
  /** The header checksum as stored, not verified. Compare it with the result of `computeTarChecksum`. */
  readonly checksum: number;
}

/** Decodes a header block without checking it. */
export function parseTarHeader(block: Buffer): TarHeader {
  const readField = (field: keyof typeof TAR_FIELDS, encoding: BufferEncoding): string => {
    const [start, length] = TAR_FIELDS[field];
    return block.toString(encoding, start, start + length);
  };
  const readText = (field: keyof typeof TAR_FIELDS) => readField(field, 'utf8').replace(/\0.*$/s, '');
  const readOctal = (field: keyof typeof TAR_FIELDS) =>
    Number.parseInt(/^ *([0-7]+)[ \0]*$/.exec(readField(field, 'latin1'))?.[1] ?? '', 8);
  // GNU tar has another magic, and stores timestamps where ustar has the path prefix.
  const prefix = readText('magic') === 'ustar' ? readText('prefix') : '';
  // Sizes of 8 GiB and more are binary instead of octal, with the first bit set.
  const [sizeAt] = TAR_FIELDS.size;
  const size = block.readUInt8(sizeAt) >= 0x80 ? Number(block.readBigUInt64BE(sizeAt + 4)) : readOctal('size');
  return {
    path: prefix === '' ? readText('name') : `${prefix}/${readText('name')}`,
    size: Number.isSafeInteger(size) ? size : Number.NaN,
    type: readText('type'),
    mode: readOctal('mode'),
    modifiedAt: new Date(readOctal('time') * 1000),
    checksum: readOctal('sum'),
  };
}

/** The checksum counts its own field as spaces. */
export function computeTarChecksum(block: Uint8Array): number {
  const [start, length] = TAR_FIELDS.sum;
  return block.reduce((sum, byte, at) => sum + (at >= start && at < start + length ? 0x20 : byte), 0);
}

/** The number of zeros that pad a file of `size` bytes to full blocks. */
export const countTarPadding = (size: number): number => (TAR_BLOCK_BYTES - (size % TAR_BLOCK_BYTES)) % TAR_BLOCK_BYTES;
