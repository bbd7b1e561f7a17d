import { expect, test } from '@jest/globals';
import { describeWithPostgres } from '../../support/postgres.ts';
import { recover } from '../../support/restore/recover.ts';
import { createSequencerSite, SEQUENCERS } from '../../support/sets/sequencer-site.ts';

const NOTHING_ADDED = ['outside-members', ...[...SEQUENCERS, 'bank'].map((name) => `additions-${name}`)];
const ANSWERS = ['--stay', '1 second', '--done', ...NOTHING_ADDED];

describeWithPostgres('a synchronizer with four sequencers', () => {
  test('two lost ones get the survivors’ batches, the survivors restart, and the participant keeps running', async () => {
    await using site = await createSequencerSite();
    await site.advance(20);
    await site.backUp(['s1', 's2']);
    await site.advance(400, ['s3', 'bank']);
    await site.advance(398, ['s4']);
    await site.sql('s3', "INSERT INTO ord_availability_batch VALUES ('late', '\\x00ff', 9)");
    await site.lose(['s1', 's2']);

    const isStuck = async () => !(await site.listStarts()).includes('s4');
    await using _ = await site.runNodes(['s3', 's4', 'bank'], { isStuck });
    const result = await recover(site.run, ['--lost', 's1', 's2', ...ANSWERS]);

    expect(result).toMatchObject({
      outcome: 'observed',
      after: expect.arrayContaining([expect.stringMatching(/three minutes/)]),
    });
    expect((await site.listStarts()).slice(2)).toEqual(['s3', 's4']);
    expect(result.nodes.toSorted()).toEqual(['s1', 's2']);

    const batches = "SELECT id, encode(batch, 'hex') AS hex FROM ord_availability_batch";
    expect(await site.sql('s1', batches)).toEqual([{ id: 'late', hex: '00ff' }]);
    expect(await site.sql('s4', batches)).toEqual([]);
  });

  test('all four come from backups within five epochs, and the oldest starts last', async () => {
    await using site = await createSequencerSite(SEQUENCERS);
    for (const [height, name] of [
      [30, 's2'],
      [60, 's1'],
      [90, 's3'],
      [130, 's4'],
      [500, 's4'],
    ] as const) {
      await site.advance(height);
      await site.backUp([name]);
    }
    expect((await site.run(['status'])).stdout).toMatch(
      /10 epochs ahead.*would take\s+s1\/1,\s+s2\/1,\s+s3\/1,\s+s4\/1/s,
    );
    expect((await site.run(['status', '--json'])).json()).toMatchObject({
      assessment: { recovery: expect.arrayContaining([expect.objectContaining({ node: 's4', backup: 's4/1' })]) },
    });
    await site.lose(SEQUENCERS);

    await using _ = await site.runNodes();
    const result = await recover(site.run, ['--lost', ...SEQUENCERS, ...ANSWERS]);

    expect(result.steps.map(({ id }) => id)).toContain('restore-s4-1');
    expect(await site.listStarts()).toEqual(['s4', 's3', 's1', 's2']);
  });
});
