import { expect, test } from '@jest/globals';
import type { PlannedServer } from '#features/restore/kinds/pgbackrest/log-stop.ts';
import type { Context } from '#features/shared/context.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

const names = [1, 2, 3].map((n) => `00000001000000000000000${n}`);
let scans = 0;

/** The first file creates a tablespace, and the second cannot be read. */
async function scan(index: number) {
  scans += 1;
  const tablespaces = index === 0 ? [{ lsn: 0x1000100, location: '/fast' }] : [];
  return { commits: [], tablespaces, unread: index === 1 ? names[1] : undefined };
}

await replaceExports('io/postgres/wal/backrest', { createPgBackRestClient: () => ({}) });
await replaceExports('io/postgres/wal/archive', {
  listReplayedLog: async () => ({ names, segmentBytes: 0x1000000, stopLsn: 0, stored: { scan } }),
});
const { checkLoggedTablespaces, listLoggedTablespaces } = await import(
  '#features/restore/kinds/pgbackrest/tablespaces.ts'
);

const ctx = { signal: AbortSignal.any([]), report: () => {} } as unknown as Context;

test.each([
  ['before it', { lsn: '0/1000200' }, 'done'],
  ['in its readable part', { lsn: '0/2000200' }, 'done'],
  ['after it', { lsn: '0/3000200' }, 'unknown'],
  ['at a time that was not found', 'time', 'unknown'],
])('an unreadable file may hide a tablespace from a replay that stops %s', async (_, stop, state) => {
  const server = { stanza: 'main', recovery: { stop }, at: 0, plannedAt: '2026-11-01T00:00:00Z' } as PlannedServer;
  scans = 0;

  expect(await checkLoggedTablespaces(ctx, server)).toMatchObject({ state });
  expect(await listLoggedTablespaces(ctx, server)).toEqual(['/fast']);
  expect(scans).toBe(names.length);
});
