import { randomUUID } from 'node:crypto';
import { createDeploymentExecutionsClient } from '#aws/deployment/executions.ts';
import { getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { type WorkflowInput, WorkflowReport } from '#core/restore/workflow.ts';
import { waitFor } from '#scripts/emulator/poll.ts';
import type { ExampleApp } from '#test/support/emulators/example-app.ts';
import { ACCOUNT, REGION } from '#test/support/emulators/ministack.ts';

/** Performs a manual step, given its id and its report. Rejects if a person would not know how. */
export type PerformStep = (step: string, report: WorkflowReport) => Promise<void>;

/** The dry run's report, and the last one. */
export interface WorkflowRecovery {
  readonly plan: WorkflowReport;
  readonly result: WorkflowReport;
}

/** A step may wait again while the node starts. */
const MAX_EXECUTIONS = 20;

/** One execution starts the node, waits for its apps, and takes a backup. */
const EXECUTION_MINUTES = 20;

/** Runs one execution of the recovery workflow with only the on-call role. Rejects if it has failed. */
export async function executeWorkflow({ onCall }: ExampleApp, input: WorkflowInput): Promise<WorkflowReport> {
  const place = { account: ACCOUNT, region: REGION };
  const executions = createDeploymentExecutionsClient(place, getRecoveryMachineName('acme'), onCall.connection);
  const arn = await executions.start(randomUUID(), input);

  const findEnded = () => executions.describe(arn).then((each) => (each?.status === 'running' ? undefined : each));
  const { output, error } = await waitFor(`the end of ${arn}`, findEnded, undefined, EXECUTION_MINUTES);
  const report = WorkflowReport.safeParse(error ? tryParseJson(error.cause) : output).data;
  if (report === undefined || report.status === 'FAILED') throw new Error(`the workflow has failed: ${error?.cause}`);
  return report;
}

/** Recovers as the guide for the AWS console says: a dry run, and then each report's `next`. */
export async function recoverByWorkflow(
  example: ExampleApp,
  input: WorkflowInput,
  perform: PerformStep,
): Promise<WorkflowRecovery> {
  const plan = await executeWorkflow(example, input);

  let report = plan;
  for (let count = 1; report.next !== undefined && count <= MAX_EXECUTIONS; count += 1) {
    report = await executeWorkflow(example, report.next);
    if (report.status === 'RECOVERED') return { plan, result: report };
    await perform(/waits at the step (\S+):/.exec(report.message)?.[1] ?? report.message, report);
  }
  throw new Error(`the recovery has not finished: ${JSON.stringify(report)}`);
}
