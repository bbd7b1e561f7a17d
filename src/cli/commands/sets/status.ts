import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import type { Assessment } from '#core/checks/findings.ts';
import { createAssessor } from '#features/checks/assess.ts';
import { RunbookJson, readRunbook } from '#features/shared/advice/runbook.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { StatusJson, toStatusJson, VaultStatusJson } from '#features/status/network/json.ts';
import { createNetworkStatusReader } from '#features/status/network/status.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext, loadVaultContext } from '../../context.ts';
import { formatAssessment } from '../../render/assessment.ts';
import { formatNetworkStatus } from '../../render/sets/status.ts';
import { formatOverview, type Overview } from '../../render/status/overview.ts';
import { getCheckExitCode } from '../status-codes.ts';
import type { StatusReader } from './status-of-stacks.ts';

interface Options extends VaultAccess {
  readonly watch?: boolean;
  readonly check?: boolean;
  readonly runbook?: string;
  /** Set if `--stack` was given more than once. */
  readonly stacks?: readonly string[];
}

/** How often `--watch` refreshes. Not more often, because each refresh of an S3 vault costs several requests. */
const WATCH_INTERVAL_MS = 5000;

export function define(command: Command, act: HandlerFactory): void {
  command
    .option('--check', 'exit with 1 if a person must act, or with 3 if that cannot be determined')
    .option('--watch', 'refresh every 5 seconds until Ctrl-C')
    .option('--runbook <alarm>', 'print what to do about this alarm, such as RPO_EXCEEDED; needs no config')
    .option('--vault <url>', 'check this vault without a config: a folder, or s3://BUCKET/PREFIX')
    .option('--public-key <file...>', 'the signer’s public key: PEM file or fingerprint (default: from the config)')
    .action(act<Options>(runStatus));
}

async function runStatus(cli: CliContext, options: Options): Promise<CommandResult> {
  if (options.runbook !== undefined) return printRunbook(cli, options.runbook);
  const { stacks } = options;
  const read = await (stacks === undefined ? openStatus(cli, options) : openSeveralStacks(cli, stacks, options));
  for (;;) {
    const result = await read();
    if (options.watch !== true || !(await cli.redraw(result.text, result.terminal))) return result;
    await sleep(WATCH_INTERVAL_MS, undefined, { signal: cli.signal });
  }
}

async function openStatus(cli: CliContext, options: Options): Promise<StatusReader> {
  const read = await (options.vault === undefined ? openNetworkStatus : openVaultStatus)(cli, options);
  return async () => {
    const result = await read();
    const { assessment } = result;
    return options.check === true && assessment.needsAttention
      ? { ...result, exit: getCheckExitCode(assessment), code: 'NEEDS_ATTENTION' }
      : { ...result, exit: 0 };
  };
}

async function openSeveralStacks(cli: CliContext, stacks: readonly string[], options: Options): Promise<StatusReader> {
  if (options.vault !== undefined)
    throw new UsageError('--vault cannot be used with several --stack', 'Leave it out: each stack names its vault.');

  const { openStacksStatus } = await import('./status-of-stacks.ts');
  return openStacksStatus(cli, stacks, (ofStack) => openStatus(ofStack, options));
}

async function printRunbook(cli: CliContext, name: string): Promise<CommandResult> {
  const data = await readRunbook({ name });
  // A runbook is advice from its first line to its last.
  const text = cli.renderAdvice(data.markdown).trimEnd().split('\n');
  return { exit: 0, code: 'RUNBOOK', data, schema: RunbookJson, text, isDocument: true };
}

type AssessmentReader = () => Promise<Omit<CommandResult, 'exit'> & { assessment: Assessment; text: string[] }>;

const getViewOptions = ({ flags, renderAdvice }: CliContext): Pick<Overview, 'isVerbose' | 'render'> => ({
  isVerbose: flags.verbose === true,
  render: renderAdvice,
});

async function openNetworkStatus(cli: CliContext, options: Options): Promise<AssessmentReader> {
  const read = createNetworkStatusReader(await loadContext(cli, options), { isThorough: options.check === true });
  return async () => {
    const result = await read();
    const { assessment, status } = result;
    return {
      assessment,
      code: status,
      data: toStatusJson(result),
      schema: StatusJson,
      text: formatNetworkStatus(result, cli.flags.verbose === true, cli.renderAdvice),
      terminal: (size) => formatOverview({ assessment, network: result, ...getViewOptions(cli) }, size),
    };
  };
}

async function openVaultStatus(cli: CliContext, options: Options): Promise<AssessmentReader> {
  const assess = createAssessor(await loadVaultContext(cli, options));
  return async () => {
    const assessment = await assess();
    return {
      assessment,
      code: 'ASSESSED',
      data: { assessment },
      schema: VaultStatusJson,
      text: formatAssessment(assessment, cli.renderAdvice),
      terminal: (size) => formatOverview({ assessment, ...getViewOptions(cli) }, size),
    };
  };
}
