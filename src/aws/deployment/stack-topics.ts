import { SNSClient } from '@aws-sdk/client-sns';
import type { SubscribedTopic } from '#core/checks/messages.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { listSubscriptions, MessageTopicUnavailable } from './messages.ts';
import { readStackOutputs } from './stack-config.ts';

const OUTPUTS = [
  ['alarms', 'AlarmTopic'],
  ['pages', 'PagerTopic'],
  ['messages', 'MessageTopic'],
] as const;

/** Lists the topics of a second vault's stack. Rejects with `StackUnreadable` or `MessageTopicUnavailable`. */
export async function listStackTopics(stack: string, region: string): Promise<SubscribedTopic[]> {
  const client = createAwsClient(SNSClient, buildClientOptions(region));
  const listTopic = async ([kind, output]: (typeof OUTPUTS)[number]): Promise<SubscribedTopic> => {
    const [arn] = await readStackOutputs(stack, region, output);
    if (arn === undefined)
      throw new MessageTopicUnavailable(
        `${stack} has no output ${output}`,
        'Deploy it with this version of Ledgerhold.',
      );

    return { kind, arn, subscriptions: await listSubscriptions(client, arn, 'You need sns:ListSubscriptionsByTopic.') };
  };

  return Promise.all(OUTPUTS.map(listTopic)).finally(() => client.destroy());
}
