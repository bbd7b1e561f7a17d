import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { startThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';
import { DATABASES } from './driver.ts';
import { openRealDriver } from './real-driver.ts';
import { startFakeSystemd } from './systemd.ts';

const program = process.env['LEDGERHOLD_CANTON'];

/** About a dozen JVMs start. */
const TIME_LIMIT_MS = 90 * 60_000;

const CONFIG = {
  network: 'acme',
  vault: { folder: './vault' },
  encryption: 'none',
  signing: { keyFile: './signing-key.pem' },
  nodes: [
    {
      name: 'bank',
      protocol: 'canton',
      deployment: { systemd: { units: ['canton'], user: true } },
      components: { participant: { postgres: { url: { env: 'BANK' } } } },
    },
  ],
};

async function loseBankAgainAndAgain(): Promise<void> {
  await using folder = await createTempFolder();
  const cwd = folder.path;
  const server = await startThrowawayPostgres();
  await using _server = { [Symbol.asyncDispose]: () => server.stop() };
  const admin = await connectPostgres(server.url('postgres'));
  await using _admin = { [Symbol.asyncDispose]: () => admin.end() };
  for (const name of DATABASES) await admin.query(`CREATE DATABASE ${name}`);
  const canton = await openRealDriver(program ?? '', server, cwd);
  await using _nodes = { [Symbol.asyncDispose]: () => canton.stop() };
  await using systemd = await startFakeSystemd(join(cwd, 'bin'), { canton: canton.supervisor });
  await writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify(CONFIG));
  await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
  const path = `${join(cwd, 'bin')}:${process.env['PATH']}`;
  const env = { ...process.env, PATH: path, BANK: server.url('bank'), XDG_STATE_HOME: join(cwd, 'state') };
  const run = (...args: string[]) => runCli([...args, '--json'], { cwd, env });
  /** The operator knows of nothing that was added since the backup. */
  const loseAndRecover = async (...more: string[]) => {
    await systemd.run('stop canton');
    await admin.query('DROP DATABASE bank WITH (FORCE)');
    return (await run('restore', 'run', '--fenced', '--stay', '10s', '--done', 'additions-bank', ...more)).json();
  };

  await systemd.run('start canton');
  await canton.found();
  await canton.ping();
  expect(await run('backup')).toMatchObject({ exit: 0 });
  for (let round = 0; round < 5; round += 1) {
    await canton.ping();
    const before = systemd.changes.length;
    expect(await loseAndRecover()).toMatchObject({ code: 'RECOVERED' });
    expect(systemd.changes.slice(before)).toEqual(['stop canton', 'start canton']);
  }
  await canton.ping();
  expect(canton.supervisor.crashes).toBe(0);

  await canton.uploadDar({ vets: true });
  await canton.useDar();
  // Without the DAR it crashes, or receives events and processes none.
  expect(JSON.stringify(await loseAndRecover('--timeout', '5 minutes'))).toMatch(/"(WAITING|CONDITION_FAILED)"/);
  expect((await run('backup')).json()).toMatchObject({ code: 'RESTORE_UNFINISHED' });
}

(program === undefined ? test.skip : test)(
  'a supervised participant comes back five times with one start each, but not without a DAR (needs LEDGERHOLD_CANTON)',
  loseBankAgainAndAgain,
  TIME_LIMIT_MS,
);
