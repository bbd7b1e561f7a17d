import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import { formatIsoSeconds } from '#core/names.ts';
import { createDatabaseHost } from '../../support/postgres/database-host.ts';
import { hasBackrest } from '../../support/postgres/pgbackrest.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { createHostedBftSite } from '../../support/sets/hosted-bft-site.ts';

async function createSite(stack: AsyncDisposableStack, layout: 'one server' | 'orderer apart') {
  const host = stack.use(await createDatabaseHost());
  const main = await host.addServer('main', { archives: true });
  const addServer = (name: string) => (layout === 'one server' ? main : host.addServer(name, { archives: true }));

  const servers = { participant: main, sequencer: await addServer('sequencer'), cantonbft: await addServer('orderer') };
  const site = await createHostedBftSite(host, servers, (database) => ({
    postgres: host.toPgBackRestSource(servers[database], database),
  }));
  await site.order(12);

  const archive = async () => {
    for (const { name } of new Set(Object.values(servers))) await host.shell(`pgbackrest --stanza=${name} check`);
  };
  const recover = (at: string) =>
    site.run('restore', 'run', '--at', at, '--fenced', '--json', '--done', 'outside-members', 'additions-net');
  return { ...site, main, archive, recover };
}

/** Resolves to a whole second that is after all commits so far, and before all later ones. */
async function passSecond(): Promise<string> {
  const time = (Math.floor(Date.now() / 1000) + 1) * 1000;
  await sleep(time - Date.now() + 20);
  return formatIsoSeconds(time);
}

const NEWEST_BLOCK = 'SELECT max(block_number) FROM ord_metadata_output_blocks';

function suite(): void {
  test('one server with a leading orderer is backed up, and comes back to a time before a dropped database', async () => {
    await using stack = new AsyncDisposableStack();
    const site = await createSite(stack, 'one server');
    await site.sql('cantonbft', 'INSERT INTO ord_metadata_output_blocks VALUES (1, 12), (1, 13)');
    expect((await site.run('backup', '--json')).json()).toMatchObject({ code: 'SEALED', verdict: 'proven' });
    expect(await site.run('verify', '--deep')).toMatchObject({ exit: 0 });

    await passSecond();
    await site.sql('participant', 'INSERT INTO contracts VALUES (7)');
    const beforeDrop = await passSecond();
    await site.main.sql('postgres', 'DROP DATABASE participant');
    const afterDrop = await passSecond();
    await site.archive();

    expect((await site.recover(afterDrop)).json()).toMatchObject({
      error: { name: 'DatabaseNotInLog', message: expect.stringContaining('net/participant') },
    });

    expect(await site.run('restore', 'run', '--abandon')).toMatchObject({ exit: 0 });
    expect((await site.recover(beforeDrop)).json()).toMatchObject({ step: { id: 'start-net' } });
    expect(await site.sql('participant', 'SELECT id FROM contracts')).toBe('7');
  });

  test('an orderer on its own server returns to its sequencer’s time, and its rows are checked before the start', async () => {
    await using stack = new AsyncDisposableStack();
    const site = await createSite(stack, 'orderer apart');
    expect((await site.run('backup', '--json')).json()).toMatchObject({ code: 'SEALED' });

    await passSecond();
    await site.order(3);
    const at = await passSecond();
    await site.order(3);
    await site.archive();

    const plan = await site.run('restore', 'plan', '--at', at, '--out', 'night');
    expect(plan.stdout + plan.stderr).toMatch(/whether net\/sequencer would start after a restore is not checked/);

    const run = await site.run('restore', 'run', 'night/network.json', '--fenced', '--json');
    expect(run.json()).toHaveProperty('step');
    expect(await site.sql('cantonbft', NEWEST_BLOCK)).toBe('14');

    const check = async () => (await site.run('restore', 'check', 'night/network.json', '--json')).json();
    expect(await check()).toMatchObject({ code: 'FITS', orderers: [] });

    await site.sql('cantonbft', 'INSERT INTO ord_epochs VALUES (2, 20, 10, 9000000)');
    expect(await check()).toMatchObject({ code: 'CANNOT_START', orderers: [{ sequencer: 'net/sequencer' }] });
  });
}

const TITLE = 'a synchronizer that pgBackRest archives';
if (hasBackrest || process.env['CI'] !== undefined) describeWithPostgres(TITLE, suite);
else describe.skip(`${TITLE} (pgbackrest is not installed)`, suite);
