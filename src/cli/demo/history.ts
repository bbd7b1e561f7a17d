import { runDeliver } from '../commands/members/deliver.ts';
import { runBackupCommand } from '../commands/sets/backup.ts';
import { registerFirstMembers } from './members.ts';
import { CHAIN_NODE, VALIDATOR_NODE } from './network/config.ts';
import type { RunDemoStep } from './results.ts';
import { type DemoSetup, HISTORY_DAYS } from './setup.ts';
import { assertExitCode, silenceProgress } from './steps.ts';

const BLOCKS_PER_DAY = 12;
/** A dump of PGlite takes seconds. */
const DAYS_BETWEEN_BACKUPS = { postgres: 1, pglite: HISTORY_DAYS };

/** Fills the vault with the past week: it runs the real commands once a day, on a clock that is set back. */
export async function runPastDays(setup: DemoSetup): Promise<{ days: number; backups: number }> {
  const { network, chain, dumper } = setup;
  const cli = silenceProgress(setup.cli);
  const overrides = dumper === undefined ? {} : { dumper };
  const totals = { days: HISTORY_DAYS, backups: 0 };
  const backUp = async (node: string) => {
    await runQuietStep(`history: backup of ${node}`, 0, () =>
      runBackupCommand(cli, { node, reason: 'schedule' }, overrides),
    );
    totals.backups += 1;
  };
  const runValidatorDay = async (day: number) => {
    if ((day - 1) % DAYS_BETWEEN_BACKUPS[network.engine.kind] !== 0) return;
    await network.load.waitForOffset(network.load.ingested + 2n);
    await backUp(VALIDATOR_NODE);
  };
  const runChainDay = async (day: number) => {
    if (chain === undefined) return;
    await chain.grow(day * BLOCKS_PER_DAY);
    await backUp(CHAIN_NODE);
    if (day === 1) await registerFirstMembers(cli, runQuietStep);
    await runQuietStep('history: deliver', 0, () => runDeliver(cli, {}));
  };
  for (let day = 1; day <= HISTORY_DAYS; day += 1) {
    setup.setDaysAgo(HISTORY_DAYS + 1 - day);
    // Both must have ended before a failure stops the servers.
    const outcomes = await Promise.allSettled([runValidatorDay(day), runChainDay(day)]);
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }
  setup.setDaysAgo(0);
  await network.load.waitForOffset(network.load.ingested + 2n);
  return totals;
}

const runQuietStep: RunDemoStep = async (title, exit, command) => assertExitCode(title, exit, await command());
