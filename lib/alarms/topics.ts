import { Stack, Token } from 'aws-cdk-lib';
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions';
import { PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import type { Key } from 'aws-cdk-lib/aws-kms';
import { SubscriptionProtocol, Topic } from 'aws-cdk-lib/aws-sns';
import { EmailSubscription, UrlSubscription } from 'aws-cdk-lib/aws-sns-subscriptions';
import { Construct } from 'constructs';
import type { Config } from '../../src/config/schema.ts';
import { addToPolicyOrWarn } from '../permissions/resource-policy.ts';
import type { ResourceProps } from '../props.ts';
import { createOrImportRetainedKey } from '../storage/retained-key.ts';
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

/** Two topics: all alarms, and those that page. */
export class AlarmTopics extends Construct {
  readonly all: Topic;
  readonly pages: Topic;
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
    keyPurpose = 'Alarms',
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
        purpose: keyPurpose,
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
  }

  get tell(): SnsAction {
    return new SnsAction(this.all);
  }

  get wake(): SnsAction {
    return new SnsAction(this.pages);
  }
}
