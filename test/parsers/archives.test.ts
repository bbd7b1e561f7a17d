import { gzipSync, zstdCompressSync } from 'node:zlib';
import { expect, test } from '@jest/globals';
import { createByteReader } from '#io/compression/byte-reader.ts';
import { decompressStream } from '#io/compression/decompress.ts';
import { decompressLz4 } from '#io/compression/lz4.ts';
import { ArchiveDamaged, readTarFiles } from '#io/compression/tar.ts';
import { createAgeDecryption, encryptToRecipients, generateAgeIdentity } from '#io/crypto/age.ts';
import { collect, splitIntoChunks } from '../support/bytes.ts';
import { writeTar } from '../support/chain/tar.ts';
import { testWithDamage } from '../support/damage.ts';

const TEXT = Buffer.from('a line of text\n'.repeat(8));

const writePaxTar = (lines: string): Buffer =>
  writeTar([
    { name: 'PaxHeaders/a', type: 'x', bytes: Buffer.from(lines) },
    { name: 'a', bytes: Buffer.from('abc') },
    { name: '././@LongLink', type: 'L', bytes: Buffer.from('a-long-name\0') },
    { name: 'b', bytes: Buffer.from('de') },
  ]);

async function readTar(archive: Buffer): Promise<Buffer[]> {
  const input = createByteReader(splitIntoChunks(archive, 700), () => new ArchiveDamaged('it is cut'));
  return Array.fromAsync(readTarFiles(input), ({ bytes }) => collect(bytes));
}

testWithDamage('a tar archive', () => writePaxTar('11 mtime=1\n11 atime=1\n10 path=c\n10 size=3\n'), readTar);

test.each(['11 mtime=1\n00 atime=1\n', '11 size=-3\n', '10 size=x\n', '14 size=1e999\n'])(
  'a tar archive with the extended header %j is damaged',
  async (lines) => {
    await expect(readTar(writePaxTar(lines))).rejects.toThrow('a line of a tar entry is damaged');
  },
);

for (const [compression, compress] of [
  ['gzip', gzipSync],
  ['zstd', zstdCompressSync],
] as const) {
  testWithDamage(
    `two parts of ${compression}`,
    () => Buffer.concat([compress(TEXT), compress(TEXT)]),
    (bytes) => collect(decompressStream(splitIntoChunks(bytes, 50), compression)),
  );
}

const { identity, recipient } = await generateAgeIdentity();

testWithDamage(
  'a file that age has encrypted',
  () => collect(encryptToRecipients(splitIntoChunks(TEXT, 50), [recipient])),
  (bytes) => collect(createAgeDecryption(identity)(splitIntoChunks(bytes, 50))),
);

testWithDamage(
  'an LZ4 frame',
  () => Buffer.from('04224d186040820800000035616263030010210200008078790000000000', 'hex'),
  decompressLz4,
);
