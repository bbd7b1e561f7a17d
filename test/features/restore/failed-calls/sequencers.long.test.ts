import { expect, test } from '@jest/globals';
import { expectNeverStarted, expectRecoveredDespiteFailures } from '../../../support/restore/failed-calls/commands.ts';

const { describeWithPostgres } = await import('../../../support/postgres.ts');
const { createSequencerSite, SEQUENCERS } = await import('../../../support/sets/sequencer-site.ts');

const NOTHING_ADDED = ['outside-members', ...[...SEQUENCERS, 'bank'].map((name) => `additions-${name}`)];
const RESTORE = ['restore', 'run', '--fenced', '--json', '--stay', '1 second', '--done', ...NOTHING_ADDED];

describeWithPostgres('if an outside call fails, the recovery of several sequencers', () => {
  test('never starts one if they would fork', async () => {
    await using site = await createSequencerSite(SEQUENCERS);
    await site.advance(20);
    await site.advance(30, ['s4']);
    for (const table of ['ord_metadata_output_blocks', 'ord_pbft_messages_completed'])
      await site.sql('s4', `DELETE FROM ${table} WHERE block_number > 25`);
    await site.backUp(SEQUENCERS);
    await site.lose(SEQUENCERS);

    const run = (...args: string[]) => site.run([...RESTORE, '--lost', ...SEQUENCERS, ...args]);
    expect((await run()).stdout).toMatch(/the sequencers would fork/);

    await expectNeverStarted(run, async () => (await site.listStarts()).length > 0);
  });

  test('ends recovered after repeats', async () => {
    await using site = await createSequencerSite();
    await site.advance(20);
    await site.backUp(['s1', 's2']);
    await site.advance(100);
    await site.lose(['s1', 's2']);
    await using _ = await site.runNodes(['s3', 's4', 'bank']);

    await expectRecoveredDespiteFailures((...args) => site.run([...RESTORE, '--lost', 's1', 's2', ...args]));
    expect(await site.listStarts()).toEqual(expect.arrayContaining(['s1', 's2']));
  });
});
