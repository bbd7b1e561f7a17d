import { CloudFormationClient, type Stack } from '@aws-sdk/client-cloudformation';
import { SNSClient } from '@aws-sdk/client-sns';
import type { SubscribedTopic } from '#core/checks/messages.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';
import { listSubscriptions, MessageTopicUnavailable } from './messages.ts';
import { findSecondVaultStack } from './second-vault-stack.ts';
import { StackUnreadable } from './stack-config.ts';

const OUTPUTS = [
  ['alarms', 'AlarmTopic'],
  ['pages', 'PagerTopic'],
  ['messages', 'MessageTopic'],
] as const;

/** Lists the topics of the stack that has this second vault. Rejects with `StackUnreadable` or `MessageTopicUnavailable`. */
export async function listSecondVaultTopics(
  bucket: string,
  region: string,
): Promise<{ readonly stack: string; readonly topics: SubscribedTopic[] }> {
  const { StackName: stack = '', Outputs = [] } = await requireSecondVaultStack(bucket, region);

  const client = createAwsClient(SNSClient, buildClientOptions(region));
  const listTopic = async ([kind, output]: (typeof OUTPUTS)[number]): Promise<SubscribedTopic> => {
    const arn = Outputs.find(({ OutputKey }) => OutputKey === output)?.OutputValue;
    if (arn === undefined)
      throw new MessageTopicUnavailable(
        `${stack} has no output ${output}`,
        'Deploy it with this version of Ledgerhold.',
      );

    return { kind, arn, subscriptions: await listSubscriptions(client, arn, 'You need sns:ListSubscriptionsByTopic.') };
  };

  return { stack, topics: await Promise.all(OUTPUTS.map(listTopic)).finally(() => client.destroy()) };
}

async function requireSecondVaultStack(bucket: string, region: string): Promise<Stack> {
  const rules: ErrorRules = {
    toError: ({ reason }) =>
      new StackUnreadable(
        `the stacks in ${region} cannot be read: ${reason}`,
        'You need cloudformation:DescribeStacks and cloudformation:ListStacks.',
      ),
  };
  const client = createAwsClient(CloudFormationClient, buildClientOptions(region));
  const stack = await callAws(rules, () => findSecondVaultStack(client, bucket)).finally(() => client.destroy());
  if (stack === undefined)
    throw new StackUnreadable(
      `no stack in ${region} has the second vault ${bucket}`,
      'Deploy the stack whose name ends in -Second.',
    );

  return stack;
}
