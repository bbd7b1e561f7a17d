import type { DatabaseHooks } from '#features/backup/capture/database-hooks.ts';
import type { LedgerEntry } from '#features/shared/ledger-table.ts';
import { queryInventoryNotes } from '#protocols/canton/inventory.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';
import { chooseStartableSnapshot } from './startable-snapshot.ts';

export const cantonDatabases: DatabaseHooks = {
  queryNotes: queryInventoryNotes,
  findSnapshotChooser: (role) => (role === SEQUENCER ? chooseStartableSnapshot : undefined),
};

/** Canton's entry for the dump task, whose bundle would get every hook that `ledger.ts` can load. */
export const cantonInDumpTask: LedgerEntry = {
  protocols: ['canton', 'canton-users', 'splice', 'splice-sv'],
  load: { backup: async () => cantonDatabases },
};
