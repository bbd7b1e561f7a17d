import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from '@jest/globals';
import type { Component } from '#test/support/emulators/toy-canton.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import type { SeededRandom } from '#test/support/seeded-random.ts';
import { backUpAtRandomMoment } from '../../campaign/moments.ts';
import { deleteInstance, queryInstance, waitUntilLogged } from '../../campaign/rds/instances.ts';
import type { Backup } from '../../campaign/rounds.ts';
import { NODE } from './deployment.ts';
import { addDar, addDarAgain, countDarContracts } from './late-dar.ts';
import { onboardAgain } from './onboard-again.ts';
import type { RdsSite } from './rds-site.ts';
import { restoreDatabases, selectSet } from './restore.ts';
import { dropTables, expectToSurvive } from './rounds.ts';
import { backUpUnderPayments } from './site.ts';

export const BOTH: readonly Component[] = ['participant', 'app'];

/** Splice's example has 48 hours. It must outlast a restart of the app, or the wallets lose their place in the ledger. */
const PRUNING_SECONDS = 300;

const restoreBackup = (site: RdsSite, backup: Backup) => restoreDatabases(site, selectSet(backup));

export async function loseTables(site: RdsSite, random: SeededRandom, components: readonly Component[]): Promise<void> {
  const backup = await backUpUnderPayments(site, random);
  await expectToSurvive(site, backup, {
    name: `tables of ${components.join(' and ')}`,
    destroy: () => dropTables(site, ...components),
    recover: () => restoreBackup(site, backup),
  });
}

/** The participant replays a contract of a package that its backup lacks. */
export async function loseLateDar(site: RdsSite, random: SeededRandom): Promise<void> {
  const backup = await backUpUnderPayments(site, random);
  await addDar(site);

  await expectToSurvive(site, backup, {
    name: 'with a DAR from after the backup',
    destroy: () => dropTables(site, ...BOTH),
    recover: () => restoreDatabases(site, selectSet(backup), (report) => addDarAgain(site, report)),
  });
  expect(await countDarContracts(site)).toBe(1);
}

export async function loseInstances(site: RdsSite, random: SeededRandom): Promise<void> {
  const backup = await backUpUnderPayments(site, random);
  await expectToSurvive(site, backup, {
    name: 'both instances',
    destroy: async () => void (await Promise.all(BOTH.map((component) => deleteInstance(site.example, component)))),
    recover: () => restoreBackup(site, backup),
  });
}

/** The default plan uses the logs, so it also brings back what the backup lacks. */
export async function loseNothingWithLogs(site: RdsSite, random: SeededRandom): Promise<void> {
  const { wallets } = await expectToSurvive(site, await backUpUnderPayments(site, random), {
    name: 'from the logs, by the default plan',
    async destroy() {
      const stoppedAt = new Date();
      for (const component of BOTH) await waitUntilLogged(site.example, component, stoppedAt);
    },
    recover: () => restoreDatabases(site, {}),
  });
  expect(wallets ?? []).toEqual([]);
}

export async function goBackInTime(site: RdsSite, random: SeededRandom): Promise<void> {
  const backup = await backUpUnderPayments(site, random);
  const at = await backUpAtRandomMoment(
    async () => new Date(),
    () => site.client.payAtRandom(random),
    random,
  );

  await expectToSurvive(site, backup, {
    name: 'point in time',
    destroy: () => dropTables(site, ...BOTH),
    async recover() {
      for (const component of BOTH) await waitUntilLogged(site.example, component, at);
      return restoreDatabases(site, { at: at.toISOString() });
    },
  });
}

/** The participant keeps its database, and the app reads again what it has lost. */
export async function takeAppBackInTime(site: RdsSite, random: SeededRandom): Promise<void> {
  const backup = await backUpUnderPayments(site, random);
  const at = new Date();

  await expectToSurvive(site, backup, {
    name: 'the app alone to a point in time',
    destroy: () => dropTables(site, 'app'),
    async recover() {
      await waitUntilLogged(site.example, 'app', at);
      return restoreDatabases(site, { lost: [`${NODE}/validator-app`], at: at.toISOString() });
    },
  });
}

async function readPrunedOffset({ example }: RdsSite): Promise<bigint> {
  const sql = 'SELECT coalesce(participant_pruned_up_to_inclusive, 0) AS pruned FROM participant.lapi_parameters';
  const [row] = await queryInstance<{ pruned: string }>(example, 'participant', sql);
  return BigInt(row?.pruned ?? 0);
}

/**
 * The participant prunes for real, and the backup is restored when it is older than the window. A pruned participant
 * refuses a longer deduplication period, so no later round can repeat a request safely.
 */
export async function restoreAfterPruningWindow(site: RdsSite, random: SeededRandom): Promise<void> {
  await site.validator.restartApp({ pruningSeconds: PRUNING_SECONDS, deduplicationSeconds: PRUNING_SECONDS - 1 });
  const backup = await backUpUnderPayments(site, random);
  const windowPassed = sleep(PRUNING_SECONDS * 1000);

  const { steps, notices = [] } = await expectToSurvive(site, backup, {
    name: 'after the pruning window',
    outlastsDeduplication: true,
    destroy: () => dropTables(site, ...BOTH),
    recover: () => windowPassed.then(() => restoreBackup(site, backup)),
  });
  expect(steps).toContainEqual(expect.stringMatching(/^suspend-pruning-/));
  expect(notices.map(({ code }) => code)).toEqual(
    expect.arrayContaining(['PRUNING_WINDOW_PASSED', 'PRUNING_SUSPENDED']),
  );

  const prunedBefore = await readPrunedOffset(site);
  await site.validator.restartApp({ pruningSeconds: PRUNING_SECONDS });
  await pollUntilDefined(async () => (await readPrunedOffset(site)) > prunedBefore || undefined, 'the pruning', 1000);
  await site.client.pay('transfer');
}

/** No snapshot is used, so the validator gets a new participant. No earlier backup can be restored afterwards. */
export async function loseAllButIdentities(site: RdsSite, random: SeededRandom): Promise<void> {
  await expectToSurvive(site, await backUpUnderPayments(site, random), {
    name: 'all but the identities',
    destroy: () => dropTables(site, ...BOTH),
    recover: () => onboardAgain(site),
  });

  expect(await site.backUp('--reason', 'config-change')).toMatchObject({ verdict: 'proven' });
  await site.validator.restartApp({ identitiesFile: undefined });
  await site.client.pay('transfer');
}
