import { expect, test } from '@jest/globals';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

let failures = 0;

await replaceExports('io/postgres/sessions/session', {
  openSession: async () => ({ [Symbol.asyncDispose]: async () => {} }),
});
await replaceExports('io/postgres/sessions/describe', {
  queryDatabaseNotesForReceipt: async () => {
    failures -= 1;
    if (failures >= 0) throw new DatabaseUnavailable('read ECONNRESET', 'Run again.');
    return { bytes: '1' };
  },
});
const { readDatabaseNotes } = await import('#io/postgres/sessions/snapshot.ts');
const { listUnreadDumps } = await import('#io/postgres/dumps/dump.ts');

async function listWarnings(failureCount: number): Promise<string[]> {
  failures = failureCount;
  const { notes } = await readDatabaseNotes({} as never, {} as never);
  return listUnreadDumps(Object.fromEntries(Object.entries(notes).map(([name, text]) => [`app.${name}`, text])));
}

test('the notes about a database are read again after a failure, and a backup without them warns', async () => {
  expect(await listWarnings(1)).toEqual([]);
  expect(await listWarnings(2)).toEqual([expect.stringMatching(/^app is stored without .*ECONNRESET/)]);
});
