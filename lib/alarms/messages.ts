import type { Role } from 'aws-cdk-lib/aws-iam';
import { Alias, type IKey } from 'aws-cdk-lib/aws-kms';
import { type CfnTopic, Topic } from 'aws-cdk-lib/aws-sns';
import type { Construct } from 'constructs';
import { addRolePermission, buildViaServiceCondition } from '../permissions/grants.ts';

/**
 * The topic of the watchdog's messages, as one resource, because a stack is limited to 500. SNS itself demands TLS for
 * an encrypted topic. Without the key of the alarms, it takes the free one of SNS.
 */
export function createMessageTopic(scope: Construct, emails: readonly string[], key: IKey | undefined): Topic {
  const masterKey = key ?? Alias.fromAliasName(scope, 'MessagesKey', 'alias/aws/sns');
  const topic = new Topic(scope, 'Messages', { displayName: 'Ledgerhold', masterKey });

  const subscriptions = [...new Set(emails)].map((endpoint) => ({ protocol: 'email', endpoint }));
  if (subscriptions.length > 0) (topic.node.defaultChild as CfnTopic).subscription = subscriptions;
  return topic;
}

export function allowSendingMessages(role: Role, topic: Topic, key: IKey | undefined): void {
  addRolePermission(role, {
    because: 'It sends the cause and remedy of each new problem, and tells `notify test` who has subscribed.',
    actions: ['sns:Publish', 'sns:ListSubscriptionsByTopic'],
    resources: [topic.topicArn],
  });
  addRolePermission(role, {
    because: 'SNS encrypts a message with the rights of its sender.',
    actions: ['kms:Decrypt', 'kms:GenerateDataKey'],
    resources: key === undefined ? [] : [key.keyArn],
    conditions: buildViaServiceCondition(role, 'sns'),
  });
}
