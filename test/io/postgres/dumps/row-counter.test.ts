import { expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { CopyRowCounter } from '#io/postgres/dumps/row-counter.ts';

test('the count of COPY rows depends neither on their text nor on how it is cut into chunks', async () => {
  const row = fc.constantFrom('', '\\\\.', '\\N', '1\ta\\nb', 'ä');
  await fc.assert(
    fc.property(fc.array(row), fc.integer({ min: 1, max: 9 }), fc.nat(3), (rows, chunkBytes, blankLines) => {
      const bytes = Buffer.from(`${rows.map((each) => `${each}\n`).join('')}\\.${'\n'.repeat(blankLines)}`);
      const counter = new CopyRowCounter();

      for (let at = 0; at < bytes.length; at += chunkBytes) counter.add(bytes.subarray(at, at + chunkBytes));

      expect(counter.rows).toBe(rows.length);
    }),
  );
});
