import { randomUUID } from 'node:crypto';
import { DescribeExecutionCommand, type SFNClient, StartExecutionCommand } from '@aws-sdk/client-sfn';
import { type DeployedApp, prepareCdkApp } from '../../../scripts/emulator/cdk.ts';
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
      NODE_OPTIONS: `--import=${new URL('../../runner/bundle-once.js', import.meta.url).href}`,
      NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
      LEDGERHOLD_TEST_RUN: process.env['LEDGERHOLD_TEST_RUN'],
    },
  });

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
