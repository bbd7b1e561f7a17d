import { Stack, Token } from 'aws-cdk-lib';
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions';
import { PolicyStatement, type Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import { SubscriptionProtocol, Topic } from 'aws-cdk-lib/aws-sns';
import { EmailSubscription, UrlSubscription } from 'aws-cdk-lib/aws-sns-subscriptions';
import { Construct } from 'constructs';
import type { Config } from '#config/schema.ts';
import { addRolePermission, buildViaServiceCondition } from '../permissions/grants.ts';
import { addToPolicyOrWarn } from '../permissions/resource-policy.ts';
import type { ResourceProps } from '../props.ts';
import { createOrImportRetainedKey } from '../storage/retained-key.ts';
import { AlarmExplainer } from './explainer.ts';
import { createMessageTopic } from './messages.ts';
import { addPublisher } from './own-topic.ts';

/** The recipients of alarm notifications. Without any, nobody is notified. */
export interface Listeners {
  /** Email addresses that receive every alarm. Each must first confirm its SNS subscription. */
  readonly emails?: readonly string[];
  /** A URL that SNS calls over HTTPS for alarms that page. */
  readonly pager?: string;
}

export function getAlarmListeners({ notify: { emails, pager } = {} }: Pick<Config, 'notify'>): Listeners {
  return { ...(emails && { emails }), ...(pager && { pager }) };
}

/** Three topics: all alarms, those that page, and the messages with their causes. */
export class AlarmTopics extends Construct {
  readonly all: Topic;
  readonly pages: Topic;
  readonly messages: Topic;
  readonly explainer: AlarmExplainer;
  /** The dashboard with the present findings. A second vault's account has none, and no stack with the config. */
  dashboardName: string | undefined;
  /** Undefined if the app has given both topics. */
  readonly key: Key | undefined;

  constructor(
    scope: Construct,
    id: string,
    network: string,
    { emails = [], pager }: Listeners,
    own: ResourceProps = {},
    /** The segments that distinguish the names of a second vault's alarms. */
    part: readonly string[] = [],
  ) {
    super(scope, id);
    const alarms = new ServicePrincipal('cloudwatch.amazonaws.com', {
      conditions: { StringEquals: { 'aws:SourceAccount': Stack.of(this).account } },
    });
    let masterKey: Key | undefined;
    const createTopic = (name: string) => {
      // CloudWatch cannot use the default key of SNS.
      masterKey ??= createOrImportRetainedKey(this, 'Key', {
        network,
        purpose: `${part.join('_')}Alarms`,
        description: 'encrypts alarms until they are sent. If it is deleted after the stack, nothing is lost.',
      });
      return new Topic(this, name, { masterKey, enforceSSL: true });
    };
    // The public type has been `Topic` since the first release, although an app's own may be only an `ITopic`.
    this.all = (own.alarmTopic as Topic | undefined) ?? createTopic('All');
    this.pages = (own.pagerTopic as Topic | undefined) ?? createTopic('Pages');
    this.key = masterKey;
    masterKey?.grantEncryptDecrypt(alarms);
    if (own.alarmTopic === undefined) this.all.grantPublish(alarms);
    if (own.pagerTopic === undefined) this.pages.grantPublish(alarms);
    for (const topic of new Set([own.alarmTopic, own.pagerTopic]))
      if (topic !== undefined) addPublisher(this, topic, alarms);
    const useKey = { principals: [alarms], actions: ['kms:Decrypt', 'kms:GenerateDataKey*'], resources: ['*'] };
    for (const key of new Set([own.alarmTopic?.masterKey, own.pagerTopic?.masterKey]))
      if (key !== undefined) addToPolicyOrWarn(this, 'ledgerhold:topic-key', key, new PolicyStatement(useKey));
    for (const email of emails) this.all.addSubscription(new EmailSubscription(email));
    const how = Token.isUnresolved(pager) ? { protocol: SubscriptionProtocol.HTTPS } : {};
    if (pager !== undefined) this.pages.addSubscription(new UrlSubscription(pager, how));

    this.messages = createMessageTopic(this, emails, masterKey);
    this.explainer = new AlarmExplainer(this, network, part, this.messages.topicArn);
    this.allowSendingMessages(this.explainer.role);
  }

  allowSendingMessages(role: Role): void {
    addRolePermission(role, {
      because: 'It sends the cause and remedy of each new problem.',
      actions: ['sns:Publish'],
      resources: [this.messages.topicArn],
    });
    addRolePermission(role, {
      because: 'SNS encrypts a message with the rights of its sender.',
      actions: ['kms:Decrypt', 'kms:GenerateDataKey'],
      resources: this.key === undefined ? [] : [this.key.keyArn],
      conditions: buildViaServiceCondition(role, 'sns'),
    });
  }

  get tell(): SnsAction {
    return new SnsAction(this.all);
  }

  get wake(): SnsAction {
    return new SnsAction(this.pages);
  }
}
