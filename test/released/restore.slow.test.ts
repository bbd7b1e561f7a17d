import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startThrowawayPostgres } from '../../src/io/postgres/servers/server.ts';
import { runCli } from '../support/cli/cli.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { getTimeAfterReleases, unpackRelease } from '../support/released.ts';
import { CANTON_ROLES } from '../support/sets/canton-facts.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

describeWithPostgres('what the fourth release stored', () => {
  test('its config, plan and dumps restore a Canton node on a new machine', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-released-'));
    const server = await startThrowawayPostgres();
    try {
      unpackRelease('fourth', folder);
      const cwd = join(folder, 'canton');
      // A plan names its servers, and this one has another port.
      const plan = readFileSync(join(cwd, 'restore.json'), 'utf8');
      writeFileSync(join(cwd, 'restore.json'), plan.replaceAll(/(?<=127\.0\.0\.1:)\d+/g, String(server.port)));
      const urls = Object.fromEntries(CANTON_ROLES.map((role) => [role.toUpperCase(), server.url(role)]));
      const options = { cwd, env: { ...process.env, ...urls }, now: getTimeAfterReleases };
      const run = async (...args: string[]) => (await runCli([...args, '--vault', 'vault', '--json'], options)).json();

      expect(await run('init', '--public-key', 'public-key.pem')).toMatchObject({ code: 'WRITTEN' });
      expect(await run('restore', 'apply', 'restore.json', '--fenced')).toMatchObject({ code: 'RESTORED' });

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
