import { describeWithPrograms } from '#test/support/deploy/describe.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { DUMP_CHANGES, shareDumpServer } from '#test/support/restore/changes/dumps.ts';
import { BACKREST_CHANGES, BackrestSite } from '#test/support/restore/changes/pgbackrest.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';
import { drawSample } from '#test/support/seeded-sample.ts';

// The gate draws from these changes. The long tests play all.
const FOR_DUMPS = [
  'the database was set up again empty',
  'the database was given another owner',
  'the database was read-only during the backup, and is lost',
  'the node was given another user',
  'the user was made read-only',
  'the node was renamed',
];
const FOR_BACKREST = ['the server was set up again empty, and has taken over the stanza', 'the tables were dropped'];

const forDumps = await drawSample(FOR_DUMPS, 1);
const forBackrest = await drawSample(FOR_BACKREST, 1);

describeWithPostgres('a sample of changes', () => {
  testChanges(shareDumpServer(), DUMP_CHANGES, { names: forDumps });

  describeWithPrograms(['pgbackrest'], 'for pgBackRest', () =>
    testChanges(() => BackrestSite.create(), BACKREST_CHANGES, { names: forBackrest }),
  );
});
