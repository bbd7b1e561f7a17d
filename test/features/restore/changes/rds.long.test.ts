import { describeWithEmulator } from '#test/support/emulators/emulator.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { RDS_CHANGES, shareExampleApp } from '#test/support/restore/changes/rds.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';

describeWithEmulator('ministack', 'for RDS', (python) =>
  describeWithPostgres('with IAM enforced', () => testChanges(shareExampleApp(python), RDS_CHANGES)),
);
