import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { installToyClient } from '../support/chain/toy-client.ts';
import { runCli } from '../support/cli/cli.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { getTimeAfterReleases, RELEASED, RELEASES, unpackRelease } from '../support/released.ts';
import { CANTON_ROLES } from '../support/sets/canton-facts.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

describeWithPostgres('what the fourth release stored', () => {
  test('its config and dumps restore a Canton node on a new machine', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
    const server = await startThrowawayPostgres();
    try {
      unpackRelease('fourth', folder);
      const cwd = join(folder, 'canton');
      const urls = Object.fromEntries(CANTON_ROLES.map((role) => [role.toUpperCase(), server.url(role)]));
      const options = { cwd, env: { ...process.env, ...urls }, now: getTimeAfterReleases };
      const run = async (...args: string[]) => (await runCli([...args, '--vault', 'vault', '--json'], options)).json();

      expect(await run('init', '--public-key', 'public-key.pem')).toMatchObject({ code: 'WRITTEN' });
      expect(await run('restore', 'apply', 'restore.json', '--fenced')).toMatchObject({ code: 'PLAN_UNREADABLE' });
      expect(await run('restore', 'plan', '--out', 'new.json')).toMatchObject({ code: 'PLANNED' });
      expect(await run('restore', 'apply', 'new.json', '--fenced')).toMatchObject({ code: 'RESTORED' });

      const client = await connectPostgres(server.url('participant'));
      const { rowCount } = await client.query('TABLE ledger');
      await client.end();
      expect(rowCount).toBe(5);
    } finally {
      await server.stop();
      rmSync(folder, { recursive: true });
    }
  });
});

describe('a restore test passes on what a release stored', () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  async function runTest(cwd: string, ...args: string[]): Promise<unknown> {
    // The toy client then shows the last block that it has.
    const env = { PATH: process.env['PATH'], TOY_HEAD: '{"number":"0xffff"}' };
    const access = ['--vault', 'vault', '--public-key', 'public-key.pem', '--no-record', '--json'];
    return (await runCli(['restore', 'test', ...access, ...args], { cwd, env, now: getTimeAfterReleases })).json();
  }

  test.each(RELEASES)('the chain of the %s', async (release) => {
    unpackRelease(release, folder);
    writeFileSync(join(folder, 'genesis.json'), '{"config":{}}');
    const client = ['--binary', (await installToyClient(folder)).binary, '--genesis', 'genesis.json'];
    expect(await runTest(folder, '--node', 'consortium', ...client)).toMatchObject({ outcome: 'passed' });
  });

  describeWithPostgres('dumps', () => {
    test('of a release that stored no config', async () => {
      expect(await runTest(join(RELEASED, 'postgres-15-by-tools-17'))).toMatchObject({ outcome: 'passed' });
    });

    test.each([
      ['fourth', 'canton'],
      ['fifth', 'unfinished'],
      ['sixth', 'unfinished'],
      ['seventh', 'unfinished'],
      ['eighth', 'unfinished'],
      ['ninth', 'unfinished'],
      ['tenth', 'unfinished'],
      ['eleventh', 'unfinished'],
      ['twelfth', 'paired'],
      ['thirteenth', 'planned'],
      ['fourteenth', 'planned'],
      ['fifteenth', 'planned'],
    ])('of the %s, with the steps of its stored config', async (release, site) => {
      unpackRelease(release, folder);
      expect(await runTest(join(folder, site))).toMatchObject({
        outcome: 'passed',
        coverage: { leftOut: expect.arrayContaining(['compare']) },
      });
    });
  });
});
