import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { BatchMemory } from '#io/postgres/restores/batch-memory.ts';
import {
  findLastRowEnd,
  findLastStatementEnd,
  removeEndMarker,
  splitIntoBatches,
} from '#io/postgres/restores/batches.ts';

async function split(text: string, chunkBytes: number, batchBytes: number, findEnd: typeof findLastRowEnd) {
  const whole = Buffer.from(text);
  const chunks = async function* () {
    for (let at = 0; at < whole.length; at += chunkBytes) yield whole.subarray(at, at + chunkBytes);
  };
  return (await Array.fromAsync(splitIntoBatches(chunks(), new BatchMemory(), batchBytes, findEnd))).map(
    ({ bytes }) => bytes,
  );
}

const sizes = [fc.integer({ min: 1, max: 200 }), fc.integer({ min: 1, max: 200 })] as const;

describe('splitting table data into batches', () => {
  test('a restore splits a table’s COPY data into batches only between rows, and drops the end marker', async () => {
    const row = fc.array(fc.constantFrom('a', '\t', '\\\\', '\\\\.', '.', 'ä'), { maxLength: 80 });
    await fc.assert(
      fc.property(fc.array(row), ...sizes, async (rows, chunkBytes, batchBytes) => {
        const text = rows.map((parts) => `${parts.join('')}\n`).join('');
        const batches = await split(`${text}\\.\n\n\n`, chunkBytes, batchBytes, findLastRowEnd);
        batches.push(removeEndMarker(batches.pop() ?? Buffer.alloc(0), 'box'));
        expect(batches.join('')).toBe(text);
        for (const batch of batches) expect(batch.toString()).toMatch(/^$|\n$/);
      }),
    );
  });

  test.each(['', '7\n', '7\n\\', '7\\.\n\n\n'])('a restore reports COPY data as damaged if it ends with %j', (end) => {
    expect(() => removeEndMarker(Buffer.from(end), 'box')).toThrow('the rows of box are incomplete');
  });

  test('a restore splits INSERTs into batches of whole statements, whatever their values contain', async () => {
    const text = fc.array(fc.constantFrom('a', ';', ';\n', "'", '"', '\\'), { maxLength: 30 }).map((t) => t.join(''));
    const statement = fc
      .tuple(text, text)
      .map(
        ([name, value]) => `\nINSERT INTO "${name.replaceAll('"', '""')}" VALUES ('${value.replaceAll("'", "''")}');`,
      );
    await fc.assert(
      fc.property(fc.array(statement), ...sizes, async (statements, chunkBytes, batchBytes) => {
        const batches = await split(statements.join(''), chunkBytes, batchBytes, findLastStatementEnd);
        expect(batches.join('')).toBe(statements.join(''));
        const prefixes = ['', ...statements.map((_, at) => statements.slice(0, at + 1).join(''))];
        for (const at of batches.keys()) expect(prefixes).toContain(batches.slice(0, at + 1).join(''));
      }),
    );
  });
});
