import { PublishCommand, paginateListSubscriptionsByTopic, SNSClient } from '@aws-sdk/client-sns';
import type { MessageTopic } from '#core/checks/messages.ts';
import { defineError } from '#core/errors.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';

/** SNS cannot be reached, or refuses a call for the topic of the messages. */
export const MessageTopicUnavailable = defineError('MessageTopicUnavailable', 'external');

const REMEDY =
  'Check that the topic’s KMS key is enabled, and that the functions’ subnets reach SNS. Deploying the stack again restores their permissions.';

/** `notify test` waits for the answer, also if the subnets do not reach SNS. */
const LIMITS = { maxAttempts: 2, requestHandler: { requestTimeout: 5_000, throwOnRequestTimeout: true } };

/** For a Lambda step. */
export function openLambdaMessageTopic(TopicArn: string): MessageTopic {
  const client = createAwsClient(SNSClient, LIMITS);
  const toRules = (what: string): ErrorRules => ({
    toError: ({ reason }) => new MessageTopicUnavailable(`${what} ${TopicArn}: ${reason}`, REMEDY),
  });

  return {
    publish: async ({ subject, text }) => {
      const command = new PublishCommand({ TopicArn, Subject: subject, Message: text });
      await callAws(toRules('a message could not be sent to'), () => client.send(command));
    },
    listSubscriptions: async () => {
      const list = () => Array.fromAsync(paginateListSubscriptionsByTopic({ client }, { TopicArn }));
      const pages = await callAws(toRules('SNS does not list the subscriptions of'), list);

      return pages
        .flatMap(({ Subscriptions = [] }) => Subscriptions)
        .map(({ Protocol: protocol = '', Endpoint, SubscriptionArn = '' }) => ({
          protocol,
          address: protocol === 'email' ? Endpoint : undefined,
          // Until then, and after the receiver has unsubscribed, SNS gives a word instead of an ARN.
          isConfirmed: SubscriptionArn.startsWith('arn:'),
        }));
    },
  };
}
