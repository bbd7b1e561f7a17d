import type { Command } from 'commander';
import { ConfigMissing } from '#config/missing.ts';
import type { DrillRequest } from '#features/restore/contracts/drill-request.ts';
import { DrillJson, toDrillJson } from '#features/restore/drill/json.ts';
import { type DrillReport, resolveDrillFolder, runDrill } from '#features/restore/drill/run-drill.ts';
import type { DrillResult } from '#features/restore/shared/drill-steps.ts';
import { assertSetBelongsToNode } from '#features/restore/survey/choose-set.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { rehearseOnNewMachine } from '#features/shared/requests/rehearsal.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadVaultContext } from '../../context.ts';
import { type ExitCode, KIND_EXIT_CODES, pickWorstExitCode } from '../../exit-codes.ts';
import {
  IDENTITY_OPTION,
  JOBS_OPTION,
  NO_RECORD_OPTION,
  PUBLIC_KEY_OPTION,
  VAULT_OPTION,
} from '../../options/options.ts';
import { formatDrillReport } from '../../render/restore/drill.ts';
import { createDrillProgress } from '../../render/restore/drill-progress.ts';
import { BINARY_OPTION, CLIENT_OPTION, GENESIS_OPTION } from './client-options.ts';

interface DrillFlags extends VaultAccess, Omit<DrillRequest, 'onStep' | 'onProgress'> {
  /** Options of `restore`, which `restore test` inherits. */
  readonly only?: string;
  readonly to?: string;
}

export function define(command: Command, act: HandlerFactory): void {
  command
    .option(
      '--start <command>',
      'then start the node’s software on the restored databases: it gets their addresses in DRILL_<COMPONENT>_URL and similar variables',
    )
    .option(
      '--healthy <url>',
      'with --start: a URL that answers with 2xx when the node is healthy; default: the command exits with 0',
    )
    .option('--stay <time>', 'with --healthy: how long the node must stay healthy; default: 60 seconds')
    .option('--set <set>', 'node/number, a number, a scheduled time, or latest (the default)')
    .option('--node <name>', 'the node to test, if there are several')
    .option('--dir <folder>', 'for the restored data; default: restoreTests.dir, or else the system’s temporary folder')
    .option(...JOBS_OPTION)
    .option(...IDENTITY_OPTION)
    .option(...NO_RECORD_OPTION)
    .option(...VAULT_OPTION)
    .option(...PUBLIC_KEY_OPTION)
    .addOption(CLIENT_OPTION)
    .option(...GENESIS_OPTION)
    .option(...BINARY_OPTION)
    .option('--from-block-0', 'for a chain: import every block without stored state, as a member has to')
    .action(act<DrillFlags>(runDrillCommand));
}

const EXIT_CODES: Readonly<Record<DrillResult['outcome'], ExitCode>> = { passed: 0, failed: 1, unknown: 3 };

export async function runDrillCommand(cli: CliContext, flags: DrillFlags): Promise<CommandResult> {
  // Wrong flags are reported before a missing config.
  if (flags.only !== undefined || flags.to !== undefined)
    throw new UsageError(
      'a restore test takes neither --only nor --to',
      'It tests a whole backup: name one with --set.',
    );
  assertSetBelongsToNode(flags.node, flags.set);
  const given = await loadVaultContext(cli, flags).catch(async (error: unknown) => {
    if (error instanceof ConfigMissing && flags.dir !== undefined)
      await resolveDrillFolder(createBaseContext(cli), flags.dir);
    throw error;
  });
  const ctx = await rehearseOnNewMachine(given);
  const tested = await runDrill(ctx, { ...flags, ...createDrillProgress(cli) });
  const reason =
    given.isRehearsal === true ? 'this is a rehearsal' : 'this machine has not recovered or backed up a node';
  const report: DrillReport =
    ctx.isRehearsal === true && tested.record === null ? { ...tested, unrecorded: { reason } } : tested;
  const { outcome } = report.result;
  const recordFailure = report.unrecorded?.kind;
  return {
    exit: pickWorstExitCode([EXIT_CODES[outcome], recordFailure === undefined ? 0 : KIND_EXIT_CODES[recordFailure]]),
    code: `DRILL_${outcome.toUpperCase()}`,
    data: toDrillJson(report),
    schema: DrillJson,
    text: formatDrillReport(report, cli.flags.verbose === true, cli.renderAdvice),
  };
}
