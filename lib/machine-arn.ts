import { Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';

/** Builds a state machine's ARN from its fixed name, for use before it exists or from another stack. */
export function getStackMachineArn(scope: Construct, name: string): string {
  const { partition, region, account } = Stack.of(scope);
  return `arn:${partition}:states:${region}:${account}:stateMachine:${name}`;
}
