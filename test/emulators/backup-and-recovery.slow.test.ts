import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { type Ministack, startMinistack } from '../support/emulators/ministack.ts';
import { describeWithPostgres } from '../support/postgres.ts';

// The gate's one deployment. IAM is enforced, PostgreSQL is behind each instance, and the node is a toy.
// `cdk-app.long.test.ts` has the rest of this stack's life.
describeWithEmulator('ministack', 'the example app', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    let emulator: Ministack;
    let example: ExampleApp;

    beforeAll(async () => {
      emulator = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
      example = await ExampleApp.prepare(emulator);
      await example.deploy();
      await example.startNode();
    });
    afterAll(async () => {
      await example?.node.stop().catch(() => {});
      await emulator?.stop();
    });

    test('backs up a participant, and recovers it after the loss of its tables', async () => {
      await example.node.stop();
      const backedUp = await example.node.readOffset();
      expect(await example.runOnCall('backup')).toMatchObject({ ok: true });

      await example.node.start();
      await example.node.destroyParticipant();

      const { offset, result } = await example.recover('--set', 'latest');
      expect({ offset, code: result.code }).toEqual({ offset: backedUp, code: 'RECOVERED' });
      assertNothingDenied(emulator);

      const { assessment } = await example.runOnCall('status');
      expect(assessment.recovery).toMatchObject([{ restorable: 'yes', backup: 'canton-1/2' }]);
    }, 1_800_000);
  }),
);
