import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { EXIT_CODES } from '#cli/exit-codes.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { runProgram } from '#io/process/program.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { backUpAtRandomMoment, runDuring } from '../../campaign/moments.ts';
import { formatRestoreTestConfig, type NetworkPlan, type Role } from './canton-config.ts';
import { CANTON } from './founding.ts';
import { advanceToEpochEnd, returnToEpochEnd } from './load.ts';
import { pruneUpToOwnEvent } from './pruning.ts';
import { backUpBetweenMarkers, expectBackupToComeBack, expectNoGap } from './rounds.ts';
import type { RunLedgerhold } from './site.ts';
import { createStage, type Stage } from './stage.ts';
import { createDumps } from './storage/dumps.ts';

/** The `dist/ledgerhold.js` of another release, which then takes the backups. This checkout restores them. */
const BACKUP_PROGRAM = process.env['LEDGERHOLD_BACKUP_PROGRAM'];

/** Shortens the series of random rounds. */
const MAX_ROUNDS = Number(process.env['LEDGERHOLD_CANTON_ROUNDS'] ?? Infinity);

/** Up to ten recoveries, on a busy machine. */
const TIME_LIMIT_MS = 60 * 60_000;

const PLANS = {
  own: { name: 'own', ordererDatabase: 'own' },
  shared: { name: 'shared', ordererDatabase: 'sequencer' },
  alone: { name: 'alone', ordererDatabase: 'sequencer' },
  upgraded: { name: 'upgraded', ordererDatabase: 'own' },
  pruned: { name: 'pruned', ordererDatabase: 'own' },
  tested: { name: 'tested', ordererDatabase: 'own' },
} as const satisfies Record<string, NetworkPlan>;

const runBackupProgram: RunLedgerhold = async (args, { cwd, env }) => {
  if (BACKUP_PROGRAM === undefined) return runCli(args, { cwd, env });

  const argv = [process.execPath, BACKUP_PROGRAM, ...args];
  const { status, stdout, stderr } = await runProgram({ argv, cwd, environment: env });
  const exit = EXIT_CODES.find(({ code }) => code === status)?.code;
  if (exit === undefined) throw new Error(`${BACKUP_PROGRAM} ended with ${status}:\n${stderr}`);
  return { exit, stdout: String(stdout), stderr };
};

const openSite = (stage: Stage, roles?: readonly Role[]) =>
  stage.openSite(createDumps, { roles, backupProgram: runBackupProgram });

/** Each series has a network of its own, so a hang fails only that test. `roles`: by default, all. */
async function playRounds(count: number, plan: NetworkPlan, roles?: readonly Role[]): Promise<void> {
  await using stage = await createStage(plan);
  const site = await openSite(stage, roles);

  for (let round = 0; round < Math.min(count, MAX_ROUNDS); round += 1) {
    const heights = await stage.playRound(site);
    // A sequencer that survives runs while its rows are read.
    if (site.roles.includes('sequencer')) expectNoGap(heights);
  }
}

(CANTON === undefined ? describe.skip : describe)(
  'dumps of a busy Canton network come back, and carry a ping and a new party (needs LEDGERHOLD_CANTON)',
  () => {
    const series = (title: string, play: () => Promise<void>) => test(title, play, TIME_LIMIT_MS);

    series('ten with the orderer in its own database', () => playRounds(10, PLANS.own));

    series('five after an upgrade and before any new party, one of them at an epoch’s last block', async () => {
      await using stage = await createStage(PLANS.upgraded);
      const { network, random } = stage;
      const site = await openSite(stage);
      const ping = () => network.ping();
      await network.upgrade();
      await ping();

      const atRandomMoment = () => backUpAtRandomMoment(() => site.backUp(), ping, random);
      const atEpochEnd = async () => {
        await advanceToEpochEnd(network);
        return runDuring(
          () => returnToEpochEnd(network),
          () => site.backUp(),
        );
      };

      // A recovery ends with a new party, so all backups come first.
      const backups = [];
      while (backups.length < 4) backups.push(await backUpBetweenMarkers(site, atRandomMoment, ping));
      backups.push(await backUpBetweenMarkers(site, atEpochEnd, ping));

      for (const backup of backups.toReversed()) {
        const heights = await expectBackupToComeBack(site, backup, ping);
        expectNoGap(heights);
        expect(heights).toMatchObject({ hasOwnEvent: false });
      }
    });

    series('five with the orderer in the sequencer’s database', () => playRounds(5, PLANS.shared));

    series('five of a participant alone', () => playRounds(5, PLANS.alone, ['participant']));

    series('one of a sequencer that was pruned up to its own last event, after the advised new party', async () => {
      await using stage = await createStage(PLANS.pruned);
      const { network } = stage;
      const site = await openSite(stage);
      const ping = () => network.ping();
      await pruneUpToOwnEvent(network);

      const { warnings } = await site.backUp();
      expect(warnings).toEqual([expect.stringMatching(/pruned up to its own last event.*allocate a party/s)]);

      await network.addParty();
      const backup = await backUpBetweenMarkers(site, () => site.backUp(), ping);
      expectNoGap(await expectBackupToComeBack(site, backup, ping));
    });

    series('one passes a restore test that starts the whole synchronizer', async () => {
      await using stage = await createStage(PLANS.tested);
      const { network, load, random, folder } = stage;
      const site = await openSite(stage);
      const backup = await backUpAtRandomMoment(() => site.backUp(), load, random);
      expect(backup.warnings).toEqual([]);

      // The tested nodes use the same ports.
      await network.kill();
      const configFile = join(folder, 'test.conf');
      await writeFile(configFile, formatRestoreTestConfig(PLANS.tested));
      const start = [CANTON ?? '', 'daemon', '-c', configFile].map(quoteShellArg).join(' ');
      const options = ['--start', start, '--healthy', network.getHealthUrl('participant'), '--stay', '2 seconds'];
      process.stderr.write(await site.run(['restore', 'test', ...options]));
    });
  },
);
