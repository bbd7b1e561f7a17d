import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { type CliFixture, startCliFixture } from '../support/cli/fixture.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { describeWithEveryPostgres, getPostgresBin, usualMajor } from '../support/postgres-versions.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const missing = ['age', 'zstd', 'openssl', 'sha256sum'].filter((tool) => spawnSync('which', [tool]).status !== 0);
const describeWithTools: typeof describeWithPostgres =
  missing.length === 0
    ? describeWithPostgres
    : (name) => describe.skip(`${name} (${missing.join(', ')} not installed)`, () => test.todo('needs them'));

describeWithTools('using only standard tools and the format specification', () => {
  let fixture: CliFixture;
  beforeAll(async () => {
    fixture = await startCliFixture();
  });
  afterAll(() => fixture.stop());

  test('a backup can be verified and restored with standard tools alone', async () => {
    for (const slot of ['2026-11-01T00:00:00Z', '2026-11-01T04:00:00Z']) {
      expect(await fixture.run(['backup', '--slot', slot])).toMatchObject({ status: 0 });
    }
    const { server } = fixture.network;
    const admin = await connectPostgres(server.url('postgres'));
    // The script names each database by its component; the load goes on in the ones without this prefix.
    await fixture.network.load.stop();
    await admin.query(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'participant'`);
    await admin.query('ALTER DATABASE participant RENAME TO participant_live');
    await admin.end();
    expect(await restoredByHand(fixture, server.tools)).toBe(fixture.network.who.id.replace('PAR::', ''));
  });

  // A server of 17 or newer takes what newer tools send.
  const describeIfOlder = usualMajor !== undefined && usualMajor < 17 ? describeWithEveryPostgres : describe.skip;
  describeIfOlder('a backup made with newer PostgreSQL tools than the server', () => {
    test('a dump made with a newer pg_dump can be restored into the original, older PostgreSQL version', async () => {
      const tools = getPostgresBin(17);
      const yaml = fixture.yaml
        .replaceAll('_DB_URL } }', `_DB_URL }, tools: ${tools} }`)
        .replace('PARTICIPANT_DB_URL', 'RENAMED_DB_URL');
      const args = ['--config', await fixture.config('newer.yaml', yaml), '--slot', '2026-11-01T08:00:00Z'];
      const env = { RENAMED_DB_URL: fixture.network.server.url('participant_live') };
      expect(await fixture.run(['backup', ...args], env)).toMatchObject({ status: 0 });
      expect(await restoredByHand(fixture, tools)).toBe(fixture.network.who.id.replace('PAR::', ''));
    });
  });
});

/** Follows the page into new databases, with the programs of a folder; resolves to whose participant was restored. */
async function restoredByHand({ network: { server }, folder }: CliFixture, tools: string): Promise<string> {
  const admin = await connectPostgres(server.url('postgres'));
  for (const database of ['participant', 'validator-app']) {
    await admin.query(`DROP DATABASE IF EXISTS "${database}"`);
    await admin.query(`CREATE DATABASE "${database}"`);
  }
  await admin.end();
  const script = join(import.meta.dirname, 'standard-tools.sh');
  const paths = ['vault', 'public-key.pem', 'identity.txt'].map((name) => join(folder, name));
  const address = server.url('x').replace(/\/x(?=\?|$)/, '');
  const { stdout } = await promisify(execFile)(script, [...paths, 'validator-1', address], {
    env: { ...process.env, PATH: `${tools}:${process.env['PATH']}` },
  });
  const parts = ['identities', 'participant', 'validator-app'];
  expect(stdout.match(/^restored .*/gm)).toEqual(parts.map((part) => `restored ${part}`));
  const restored = await connectPostgres(server.url('participant'));
  const { rows } = await restored.query('SELECT participant_id FROM participant.lapi_parameters');
  await restored.end();
  return rows[0]?.participant_id;
}
