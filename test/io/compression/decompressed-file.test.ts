import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { constants, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, describe, expect, test } from '@jest/globals';
import { openDecompressed } from '#io/compression/decompressed-file.ts';
import { CompressionDamaged, FileUnreadable, WindowTooLarge } from '#io/system/file-errors.ts';

const dir = mkdtempSync(join(tmpdir(), 'ledgerhold-decompressed-'));
afterAll(() => rmSync(dir, { recursive: true }));

/** Part of it compresses, part of it does not, so that there are blocks of each kind. */
const CONTENT = Buffer.concat([Buffer.alloc(300_000, 7), randomBytes(400_000)]);
const gzip = gzipSync(CONTENT);
const zstd = zstdCompressSync(CONTENT);
const checked = zstdCompressSync(CONTENT, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });
const skippable = Buffer.from('502a4d1803000000010203', 'hex');
/** As `pzstd` writes it before each frame. */
function withLength(frame: Uint8Array, length = frame.length): Buffer {
  const before = Buffer.from('502a4d180400000000000000', 'hex');
  before.writeUInt32LE(length, 8);
  return Buffer.concat([before, frame]);
}
/** Sets bits in the head of compressed data, and puts bytes behind its first ten. */
function withHead(bytes: Buffer, at: number, bits: number, more = ''): Buffer {
  const changed = Buffer.concat([bytes.subarray(0, 10), Buffer.from(more), bytes.subarray(10)]);
  changed[at] = (changed[at] ?? 0) | bits;
  return changed;
}

async function read(bytes: Uint8Array): Promise<{ compression: string; content: Buffer; read: number }> {
  const file = join(dir, 'file');
  writeFileSync(file, bytes);
  const { compression, bytes: pieces } = await openDecompressed(file);
  const all: Buffer[] = [];
  let count = 0;
  for await (const piece of pieces((more) => (count += more))) all.push(Buffer.from(piece));
  return { compression, content: Buffer.concat(all), read: count };
}

describe('reading a compressed file', () => {
  test.each([
    ['none', 'as it lies', CONTENT, 1],
    ['gzip', 'of one member', gzip, 1],
    ['gzip', 'of two members', Buffer.concat([gzip, gzip]), 2],
    ['zstd', 'of one frame', zstd, 1],
    [
      'zstd',
      'of frames with and without a checksum, and lengths before them',
      Buffer.concat([checked, withLength(zstd), withLength(checked)]),
      3,
    ],
    ['gzip', 'with the name of its file', withHead(gzip, 3, 8, 'chain.rlp\0'), 1],
  ])('a file is read back completely whatever its compression (%s, %s)', async (compression, _what, bytes, times) => {
    const found = await read(bytes);
    expect(found).toMatchObject({ compression, read: bytes.length });
    expect(found.content.equals(Buffer.concat(Array.from({ length: times }, () => CONTENT)))).toBe(true);
  });

  test('decompressing an empty file yields no bytes', async () => {
    expect(await read(Buffer.alloc(0))).toMatchObject({ compression: 'none', read: 0 });
  });

  test.each([
    ['truncated gzip', gzip.subarray(0, -3)],
    ['gzip with a truncated second member', Buffer.concat([gzip, gzip.subarray(0, 20)])],
    ['gzip followed by text', Buffer.concat([gzip, Buffer.from('words')])],
    ['gzip followed by zeros', Buffer.concat([gzip, Buffer.alloc(9)])],
    ['gzip followed by an empty member', Buffer.concat([gzip, gzipSync('')])],
    ['gzip after an empty member', Buffer.concat([gzipSync(''), gzip])],
    ['gzip with a comment', withHead(gzip, 3, 16, 'foreign bytes\0')],
    ['gzip with an extra header field', withHead(gzip, 3, 4, '\x03\0abc')],
    ['gzip with a wrong length at its end', Buffer.concat([gzip.subarray(0, -1), Buffer.of(1)])],
    ['gzip of which a byte is changed', change(gzip)],
    ['zstd truncated in a block', zstd.subarray(0, -3)],
    ['zstd truncated in its checksum', checked.subarray(0, -3)],
    ['zstd truncated before its last block', zstd.subarray(0, 40)],
    ['zstd with a truncated second frame', Buffer.concat([zstd, zstd.subarray(0, 20)])],
    ['zstd followed by text', Buffer.concat([zstd, Buffer.from('words')])],
    ['zstd followed by zeros', Buffer.concat([zstd, Buffer.alloc(9)])],
    ['zstd followed by a skippable frame', Buffer.concat([zstd, skippable])],
    ['zstd after a skippable frame', Buffer.concat([skippable, zstd])],
    ['zstd with a wrong length before it', withLength(zstd, zstd.length - 1)],
    ['zstd with a length and no frame behind it', Buffer.concat([zstd, withLength(Buffer.alloc(0))])],
    ['zstd followed by an empty frame', Buffer.concat([zstd, zstdCompressSync('')])],
    ['zstd after an empty frame', Buffer.concat([zstdCompressSync(''), zstd])],
    ['zstd with an unused bit set', withHead(zstd, 4, 0x10)],
    ['zstd of which a byte is changed', change(checked)],
    ['zstd with a block of no known type', Buffer.from('28b52ffd0058070000', 'hex')],
  ])('decompression reports %s as damaged', async (_what, bytes) => {
    await expect(read(bytes)).rejects.toThrow(CompressionDamaged);
  });

  test.each([
    ['a window of 64 MiB', '28b52ffd0080010000'],
    ['one segment of 64 MiB', '28b52ffda000000004010000'],
    ['one segment of 2^60 bytes', '28b52ffde00000000000000010010000'],
  ])('a zstd file that needs too much memory (%s) is refused, but not called damaged', async (_what, hexadecimal) => {
    await expect(read(Buffer.from(hexadecimal, 'hex'))).rejects.toThrow(WindowTooLarge);
  });

  test.each([
    ['is not there', () => join(dir, 'none')],
    ['is a folder', () => dir],
  ])('decompressing a path that %s fails with the path in the error', async (_what, name) => {
    await expect(openDecompressed(name())).rejects.toThrow(FileUnreadable);
    await expect(openDecompressed(name())).rejects.toThrow(name());
  });
});

function change(bytes: Uint8Array): Buffer {
  const changed = Buffer.from(bytes);
  const at = changed.length - 2000;
  changed[at] = (changed[at] ?? 0) ^ 1;
  return changed;
}
