import { describeWithPrograms } from '#test/support/deploy/describe.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { BACKREST_CHANGES, BackrestSite } from '#test/support/restore/changes/pgbackrest.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';

describeWithPrograms(['pgbackrest'], 'for pgBackRest', () =>
  describeWithPostgres('with PostgreSQL', () => testChanges(() => BackrestSite.create(), BACKREST_CHANGES)),
);
