import { Alias, type IKey } from 'aws-cdk-lib/aws-kms';
import { type CfnTopic, Topic } from 'aws-cdk-lib/aws-sns';
import type { Construct } from 'constructs';

/**
 * The topic of the messages, as one resource, because a stack is limited to 500. SNS itself demands TLS for
 * an encrypted topic. Without the key of the alarms, it takes the free one of SNS.
 */
export function createMessageTopic(scope: Construct, emails: readonly string[], key: IKey | undefined): Topic {
  const masterKey = key ?? Alias.fromAliasName(scope, 'MessagesKey', 'alias/aws/sns');
  const topic = new Topic(scope, 'Messages', { displayName: 'Ledgerhold', masterKey });

  const subscriptions = [...new Set(emails)].map((endpoint) => ({ protocol: 'email', endpoint }));
  if (subscriptions.length > 0) (topic.node.defaultChild as CfnTopic).subscription = subscriptions;
  return topic;
}
