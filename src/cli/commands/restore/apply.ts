import { type Command, Option } from 'commander';
import { ConfigMissing } from '#config/missing.ts';
import { Sha256 } from '#core/names.ts';
import { CHAIN_HAZARDS } from '#core/restore/chain-plan.ts';
import { OTHER_DATABASES } from '#core/restore/neighbors.ts';
import { applyRestoreByItself, assertChoiceMatchesPlan, readPlanToApply } from '#features/restore/apply/apply.ts';
import { ApplyJson, toApplyJson } from '#features/restore/apply/json.ts';
import type { ApplyResult } from '#features/restore/contracts/results.ts';
import type { ApplyRequest } from '#features/restore/contracts/target.ts';
import { isOwnPlan } from '#features/restore/ledgers/own-restore.ts';
import { fetchLastPlan } from '#features/restore/run/plans.ts';
import { LOCKED_OUT } from '#features/restore/shared/errors.ts';
import { LOW_DISK } from '#features/restore/shared/room.ts';
import { createVaultContext, type VaultAccess, type VaultContext } from '#features/shared/context.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { JOBS_OPTION } from '../../options/options.ts';
import { createSetAsideQuestion, SET_ASIDE_OPTION } from '../../options/set-aside.ts';
import { openRestoreProgress } from '../../render/restore/apply-progress.ts';
import { renderApplyResult } from '../../render/restore/apply-result.ts';
import { loadRestoreContext } from './context.ts';
import { addFenceOptions, type FenceFlags, toFenceConfirmation } from './fence-options.ts';

type RequestFlags = Pick<ApplyRequest, 'dryRun' | 'undo' | 'replaceClaims' | 'identity' | 'jobs'>;

interface ApplyFlags extends VaultAccess, FenceFlags, RequestFlags {
  readonly only?: string;
  readonly set?: string;
  readonly node?: string;
  readonly setAside?: boolean;
  readonly to?: string;
  readonly binary?: string;
  readonly genesis?: string;
  readonly accept?: readonly string[];
}

export function defineApply(command: Command, act: HandlerFactory): void {
  addFenceOptions(
    command
      .command('apply')
      .description('carry out a plan; after an interruption, run it again to continue')
      .argument('<plan>', 'the file that `restore plan` wrote, or the digest of the last recovery’s plan'),
  )
    .option('--dry-run', 'check everything, show the steps, and change nothing')
    .option('--undo', 'undo the restore: the old databases get their names back')
    .addOption(new Option('--replace-claims', 'make the Kubernetes volumes from their snapshots').conflicts('undo'))
    .option(...SET_ASIDE_OPTION)
    .option(...JOBS_OPTION)
    .addOption(
      new Option('--accept <hazard...>', 'restore despite these hazards').choices([
        ...CHAIN_HAZARDS,
        LOCKED_OUT,
        LOW_DISK,
        OTHER_DATABASES,
      ]),
    )
    .action(act<ApplyFlags>(runApply));
}

const OUTCOMES: Readonly<Record<ApplyResult['status'], Pick<CommandResult, 'exit' | 'code'>>> = {
  previewed: { exit: 0, code: 'PREVIEWED' },
  uncertain: { exit: 3, code: 'PREVIEWED' },
  blocked: { exit: 5, code: 'PREVIEWED' },
  restored: { exit: 0, code: 'RESTORED' },
  incomplete: { exit: 1, code: 'RESTORED_INCOMPLETE' },
  unchecked: { exit: 3, code: 'RESTORED_UNCHECKED' },
  undone: { exit: 0, code: 'UNDONE' },
  'not-undone': { exit: 3, code: 'NOT_UNDONE' },
};

export async function runApply(
  cli: CliContext,
  flags: ApplyFlags,
  [named = '']: readonly string[],
): Promise<CommandResult> {
  const digest = Sha256.safeParse(named).data;
  const planFile =
    digest === undefined ? named : await fetchLastPlan(await loadRestoreContext(cli, flags), digest, flags.identity);
  const { to, binary, genesis, accept, only, set, node } = flags;
  const chainHazards = CHAIN_HAZARDS.filter((each) => accept?.includes(each));
  const request = {
    ...flags,
    planFile,
    fenced: toFenceConfirmation(flags),
    chain: { datadir: to, binary, genesis, accept: chainHazards.length > 0 ? chainHazards : undefined },
    acceptsLockout: accept?.includes(LOCKED_OUT),
    acceptsLowDisk: accept?.includes(LOW_DISK),
    acceptsOtherDatabases: accept?.includes(OTHER_DATABASES),
    maySetAside: createSetAsideQuestion(cli.ask, flags.setAside),
    openProgress: (components: readonly string[]) => openRestoreProgress(cli, components),
  };
  const plan = await readPlanToApply(createBaseContext(cli), request);
  assertChoiceMatchesPlan(plan, { only, set, node });
  const ctx = isOwnPlan(plan) ? await loadContextWithOptionalConfig(cli, flags) : await loadRestoreContext(cli, flags);
  const result = await applyRestoreByItself(ctx, { ...request, plan });
  return {
    ...OUTCOMES[result.status],
    data: toApplyJson(result),
    schema: ApplyJson,
    text: renderApplyResult(result, cli.renderAdvice),
  };
}

/** Works without a config too, since a chain's plan names its vault. Trusted keys then need --public-key or --vault. */
async function loadContextWithOptionalConfig(cli: CliContext, access: VaultAccess): Promise<VaultContext> {
  try {
    return await loadRestoreContext(cli, access);
  } catch (error) {
    if (!(error instanceof ConfigMissing)) throw error;
    const ctx = createVaultContext(createBaseContext(cli), access, () => undefined);
    if (access.publicKey !== undefined || access.vault !== undefined) return ctx;
    return { ...ctx, readTrustedKeys: () => Promise.reject(error) };
  }
}
