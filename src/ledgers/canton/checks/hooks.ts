import type { ChecksLedger } from '#features/checks/ledger.ts';
import { SCHEMA_ROLES } from '#protocols/canton/schema-reads.ts';
import { appsCheck } from './apps.ts';
import { changesCheck } from './changes.ts';
import { checkOtherDatabases } from './other-databases.ts';
import { pruningCheck } from './pruning.ts';
import { checkRecordTimes } from './record-times.ts';
import { checkSequencerBlocks } from './sequencer-blocks.ts';

export const cantonChecks: ChecksLedger = {
  checks: { changes: changesCheck, apps: appsCheck, pruning: pruningCheck },
  notedRoles: SCHEMA_ROLES,
  checkServers: async (ctx, node) => [
    ...(await checkRecordTimes(ctx, node)),
    ...(await checkOtherDatabases(ctx, node)),
  ],
  checkForks: checkSequencerBlocks,
};
