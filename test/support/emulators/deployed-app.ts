import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CloudFormationClient, CreateStackCommand, waitUntilStackCreateComplete } from '@aws-sdk/client-cloudformation';
import { DescribeExecutionCommand, type SFNClient, StartExecutionCommand } from '@aws-sdk/client-sfn';
import { type DeployedApp, prepareCdkApp } from '#scripts/emulator/cdk.ts';
import { ROOT } from '#scripts/emulator/emulator.ts';
import { pollUntilDefined } from '../processes.ts';
import type { Ministack } from './ministack.ts';

export type { DeployedApp };

/** Like `prepareCdkApp`, with the bundles and the compiled code that all tests of a run share. */
export const createCdkApp = (
  ministack: Ministack,
  yaml: string,
  context: Readonly<Record<string, string>> = {},
): Promise<DeployedApp> =>
  prepareCdkApp(ministack, yaml, {
    context,
    env: {
      NODE_OPTIONS: `--import=${new URL('../bundle-once.mjs', import.meta.url).href}`,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      LEDGERHOLD_TEST_RUN: process.env['LEDGERHOLD_TEST_RUN'],
    },
  });

/** Creates the stack of `cdk bootstrap` in the connection's account and Region, without the seconds of the CLI's start. */
export async function bootstrapAccount({ connection }: Pick<Ministack, 'connection'>): Promise<void> {
  const client = new CloudFormationClient(connection);
  const stack = { StackName: 'CDKToolkit' };
  await client.send(
    new CreateStackCommand({
      ...stack,
      TemplateBody: await readFile(
        join(ROOT, 'node_modules/aws-cdk/lib/api/bootstrap/bootstrap-template.yaml'),
        'utf8',
      ),
      Parameters: [{ ParameterKey: 'FileAssetsBucketKmsKeyId', ParameterValue: 'AWS_MANAGED_KEY' }],
      Capabilities: ['CAPABILITY_NAMED_IAM'],
    }),
  );
  await waitUntilStackCreateComplete({ client, maxWaitTime: 600, minDelay: 0.1, maxDelay: 1 }, stack);
}

/** How an execution ended. */
export interface ExecutionResult {
  readonly status: string;
  readonly error?: string | undefined;
  readonly cause?: string | undefined;
}

/** Starts an execution of a deployed state machine, and waits until it ends. */
export async function runStateMachine(
  sfn: SFNClient,
  stateMachineArn: string,
  input: unknown,
): Promise<ExecutionResult> {
  const name = randomUUID();
  const text = JSON.stringify(input);
  const started = await sfn.send(new StartExecutionCommand({ stateMachineArn, name, input: text }));
  const end = async (): Promise<ExecutionResult | undefined> => {
    const {
      status = '',
      error,
      cause,
    } = await sfn.send(new DescribeExecutionCommand({ executionArn: started.executionArn }));
    return status === 'RUNNING' ? undefined : { status, error, cause };
  };
  return pollUntilDefined(end, `the end of ${started.executionArn}`, 200);
}
