import { describeWithPostgres } from '#test/support/postgres.ts';
import { DUMP_CHANGES, shareDumpServer } from '#test/support/restore/changes/dumps.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';

describeWithPostgres('for a dump', () => testChanges(shareDumpServer(), DUMP_CHANGES));
