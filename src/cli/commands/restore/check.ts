import type { Command } from 'commander';
import { Sha256 } from '#core/names.ts';
import { ChainCheckJson } from '#features/restore/contracts/chain.ts';
import { isOwnPlan, loadOwnRestore } from '#features/restore/ledgers/own-restore.ts';
import { resolveNamesOfPlan } from '#features/restore/plan/former-names.ts';
import { RestoreCheckJson, toRestoreCheckJson } from '#features/restore/run/check-json.ts';
import { checkRecoverySteps } from '#features/restore/run/check-steps.ts';
import { fetchLastPlan, resolvePlanPath } from '#features/restore/run/plans.ts';
import type { CheckablePlan } from '#features/restore/shared/plan-file.ts';
import { readPlanFile } from '#features/restore/shared/plan-file.ts';
import { checkNodeWithoutPlan } from '#features/restore/steps/check-node.ts';
import { checkRestoredNetwork } from '#features/restore/steps/check-restore.ts';
import type { VaultAccess } from '#features/shared/context.ts';
import { loadHooks } from '#features/shared/ledger-table.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { countRestoredCounterparties } from '#ledgers/canton/checks/counterparties.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { formatCounterparties, formatRestoreCheck } from '../../render/restore/check.ts';
import { formatChainCheck } from '../../render/restore/check-chain.ts';
import { formatCheckedSteps } from '../../render/restore/run.ts';
import { formatBulletSectionIfAny } from '../../render/restore/steps.ts';
import { loadRestoreContext, loadRestoreVaultContext } from './context.ts';
import { parseTolerance, TOLERANCE_OPTION } from './tolerance-option.ts';

interface CheckFlags extends VaultAccess {
  readonly node?: string;
  readonly wait?: boolean;
  readonly tolerance?: string;
  readonly rpc?: readonly string[];
}

const OUTCOMES = {
  fits: { exit: 0, code: 'FITS' },
  forked: { exit: 1, code: 'FORKED' },
  'cannot-start': { exit: 1, code: 'CANNOT_START' },
  'wrong-stop': { exit: 1, code: 'WRONG_STOP' },
  behind: { exit: 1, code: 'BEHIND' },
  'not-compared': { exit: 3, code: 'NOT_COMPARED' },
} as const;

export function defineCheck(command: Command, act: HandlerFactory): void {
  command
    .command('check')
    .description('after a restore or a failover: compare all positions, and show what must still be waited for')
    .argument(
      '[plan]',
      'the file that `restore plan` or `restore failover` wrote; with --lost, its folder; or the digest of the last recovery’s plan',
    )
    .option('--node <name>', 'instead of a plan: check a stopped node whose databases were restored by other means')
    .option('--wait', 'keep checking until commands can be submitted again')
    .option('--rpc <url...>', 'for a chain: JSON-RPC URLs of the nodes to check; default: those of the config')
    .option(...TOLERANCE_OPTION)
    .action(act<CheckFlags>(runRestoreCheck));
}

async function runRestoreCheck(
  cli: CliContext,
  { node, wait, tolerance, rpc, ...access }: CheckFlags,
  [named = '']: readonly string[],
): Promise<CommandResult> {
  const toleranceSeconds = parseTolerance(tolerance);
  if ((node === undefined) === (named === ''))
    throw new UsageError(
      'give either a plan or --node',
      'Name the plan of the restore, or with --node a node that was restored by other means.',
    );
  if (node !== undefined) {
    if (rpc !== undefined) throw new UsageError('--rpc is for a chain’s plan', 'Leave it out.');
    const { unseen, ...result } = await checkNodeWithoutPlan(await loadRestoreContext(cli, access), node, {
      wait,
      toleranceSeconds,
    });
    const text = [...formatRestoreCheck(result), ...formatBulletSectionIfAny('This check cannot see:', unseen)];
    return {
      ...OUTCOMES[result.status],
      data: { ...toRestoreCheckJson(result), unseen },
      schema: RestoreCheckJson,
      text,
    };
  }
  const digest = Sha256.safeParse(named).data;
  const file =
    digest === undefined
      ? resolvePlanPath(createBaseContext(cli), named)
      : await fetchLastPlan(await loadRestoreContext(cli, access), digest, undefined);
  const plan = await readPlanFile(createBaseContext(cli), file);
  if (isOwnPlan(plan)) {
    const ctx = await resolveNamesOfPlan(await loadRestoreVaultContext(cli, { vault: plan.vault }), plan);
    const result = await (await loadOwnRestore(ctx)).check(ctx, { plan, rpc, wait });
    const steps = rpc === undefined ? await checkRecoverySteps(ctx, file) : [];
    const text = [...formatChainCheck(result, plan, cli.renderAdvice), ...formatCheckedSteps(steps, cli.renderAdvice)];
    return { ...OUTCOMES[result.status], data: { ...result, steps }, schema: ChainCheckJson, text };
  }
  if (rpc !== undefined)
    throw new UsageError(`--rpc is for a chain, but ${file} is not a chain’s plan`, 'Leave it out.');
  const ctx = await resolveNamesOfPlan(await loadRestoreContext(cli, access), plan, { mayLackNodes: true });
  // These ledgers have no positions to compare, so their steps give the verdict.
  const ledger = 'protocol' in plan ? await loadHooks(ctx.ledgers, 'restore', plan.protocol) : undefined;
  const own = ledger?.buildRecovery ? await checkRecoverySteps(ctx, file) : [];
  if (own.length > 0) {
    const isDone = own.every(({ state }) => state === 'done');
    const text = [
      isDone ? 'The node is recovered.' : 'Not every step is known to be done.',
      ...formatCheckedSteps(own, cli.renderAdvice),
    ];
    const schema = RestoreCheckJson.pick({ steps: true });
    return { ...OUTCOMES[isDone ? 'fits' : 'not-compared'], data: { steps: own }, schema, text };
  }
  const result = await checkRestoredNetwork(ctx, { plan, file, wait, toleranceSeconds });
  const steps = await checkRecoverySteps(ctx, file, result.status === 'fits' ? ['compare'] : []);
  const counterparties = await countRestoredCounterparties(ctx, listNodes(plan));
  return {
    ...OUTCOMES[result.status],
    data: { ...toRestoreCheckJson(result), steps, ...(counterparties.length > 0 && { counterparties }) },
    schema: RestoreCheckJson,
    text: [
      ...formatRestoreCheck(result),
      ...formatCounterparties(counterparties),
      ...formatCheckedSteps(steps, cli.renderAdvice),
    ],
  };
}

function listNodes(plan: CheckablePlan): string[] {
  if ('node' in plan) return [plan.node];
  return 'moves' in plan ? plan.moves.map(({ id }) => id.replace(/\/.*/, '')) : plan.parts.map(({ node }) => node);
}
