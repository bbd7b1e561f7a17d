import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { PublishCommand, paginateListSubscriptionsByTopic, SNSClient } from '@aws-sdk/client-sns';
import { describeOrigin, type MessageTopic, type Subscription } from '#core/checks/messages.ts';
import { defineError } from '#core/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';

/** SNS cannot be reached, or refuses a call for a topic of the deployment. */
export const MessageTopicUnavailable = defineError('MessageTopicUnavailable', 'external');

const REMEDY =
  'Check that the topic’s KMS key is enabled, and that the functions’ subnets reach SNS. Deploying the stack again restores their permissions.';

/** `notify test` waits for the answer, also if the subnets do not reach SNS. */
const LIMITS = { maxAttempts: 2, requestHandler: { requestTimeout: 5_000, throwOnRequestTimeout: true } };

/** If 100 functions each choose a moment within this time, more than ten share a second once in about 2,000 bursts. */
const STAGGER_MS = 60_000;

const toRules = (what: string, remedy: string): ErrorRules => ({
  toError: ({ reason }) => new MessageTopicUnavailable(`${what}: ${reason}`, remedy),
});

/** For a Lambda step. */
export function openLambdaMessageTopic(TopicArn: string, wait: (ms: number) => Promise<void> = sleep): MessageTopic {
  const client = createAwsClient(SNSClient, LIMITS);
  // The topic is in the stack of its senders.
  const [region = '', account = ''] = TopicArn.split(':').slice(3);
  const origin = describeOrigin({ account, region });

  return {
    publish: async ({ subject, text }, { isStaggered = false } = {}) => {
      if (isStaggered) await wait(randomInt(STAGGER_MS));

      const command = new PublishCommand({ TopicArn, Subject: subject, Message: `${text}\n${origin}\n` });
      await callAws(toRules(`a message could not be sent to ${TopicArn}`, REMEDY), () => client.send(command));
    },
    listSubscriptions: () => listSubscriptions(client, TopicArn, REMEDY),
  };
}

export async function listSubscriptions(client: SNSClient, TopicArn: string, remedy: string): Promise<Subscription[]> {
  const list = () => Array.fromAsync(paginateListSubscriptionsByTopic({ client }, { TopicArn }));
  const pages = await callAws(toRules(`SNS does not list the subscriptions of ${TopicArn}`, remedy), list);

  return pages
    .flatMap(({ Subscriptions = [] }) => Subscriptions)
    .map(({ Protocol: protocol = '', Endpoint, SubscriptionArn = '' }) => ({
      protocol,
      address: protocol === 'email' ? Endpoint : undefined,
      // Until then, and after the receiver has unsubscribed, SNS gives a word instead of an ARN.
      isConfirmed: SubscriptionArn.startsWith('arn:'),
    }));
}
