import { describe, expect, test } from '@jest/globals';
import { MAX_DUMP_STATEMENT_BYTES, MAX_DUMP_STATEMENT_LINES } from '#core/parsing/input-limits.ts';
import { createCopyRowReader, unescapeCopySlice } from '#io/postgres/dumps/copy-text.ts';
import { createInsertRowReader } from '#io/postgres/dumps/insert-statement.ts';
import { splitPlainDumpIntoParts } from '#io/postgres/imports/scan-sql.ts';

const MEBIBYTE = Buffer.alloc(2 ** 20, 'a');
const TOO_LONG = Array<Buffer>(MAX_DUMP_STATEMENT_BYTES / 2 ** 20 + 1).fill(MEBIBYTE);

describe('a dump beyond the limits', () => {
  test('reading a dump fails if a queried value exceeds 64 MiB', () => {
    const { feed } = createCopyRowReader([0], () => {});
    expect(() => TOO_LONG.map(feed)).toThrow('more than 67108864 bytes');
  });

  test('a dump can be read despite an oversized value in an unqueried column', () => {
    const read: unknown[] = [];
    const rows = createCopyRowReader([1], ([, value]) => read.push(value && unescapeCopySlice(value)));
    for (const chunk of [...TOO_LONG, Buffer.from('\t7\n\\'), Buffer.from('.'), Buffer.from('\n')]) rows.feed(chunk);
    expect([read, rows.hasEnded()]).toEqual([['7'], true]);
  });

  test('a dump with an INSERT over 64 MiB is refused', () => {
    expect(() => TOO_LONG.map(createInsertRowReader(() => {}).feed)).toThrow('more than 67108864 bytes');
  });

  test('reading a plain SQL dump fails if one statement has more than 500,000 lines', async () => {
    async function* read() {
      yield Buffer.from(`SELECT '${'\n'.repeat(MAX_DUMP_STATEMENT_LINES + 1)}`);
    }
    await expect(Array.fromAsync(splitPlainDumpIntoParts(read()))).rejects.toThrow('more than 500000 lines');
  });
});
