import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { describeWithPostgres } from '../../support/postgres.ts';
import { type BftSite, createBftSite } from '../../support/sets/bft-site.ts';

/** With `quiesce`, the backup does not wait for a better moment. */
const STOPPED = { quiesce: { stop: 'true', start: 'true' } };

/** A backup whose orderer is at block 11 and whose sequencer is at 24, as 0.9.0 takes them. */
async function backUpWithGap(site: BftSite, { hasTopologyChange = false } = {}) {
  {
    await using node = await site.start();
    await node.order(25);
  }
  await site.sql(
    'cantonbft',
    `DELETE FROM ord_pbft_messages_completed WHERE block_number > 11; DELETE FROM ord_epochs WHERE epoch_number > 1;
     DELETE FROM ord_metadata_output_blocks WHERE block_number > 11`,
  );
  if (hasTopologyChange) await site.sql('cantonbft', 'INSERT INTO ord_metadata_output_epochs VALUES (1)');
  return site.run(['backup']);
}

const RUN = ['restore', 'run', '--fenced', '--stay', '1 second', '--timeout', '2 seconds', '--json'];
const DONE = ['--done', 'outside-members', 'additions-net'];

async function testStart(site: BftSite, mode = '') {
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as { port: number };
  await new Promise((resolve) => server.close(resolve));

  const start = `${process.execPath} ${join(import.meta.dirname, 'bft-node.ts')} ${port} ${mode}`;
  return site.run([
    'restore',
    'test',
    '--start',
    start,
    '--healthy',
    `http://127.0.0.1:${port}/`,
    '--stay',
    '1 second',
  ]);
}

describeWithPostgres('a backup whose orderer lacks blocks', () => {
  test('the recovery reports the silence, and ends only when the sequencer has passed its restored height', async () => {
    await using site = await createBftSite({ settings: STOPPED });
    expect((await backUpWithGap(site)).stderr).toMatch(/lacks 13 blocks.*about 1 min 10 s/);
    expect((await site.run([...RUN, ...DONE])).json()).toMatchObject({ step: { id: 'start-net' } });

    const node = await site.start();
    await node.order(5);
    const silent = await site.run([...RUN, ...DONE]);
    expect(silent.json()).toMatchObject({ step: { id: 'moving-net' } });
    expect(silent.stdout).toMatch(/lacks 13 blocks, so the synchronizer drops every request for about 1 min 5 s more/);

    await node.order(8);
    expect((await site.run([...RUN, ...DONE])).stdout).toContain('net/sequencer has no block after the restored 24');

    await node.order(1);
    const resumed = await site.run([...RUN, ...DONE]);
    await node[Symbol.asyncDispose]();
    expect(resumed.stdout).not.toContain('has no block');
    expect(resumed.json()).not.toMatchObject({ step: { id: 'moving-net' } });
  });

  test('a topology change during the silence is named as the cause of the hang', async () => {
    await using site = await createBftSite({ settings: STOPPED });
    await backUpWithGap(site);
    await site.run([...RUN, ...DONE]);

    await using node = await site.start();
    await node.order(7);
    await site.sql('cantonbft', 'INSERT INTO ord_metadata_output_epochs VALUES (1)');
    expect((await site.run([...RUN, ...DONE])).stdout).toMatch(/ConditionFailed.*an epoch with a topology change ends/);
  });

  test('a hang is named before the node starts, and fails a restore test', async () => {
    await using site = await createBftSite({ settings: STOPPED });
    expect((await backUpWithGap(site, { hasTopologyChange: true })).stderr).toContain('cannot start ordering');

    expect((await site.run([...RUN, ...DONE])).stdout).toMatch(
      /ConditionFailed.*cannot start ordering.*--done orders-net/,
    );
    expect((await site.run([...RUN, ...DONE, 'orders-net'])).json()).toMatchObject({ step: { id: 'start-net' } });

    const tested = await testStart(site, 'idle');
    expect(tested.exit).not.toBe(0);
    expect(tested.stdout + tested.stderr).toMatch(/failed .* sequencer cannot start ordering/);
  });

  test('a restore test waits for a new block, and reports the silence', async () => {
    await using site = await createBftSite({ settings: STOPPED });
    await backUpWithGap(site);

    const { exit, stdout, stderr } = await testStart(site);
    expect(stdout + stderr).toMatch(
      /sequencer has advanced from block 24 to \d+: .* lacks 13 blocks.* about 1 min 10 s/,
    );
    expect(exit).toBe(0);
  });
});
