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
  const offsets: bigint[] = [];
  const runValidatorDay = async (day: number) => {
    if ((day - 1) % DAYS_BETWEEN_BACKUPS[network.engine.kind] !== 0) return;
    await network.load.waitForOffset(network.load.ingested + 2n);
    offsets.push(network.load.ingested);
    await backUp(VALIDATOR_NODE);
    await pruneParticipant(network, offsets.at(-2) ?? offsets[0] ?? 0n);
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

/** Deletes the updates up to an offset, and records that as Canton does. */
const pruneParticipant = ({ engine, load }: DemoSetup['network'], offset: bigint) =>
  load.runWhilePaused(() =>
    engine.databases.participant.query(
      `WITH pruned AS (DELETE FROM lapi_update_meta WHERE event_offset <= $1)
       UPDATE lapi_parameters SET participant_pruned_up_to_inclusive = $1`,
      [String(offset)],
    ),
  );

const runQuietStep: RunDemoStep = async (title, exit, command) => assertExitCode(title, exit, await command());
