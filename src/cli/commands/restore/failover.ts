import type { Command } from 'commander';
import { type FailoverRequest, planFailover } from '#features/restore/failover/failover.ts';
import { FailoverJson, toFailoverJson } from '#features/restore/failover/json.ts';
import { createFenceStatement } from '#features/restore/shared/fence-statement.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatFailoverPlan } from '../../render/restore/failover.ts';
import { addFenceOptions, type FenceFlags, toFenceConfirmation } from './fence-options.ts';

interface FailoverFlags extends FenceFlags, Pick<FailoverRequest, 'lost' | 'out' | 'ignoreOrderer'> {
  /** `--node` and `--only` are inherited from the parent command `restore`. A failover rejects them. */
  readonly node?: string;
  readonly only?: string;
}

const OUTCOMES = {
  planned: { exit: 0, code: 'PLANNED' },
  'not-compared': { exit: 3, code: 'NOT_COMPARED' },
  'would-fork': { exit: 5, code: 'WOULD_FORK' },
  'cannot-start': { exit: 5, code: 'CANNOT_START' },
} as const;

export function defineFailover(command: Command, act: HandlerFactory): void {
  addFenceOptions(command.command('failover'))
    .description('after the loss of a site: check that its standbys can take over without a fork, and plan it')
    .option(
      '--lost <part...>',
      'nodes or databases (node/component) to fail over; default: all whose standby the config names',
    )
    .option('--out <file>', 'the new file for the plan; default: failover-<network>-<time>.json')
    .option('--ignore-orderer', 'plan it even if the rows of a BFT orderer show that its sequencer cannot start')
    .action(act<FailoverFlags>(runRestoreFailover));
}

async function runRestoreFailover(cli: CliContext, flags: FailoverFlags): Promise<CommandResult> {
  if (flags.node !== undefined || flags.only !== undefined) {
    throw new UsageError('--node and --only cannot be used with a failover', 'Name nodes or databases with --lost.');
  }
  const ctx = await loadContext(cli);
  const fenced = toFenceConfirmation(flags);
  const result = await planFailover(ctx, { ...flags, statement: fenced && createFenceStatement(ctx, fenced) });
  return {
    ...OUTCOMES[result.status],
    data: toFailoverJson(result),
    schema: FailoverJson,
    text: formatFailoverPlan(result, cli.renderAdvice),
  };
}
