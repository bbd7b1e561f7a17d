import { RecoveryWorkflowJson, runInWorkflow, type WorkflowRequest } from '#features/restore/run/workflow/client.ts';
import type { FenceConfirmation } from '#features/restore/shared/fence-statement.ts';
import type { Context } from '#features/shared/context.ts';
import type { CliContext, CommandResult } from '../../command.ts';
import { formatWorkflowPlan, formatWorkflowResult } from '../../render/restore/workflow.ts';

/** `restore run --workflow`. `confirm` gets the node whose recovery a person must confirm. */
export async function runRestoreInWorkflow(
  cli: CliContext,
  ctx: Context,
  request: Omit<WorkflowRequest, 'confirm'>,
  confirm: (node: string) => Promise<FenceConfirmation>,
): Promise<CommandResult> {
  const warned = new Set<string>();
  const warn = ({ warnings = [] }: { readonly warnings?: readonly string[] | undefined }) => {
    for (const warning of warnings)
      if (!warned.has(warning) && warned.add(warning)) cli.warn(cli.renderAdvice(warning));
  };
  const result = await runInWorkflow(ctx, {
    ...request,
    confirm: (checked) => {
      for (const line of formatWorkflowPlan(checked, cli.renderAdvice)) cli.note(line);
      warn(checked);
      return confirm(String(checked.next?.node));
    },
  });
  warn(result);
  const { status, checks = [] } = result;
  const exit = status !== 'WAITING' && checks.every(({ state }) => state === 'done') ? 0 : 3;
  return {
    exit,
    code: status,
    data: result,
    schema: RecoveryWorkflowJson,
    text: formatWorkflowResult(result, cli.renderAdvice),
  };
}
