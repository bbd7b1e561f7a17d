import { CloudFormationClient, DescribeStacksCommand } from '@aws-sdk/client-cloudformation';
import { CONFIG_OUTPUT } from '../core/deployed-names.ts';
import { defineError } from '../core/errors.ts';
import { createProxyAwareRequestHandler } from './request-handler.ts';

/** There is no such stack, or it has not exactly one config. */
export const NoStackConfig = defineError('NoStackConfig', 'usage');
export const StackUnreadable = defineError('StackUnreadable', 'external');

export interface StackConfig {
  /** The ARN, which differs for stacks of one name in other accounts and Regions. */
  readonly stackId: string;
  /** JSON. */
  readonly text: string;
  readonly deployedAt: Date;
}

/** Reads the config that a stack has published, by its name or ARN. Rejects with `NoStackConfig` or `StackUnreadable`. */
export async function readStackConfig(name: string): Promise<StackConfig> {
  const region = /^arn:[\w-]+:cloudformation:([\w-]+):/.exec(name)?.[1];
  const client = new CloudFormationClient({
    ...(region !== undefined && { region }),
    requestHandler: createProxyAwareRequestHandler({}),
  });
  const { Stacks: [stack] = [] } = await client
    .send(new DescribeStacksCommand({ StackName: name }))
    .catch((cause: Error) => {
      const where = 'Check AWS_PROFILE and AWS_REGION, or give the stack’s ARN.';
      if (cause.name === 'ValidationError') throw new NoStackConfig(`there is no stack ${name}`, where, { cause });
      const remedy = `${where} You need cloudformation:DescribeStacks. If the stack is lost, run \`ledgerhold init --vault URL\`.`;
      throw new StackUnreadable(`the stack ${name} cannot be read: ${cause.message}`, remedy, { cause });
    })
    .finally(() => client.destroy());
  const [only, another] = (stack?.Outputs ?? []).filter(({ OutputKey }) => OutputKey?.includes(CONFIG_OUTPUT));
  if (another !== undefined) {
    const remedy = `Save one of its outputs ${CONFIG_OUTPUT} as a file, and name that with --config.`;
    throw new NoStackConfig(`the stack ${name} has several networks`, remedy);
  }
  if (stack?.StackId === undefined || only?.OutputValue === undefined) {
    const remedy = 'Name the stack that has the vault. If this is the one, deploy it with this version of Ledgerhold.';
    throw new NoStackConfig(`the stack ${name} has no config`, remedy);
  }
  const deployedAt = stack.LastUpdatedTime ?? stack.CreationTime ?? new Date(0);
  return { stackId: stack.StackId, text: only.OutputValue, deployedAt };
}
