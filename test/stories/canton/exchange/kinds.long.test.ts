import { expect, test } from '@jest/globals';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { usePgBackRest } from '../campaign/storage/pgbackrest.ts';
import { useStandbys } from '../campaign/storage/standbys.ts';
import { useVolumes } from '../campaign/storage/volumes.ts';
import { createSimulatedStage } from './simulated-stage.ts';
import { expectExchangeToBeKept } from './story.ts';

describeWithPostgres('an exchange beside a simulated participant', () => {
  test.each([
    ['pgBackRest’s log', usePgBackRest({ at: 'latest' }), true],
    ['a volume snapshot', useVolumes(), false],
    ['a standby', useStandbys({}), false],
  ])('is kept when the participant comes back from %s, and credits each deposit once', async (_, storage, archives) => {
    await using stage = await createSimulatedStage(storage, { archives });
    await expectExchangeToBeKept(stage.site, stage.exchange);
  });

  test('does not go back unasked with a server that the config does not show to be shared', async () => {
    await using stage = await createSimulatedStage(usePgBackRest({ at: 'latest' }), { archives: true, isShared: true });
    await stage.site.backUpUnderLoad();
    await expect(stage.site.runRecovery([])).rejects.toThrow('also has the database exchange');
  });
});
