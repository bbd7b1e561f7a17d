import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { type RangeReader, readRangesInOrder } from '#io/postgres/dumps/ranges/in-order.ts';
import { planRanges } from '#io/postgres/dumps/ranges/plan.ts';
import type { LargeTable } from '#io/postgres/dumps/ranges/tables.ts';

const BUFFERS = { bufferBytes: 15, maxBuffers: 8 };

const toTable = (index: number, pages: number, bytes = 5 * pages + 1) =>
  ({ name: String(index), pages, bytes }) as LargeTable;

/** `tables` has the text of each page. */
function createReader(tables: readonly string[][], beforePage: () => Promise<unknown>): RangeReader {
  return {
    finish() {},
    async *read({ table, first, end }) {
      for (const page of tables[Number(table.name)]?.slice(first, end) ?? []) {
        await beforePage();
        yield Buffer.from(page);
      }
    },
  };
}

async function readText(chunks: AsyncIterable<Buffer>): Promise<string> {
  let text = '';
  for await (const chunk of chunks) {
    const length = chunk.readUInt32LE(1);
    if (length === 0 || length !== chunk.length - 5) throw new Error(`a chunk declares ${length} bytes`);
    text += chunk.toString('utf8', 5);
  }
  return text;
}

test('each table has all of its pages in order, however its readers are scheduled', async () => {
  const pages = fc.array(fc.string({ maxLength: 120, size: 'max' }));

  await fc.assert(
    fc.property(fc.array(pages, { maxLength: 3 }), fc.array(fc.nat(4), { minLength: 1 }), async (tables, delays) => {
      const wait = async (turns: number) => {
        for (let turn = 0; turn < turns; turn += 1) await setImmediate();
      };
      const readers = delays.map((turns) => createReader(tables, () => wait(turns)));
      const plan = planRanges(
        tables.map(({ length }, index) => toTable(index, length)),
        30,
      );

      const readNextTable = readRangesInOrder(readers, plan, BUFFERS);
      for (const table of tables) expect(await readText(readNextTable())).toBe(table.join(''));
    }),
  );
});

test('the readers pause while the vault takes nothing', async () => {
  const pages = Array.from({ length: 1000 }, () => '0123456789');
  let pagesRead = 0;
  const readers = [1, 2, 3].map(() => createReader([pages], async () => (pagesRead += 1)));

  const readNextTable = readRangesInOrder(readers, planRanges([toTable(0, pages.length)], 1000), BUFFERS);
  await setImmediate();

  expect(pagesRead).toBeLessThanOrEqual(BUFFERS.maxBuffers + 2 * readers.length);
  expect(await readText(readNextTable())).toBe(pages.join(''));
});

test('a failed reader fails the table, although an earlier range has not ended', async () => {
  const tables = [['a', 'b']];
  const readers = [
    createReader(tables, () => new Promise(() => {})),
    createReader(tables, () => Promise.reject(new Error('lost'))),
  ];

  await expect(readText(readRangesInOrder(readers, planRanges([toTable(0, 2)], 1), BUFFERS)())).rejects.toThrow('lost');
});

test('ranges shrink after large values, and grow back only to the table’s average', () => {
  const plan = planRanges([toTable(0, 1000, 5000)], 1000);

  const ranges = [10_000, 0, 0].map((bytes) => {
    const range = plan.next().value;
    range?.reportBytes(bytes);
    return [range?.first, range?.end];
  });

  expect(ranges).toEqual([
    [0, 100],
    [100, 110],
    [110, 210],
  ]);
});
