import type { Command } from 'commander';
import { Sha256 } from '../../../core/names.ts';
import { ApprovalJson, approveRestore, readPlanToApprove } from '../../../features/restore/plan/approve.ts';
import { readStoredNodePlans } from '../../../features/restore/run/workflow/stored-plans.ts';
import type { VaultAccess } from '../../../features/shared/context.ts';
import { createBaseContext } from '../../base-context.ts';
import type { CliContext, CommandResult, HandlerFactory } from '../../command.ts';
import { loadContext } from '../../context.ts';
import { formatApproval } from '../../render/restore/approved.ts';

type Flags = VaultAccess & { readonly because?: string };

export function defineApprove(command: Command, act: HandlerFactory): void {
  command
    .command('approve')
    .description('approve a plan that somebody else will apply, if `restore.people` in the config requires it')
    .argument('<plan>', 'the file that `restore plan` wrote, or the digest from a dry run of the recovery workflow')
    .action(act(runApprove));
}

async function runApprove(cli: CliContext, flags: Flags, [file = '']: readonly string[]): Promise<CommandResult> {
  const digest = Sha256.safeParse(file).data;
  const plans =
    digest === undefined
      ? [await readPlanToApprove(createBaseContext(cli), file)]
      : await readStoredNodePlans(await loadContext(cli, flags), digest);
  const ctx = await loadContext(cli, flags);
  const results = [];
  for (const plan of plans) results.push({ plan, ...(await approveRestore(ctx, { plan, because: flags.because })) });
  const text = results.flatMap(({ plan, approval }) =>
    formatApproval(plan, approval, digest !== undefined, cli.renderAdvice),
  );
  return { exit: 0, code: 'APPROVED', data: { approval: results[0]?.approval }, schema: ApprovalJson, text };
}
