import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { extractCredentials } from '#aws/clients/assumed-role.ts';
import { createDeploymentExecutionsClient } from '#aws/deployment/executions.ts';
import { getRecoveryMachineName } from '#core/aws/deployed-names.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import { WorkflowReport } from '#core/restore/workflow.ts';
import { TRIAL_NETWORK } from '#lib/trial/names.ts';
import { DemoStepFailed } from './errors.ts';
import type { Target } from './target.ts';

/** Starts an execution, and resolves to its report. Rejects with `DemoStepFailed` if it has failed. */
export type RunWorkflow = (input: object) => Promise<WorkflowReport>;

const POLL_MS = 2000;

/** Opens the recovery workflow as the on-call engineer does in the AWS console: with only the role of `grantRestore`. */
export function openRecoveryWorkflow({ account, connection, signal }: Target, RoleArn: string): RunWorkflow {
  const sts = new STSClient(connection);
  // The SDK calls this again before the session ends.
  const credentials = async () => {
    const session = extractCredentials(await sts.send(new AssumeRoleCommand({ RoleArn, RoleSessionName: 'demo' })));
    if (session === undefined) throw new DemoStepFailed(`STS gave no credentials for ${RoleArn}`);
    return session;
  };
  const machine = getRecoveryMachineName(TRIAL_NETWORK);
  const place = { account, region: connection.region };
  const executions = createDeploymentExecutionsClient(place, machine, { ...connection, credentials });
  return async (input) => {
    const arn = await executions.start(`demo-${randomUUID()}`, input);
    for (;;) {
      await sleep(POLL_MS, undefined, { signal });
      const execution = await executions.describe(arn);
      if (execution === undefined || execution.status === 'running') continue;
      const { output, error } = execution;
      const report = WorkflowReport.safeParse(error ? tryParseJson(error.cause) : output).data;
      if (report !== undefined && report.status !== 'FAILED') return report;
      throw new DemoStepFailed(`the execution ${arn} has failed: ${error?.cause ?? execution.status}`);
    }
  };
}
