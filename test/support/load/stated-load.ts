import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { StartLedger } from './ledgers.ts';
import { measureDay } from './measure-day.ts';
import '../no-pauses.ts';
import { describeWithPostgres } from '../postgres.ts';

/** The figures of a row of docs/limits.md. */
async function readStated(row: string): Promise<number[]> {
  const page = await readFile(join(import.meta.dirname, '../../../docs/limits.md'), 'utf8');
  const cells =
    page
      .split('\n')
      .find((line) => line.startsWith(`| ${row} |`))
      ?.split('|') ?? [];
  return cells.slice(2, -1).map((cell) => Number(cell.replaceAll(',', '')));
}

/** `row`: the node's row of docs/limits.md. */
export function testStatedLoad(row: string, start: StartLedger, hours: number): void {
  describeWithPostgres('a day of `serve`', () => {
    test(`costs a node what docs/limits.md states: ${row}`, async () => {
      const { healthy, outage } = await measureDay(start, hours);

      expect(healthy.log).toMatch(/backup node\/\d+ finished/);
      expect(healthy.log).not.toMatch(/failed|extra backup/);
      expect(outage.log).toMatch(/failed/);
      const { connections, logins, calls, tokens } = healthy.counts;
      const measured = [connections, logins, calls, tokens, outage.counts.connections, outage.counts.tokens];
      // The page rounds up, and a connection that is kept alive may be closed between two checks.
      const stated = await readStated(row);
      const isNear = (count: number, at: number) => count <= (stated[at] ?? -1) && count >= 0.7 * (stated[at] ?? 0);
      expect(measured.map((count, at) => (isNear(count, at) ? stated[at] : count))).toEqual(stated);
    });
  });
}
