import { describe, expect, test } from '@jest/globals';
import { openCustomFormatArchive } from '#io/postgres/dumps/open-archive.ts';
import { type WrittenArchive, writeArchive } from '#test/support/archive-writer.ts';
import { splitIntoChunks } from '#test/support/bytes.ts';

const entries = [
  { kind: 'ENCODING', tag: 'ENCODING', sql: "SET client_encoding = 'UTF8';\n" },
  { kind: 'TABLE DATA', tag: 'box', copy: 'COPY box (id) FROM stdin;\n', rows: ['7\n', '8\n', '\\.\n\n\n'] },
  { kind: 'TABLE DATA', tag: 'bin', copy: 'COPY bin (id) FROM stdin;\n', rows: [`${'9'.repeat(500)}\n`, '\\.\n'] },
  { kind: 'BLOBS', tag: 'BLOBS', blobs: { 16400: ['one', 'two'], 4000000000: ['three'] } },
];

async function readBlocks(archive: Buffer, chunkBytes: number) {
  const blocks: [string, number | undefined, string][] = [];
  const opened = await openCustomFormatArchive(splitIntoChunks(archive, chunkBytes));
  for await (const { entry, largeObject, bytes } of opened.readBlocks()) {
    let text = '';
    for await (const chunk of bytes) text += chunk.toString();
    blocks.push([entry.tag, largeObject, text]);
  }
  return blocks;
}

describe('an opened archive', () => {
  test.each<[number, WrittenArchive['compression']]>([
    [12, 'none'],
    [14, 'gzip'],
    [15, 'zstd'],
    [16, 'none'],
  ])('pg_dump archive version 1.%i with compression %s is read in chunks of any size', async (minor, compression) => {
    const whole = writeArchive({ minor, compression, entries });
    for (const chunkBytes of [1, 7, 100, whole.length]) {
      expect(await readBlocks(whole, chunkBytes)).toEqual([
        ['box', undefined, '7\n8\n\\.\n\n\n'],
        ['bin', undefined, `${'9'.repeat(500)}\n\\.\n`],
        ['BLOBS', 16_400, 'onetwo'],
        ['BLOBS', 4_000_000_000, 'three'],
      ]);
    }
  });

  test.each(['none', 'gzip', 'zstd'] as const)(
    'a pg_dump archive counts as damaged if it is truncated at any byte (%s)',
    async (compression) => {
      const whole = writeArchive({ minor: 16, compression, entries });
      for (let length = 0; length < whole.length; length += 3)
        await expect(readBlocks(whole.subarray(0, length), 200)).rejects.toMatchObject({ name: 'DumpDamaged' });
    },
  );

  test('a pg_dump archive’s input stream is closed even if reading stops early', async () => {
    let open = true;
    const source = async function* () {
      try {
        yield* splitIntoChunks(writeArchive({ minor: 14, compression: 'none', entries }), 50);
      } finally {
        open = false;
      }
    };
    const archive = await openCustomFormatArchive(source());
    expect(open).toBe(true);
    await archive.close();
    expect(open).toBe(false);
  });
});
