import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { EXIT_CODES } from '../../../../src/cli/exit-codes.ts';
import { quoteShellArg } from '../../../../src/core/text/shell-quote.ts';
import type { ThrowawayPostgres } from '../../../../src/io/postgres/servers/server.ts';
import { runProgram } from '../../../../src/io/process/program.ts';
import { runCli } from '../../../support/cli/cli.ts';
import { startTestPostgres } from '../../../support/postgres/test-server.ts';
import { backUpAtRandomMoment, createSeriesRandom } from '../../campaign/moments.ts';
import { formatLiveConfig, formatRestoreTestConfig, type NetworkPlan, NODE_ROLES, type Role } from './canton-config.ts';
import { type CantonConsole, startConsole } from './console.ts';
import { sendPingOrParty } from './load.ts';
import { foundNetwork } from './network.ts';
import { backUpAtEpochEnd, expectBackupToComeBack } from './rounds.ts';
import { createSite, type RunLedgerhold } from './site.ts';

/** The `bin/canton` of Canton 3.5. */
const CANTON = process.env['LEDGERHOLD_CANTON'];

/** The `dist/ledgerhold.js` of another release, which then takes the backups. This checkout restores them. */
const BACKUP_PROGRAM = process.env['LEDGERHOLD_BACKUP_PROGRAM'];

/** Up to ten recoveries, on a busy machine. */
const TIME_LIMIT_MS = 60 * 60_000;

const PLANS = {
  own: { name: 'own', ordererDatabase: 'own', firstPort: 10100 },
  shared: { name: 'shared', ordererDatabase: 'sequencer', firstPort: 10130 },
  alone: { name: 'alone', ordererDatabase: 'sequencer', firstPort: 10160 },
  upgraded: { name: 'upgraded', ordererDatabase: 'own', firstPort: 10190 },
  tested: { name: 'tested', ordererDatabase: 'own', firstPort: 10220 },
} as const satisfies Record<string, NetworkPlan>;

const runBackupProgram: RunLedgerhold = async (args, { cwd, env }) => {
  if (BACKUP_PROGRAM === undefined) return runCli(args, { cwd, env });

  const argv = [process.execPath, BACKUP_PROGRAM, ...args];
  const { status, stdout, stderr } = await runProgram({ argv, cwd, environment: env });
  const exit = EXIT_CODES.find(({ code }) => code === status)?.code;
  if (exit === undefined) throw new Error(`${BACKUP_PROGRAM} ended with ${status}:\n${stderr}`);
  return { exit, stdout: String(stdout), stderr };
};

(CANTON === undefined ? describe.skip : describe)(
  'backups of a busy Canton network come back, and carry a ping and a new party (needs LEDGERHOLD_CANTON)',
  () => {
    let server: ThrowawayPostgres;
    let canton: CantonConsole;
    let folder = '';

    /** Each test has a network of its own, so a hang fails only that test. `roles`: by default, all. */
    async function openSite(plan: NetworkPlan, roles?: readonly Role[]) {
      const network = await foundNetwork(canton, server, plan);
      await network.ping();

      const programs = { backup: runBackupProgram, restore: runCli };
      const site = await createSite(network, roles ?? network.roles, join(folder, plan.name), programs);
      const random = createSeriesRandom(plan.name);
      // A failure to stop a hung node would hide the test's own failure.
      const stop = () => network.stop(NODE_ROLES).catch(() => {});
      return { site, network, random, [Symbol.asyncDispose]: stop };
    }

    async function playRounds(count: number, plan: NetworkPlan, roles?: readonly Role[]): Promise<void> {
      await using opened = await openSite(plan, roles);
      const { site, network, random } = opened;

      for (let round = 0; round < count; round += 1) {
        const backup = await backUpAtRandomMoment(
          () => site.backUp(),
          () => sendPingOrParty(network, random),
          random,
        );
        await expectBackupToComeBack(site, backup);
      }
    }

    beforeAll(async () => {
      server = await startTestPostgres();
      folder = await mkdtemp(join(tmpdir(), 'ledgerhold-campaign-'));
      const configFile = join(folder, 'live.conf');
      await writeFile(configFile, formatLiveConfig(Object.values(PLANS), server));
      canton = startConsole(CANTON ?? '', configFile, folder);
    });
    afterAll(async () => {
      await canton.kill();
      await server.stop();
      await rm(folder, { recursive: true });
    });

    const series = (title: string, play: () => Promise<void>) => test(title, play, TIME_LIMIT_MS);

    series('ten with the orderer in its own database', () => playRounds(10, PLANS.own));

    series('five after an upgrade and before any new party, one of them at an epoch’s last block', async () => {
      await using opened = await openSite(PLANS.upgraded);
      const { site, network, random } = opened;
      await network.upgrade();
      await network.ping();

      // A recovery ends with a new party, so all backups come first.
      const backups = [];
      while (backups.length < 4) backups.push(await backUpAtRandomMoment(() => site.backUp(), network.ping, random));
      backups.push(await backUpAtEpochEnd(site));

      for (const backup of backups.toReversed())
        expect(await expectBackupToComeBack(site, backup)).toMatchObject({ hasOwnEvent: false });
    });

    series('five with the orderer in the sequencer’s database', () => playRounds(5, PLANS.shared));

    series('five of a participant alone', () => playRounds(5, PLANS.alone, ['participant']));

    series('one passes a restore test that starts the whole synchronizer', async () => {
      await using opened = await openSite(PLANS.tested);
      const { site, network, random } = opened;
      const backup = await backUpAtRandomMoment(
        () => site.backUp(),
        () => sendPingOrParty(network, random),
        random,
      );
      expect(backup.warnings).toEqual([]);

      // The tested nodes use the same ports.
      await network.stop(NODE_ROLES);
      const configFile = join(folder, 'test.conf');
      await writeFile(configFile, formatRestoreTestConfig(PLANS.tested));
      const start = [CANTON ?? '', 'daemon', '-c', configFile].map(quoteShellArg).join(' ');
      const options = ['--start', start, '--healthy', network.getHealthUrl('participant'), '--stay', '2 seconds'];
      process.stderr.write(await site.run(['restore', 'test', ...options]));
    });
  },
);
