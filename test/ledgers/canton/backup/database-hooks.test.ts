import { expect, test } from '@jest/globals';
import { loadBackupHooks } from '#features/backup/ledger.ts';
import { cantonDatabases, cantonInDumpTask } from '#ledgers/canton/backup/database-hooks.ts';
import { LEDGERS } from '#ledgers/table.ts';
import { protocols } from '#protocols/registry.ts';

test.each(protocols.map(({ name }) => name))(
  'the dump task dumps a database of %s as a local backup does',
  async (name) => {
    const local = await loadBackupHooks(LEDGERS, name);
    const inTask = await loadBackupHooks([cantonInDumpTask], name);

    expect(inTask.queryNotes).toBe(local.queryNotes);
    expect(inTask.findSnapshotChooser).toBe(local.findSnapshotChooser);
  },
);

test('only the dump of a sequencer waits for a snapshot from which it starts', () => {
  const roles = ['app', 'participant', 'mediator', 'cantonbft', 'sequencer'];

  expect(roles.filter((role) => cantonDatabases.findSnapshotChooser?.(role))).toEqual(['sequencer']);
});
