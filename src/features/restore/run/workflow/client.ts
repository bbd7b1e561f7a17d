import * as z from 'zod';
import { getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { buildExecutionName, ExecutionAborted, type Executions, FailedOnAws } from '#core/aws/executions.ts';
import { type ErrorKind, readOrElse } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { OPEN_STEP_LINE } from '#core/restore/notes/run.ts';
import { buildWorkflowInput, type WorkflowInput, WorkflowReport } from '#core/restore/workflow.ts';
import type { Context } from '#features/shared/context.ts';
import { Interrupted } from '#features/shared/errors/interrupted.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { pause } from '#local/timers.ts';
import { listRequestedNodes, type NodeChoice } from '../../contracts/request.ts';
import { listLastRuns } from '../../records/journal.ts';
import { isHeldByWorkflow, selectOpenRuns } from '../../records/open-recovery.ts';
import type { FenceConfirmation } from '../../shared/fence-statement.ts';
import { applyDefaultNode } from '../../survey/choose-set.ts';
import { assertRecoveredByWorkflow } from './scope.ts';

export const RecoveryWorkflowJson = WorkflowReport.omit({ error: true }).extend({ execution: z.string() });
export type WorkflowResult = z.infer<typeof RecoveryWorkflowJson>;

export interface WorkflowRequest {
  /** The input of the dry run. Without a node: the default one. */
  readonly input: Readonly<Record<string, unknown>> & NodeChoice;
  readonly dryRun?: boolean | undefined;
  /** Called with the result of the dry run. Rejects unless a person confirms that no other copy of the nodes runs. */
  readonly confirm: (checked: WorkflowResult) => Promise<FenceConfirmation>;
}

const POLL_SECONDS = { first: 0.2, max: 10 };

/** Follows the execution that holds a recovery. Without one, starts a dry run, and then the recovery that it shows. */
export async function runInWorkflow(ctx: Context, request: WorkflowRequest): Promise<WorkflowResult> {
  const executions = await openWorkflow(ctx);
  const named = listRequestedNodes(request.input);
  const [open] = selectOpenRuns(await listLastRuns(ctx), named);
  if (open !== undefined && request.dryRun !== true && (await isHeldByWorkflow(ctx, open))) {
    ctx.report({ type: 'warning', message: `${open.node} is already being recovered, so this only follows that` });
    return followExecution(ctx, executions, open.run.holder);
  }
  const node =
    named?.[0] ?? open?.node ?? (await applyDefaultNode<{ node?: string }>(ctx, {}, { isForRun: true })).node;
  const input = buildWorkflowInput({ ...request.input, ...(request.input.lost === undefined && { node }) });
  assertRecoveredByWorkflow(ctx, named ?? [String(input.node)]);
  const execute = async (each: WorkflowInput, purpose: string) => {
    const name = buildExecutionName(each.node ?? 'network', purpose, ctx.clock.now());
    return followExecution(ctx, executions, await executions.start(name, each));
  };
  const checked = await execute(input, 'dry-run');
  if (request.dryRun === true) return checked;
  const { by = ctx.actor, because } = await request.confirm(checked);
  return execute({ ...checked.next, fencedBy: by, ...(because && { because }) }, 'recovery');
}

async function openWorkflow({ config: { aws, network } }: Context): Promise<Executions> {
  if (aws?.recoveryWorkflow !== true)
    throw new UsageError(
      `${network} has no recovery workflow`,
      'Leave out --workflow. To deploy one, set the prop `recoveryWorkflow`, or `aws.recoveryWorkflow` in the config.',
    );
  const { createDeploymentExecutionsClient } = await import('#aws/deployment/executions.ts');
  return createDeploymentExecutionsClient(aws, getRecoveryMachineName(network));
}

/** Reports each step that the execution reaches. Rejects with the error of a failed execution. */
async function followExecution(ctx: Context, executions: Executions, arn: string): Promise<WorkflowResult> {
  ctx.report({ type: 'progress', message: `following ${arn}, which continues if you close this terminal` });
  let shown: string | undefined;
  try {
    for (let seconds = POLL_SECONDS.first; ; seconds = Math.min(seconds * 2, POLL_SECONDS.max)) {
      const execution = await executions.describe(arn);
      if (execution !== undefined && execution.status !== 'running')
        return toResult(arn, execution.status, tryParseJson(execution.error?.cause) ?? execution.output);
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- only the progress line needs it, and whoever starts an execution may not read the vault
      const runs = await readOrElse(
        () => listLastRuns(ctx),
        () => [],
      );
      const held = runs.find(({ run }) => run.holder === arn);
      const step = (held && openNotes(held.run).get(OPEN_STEP_LINE)) ?? shown;
      if (step !== shown) ctx.report({ type: 'progress', message: `  → ${step}` });
      shown = step;
      await pause(seconds, ctx.signal);
    }
  } finally {
    if (ctx.signal.reason instanceof Interrupted)
      ctx.signal.reason.remedy = `The execution continues: run this again to follow it. To stop it: aws stepfunctions stop-execution --execution-arn ${arn}`;
  }
}

function toResult(execution: string, ending: string, value: unknown): WorkflowResult {
  const report = WorkflowReport.safeParse(value).data;
  if (report === undefined)
    throw new ExecutionAborted(`${execution} has ended without a result (${ending})`, 'Run this again to continue.');
  const { error, ...result } = report;
  if (error === undefined) return { ...result, execution };
  throw new FailedOnAws(error.name, error.kind as ErrorKind, report.message, report.instructions[0] ?? '');
}
