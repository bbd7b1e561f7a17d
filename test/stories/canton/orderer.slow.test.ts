import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { describeWithPostgres } from '../../support/postgres.ts';
import { pollUntilDefined } from '../../support/processes.ts';
import { type BftSite, createBftSite } from '../../support/sets/bft-site.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const readHeight = async (site: BftSite): Promise<number> =>
  Number((await site.sql('sequencer', 'SELECT max(height) FROM seq_block_height')).rows[0].max);

/** Keeps the participant's `pg_dump` waiting until more than an epoch is ordered. */
async function delayParticipantDump(site: BftSite): Promise<{ readonly ended: Promise<void> }> {
  const client = await connectPostgres(site.url('participant'));
  await client.query('BEGIN; LOCK TABLE contracts');

  const release = async () => {
    const findWaiter = async () => (await client.query('SELECT 1 FROM pg_locks WHERE NOT granted')).rows[0];
    await pollUntilDefined(findWaiter, 'the participant’s dump', 50);
    const height = await readHeight(site);
    await pollUntilDefined(async () => (await readHeight(site)) > height + 30 || undefined, 'three epochs', 200);
    await client.end();
  };
  return { ended: release() };
}

const readOrdererWarnings = ({ warnings }: Record<string, unknown>): string[] =>
  (warnings as string[]).filter((text) => /orderer|sequencer/.test(text));

describeWithPostgres('a synchronizer whose orderer has its own database', () => {
  test('a slow dump of a member leaves no gap, and no snapshot stays open', async () => {
    await using site = await createBftSite();
    await using node = await site.start();
    await node.order(5);
    const delay = await delayParticipantDump(site);

    const [backup] = await node.whileOrdering(Promise.all([site.run(['backup', '--json']), delay.ended]));
    expect(backup.json()).toMatchObject({ code: 'SEALED', verdict: 'proven' });
    expect(readOrdererWarnings(backup.json())).toEqual([]);

    const { orderer, sequencer } = await site.readBackedUp();
    expect(orderer).toBeGreaterThanOrEqual(sequencer);
    expect(await site.run(['verify', '--deep'])).toMatchObject({ exit: 0 });
    expect(
      (await site.sql('postgres', "SELECT FROM pg_stat_activity WHERE application_name = 'ledgerhold'")).rowCount,
    ).toBe(0);
  });

  test('a successor’s backup waits for the next block at the end of an epoch, and `quiesce` does not stop it', async () => {
    await using site = await createBftSite({
      serial: 1,
      settings: { quiesce: { stop: 'touch stopped', start: 'true' } },
    });
    const node = await site.start();
    await node.order(20);

    const waiting = site.run(['backup', '--json']);
    const repeated =
      "SELECT 1 FROM pg_stat_activity WHERE datname = 'cantonbft' AND xact_start > backend_start + '1 s'";
    await pollUntilDefined(async () => (await site.sql('postgres', repeated)).rows[0], 'a later snapshot', 200);
    await node.order(1);

    expect(readOrdererWarnings((await waiting).json())).toEqual([
      expect.stringMatching(/was not stopped.*Allocate a party/),
    ]);
    expect(await site.readBackedUp()).toEqual({ orderer: 20, sequencer: 20 });
    expect(existsSync(join(site.cwd, 'stopped'))).toBe(false);

    await node[Symbol.asyncDispose]();
    await site.sql('sequencer', 'INSERT INTO common_sequenced_events VALUES (1, 5)');
    expect(readOrdererWarnings((await site.run(['backup', '--json'])).json())).toEqual([]);
    expect(existsSync(join(site.cwd, 'stopped'))).toBe(true);
  });
});
