import type { Topic } from 'aws-cdk-lib/aws-sns';
import { Construct } from 'constructs';
import { getDashboardName } from '#core/aws/deployed-names.ts';
import { TOPIC_VARIABLES, WATCHDOG_OUTPUT } from '#core/checks/messages.ts';
import { addStackOutput } from '../app/aws-target.ts';
import { addRolePermission } from '../permissions/grants.ts';
import type { ResourceProps } from '../props.ts';
import type { Storage } from '../storage/storage.ts';
import { AlarmTopics, type Listeners } from './topics.ts';
import { Watchdog } from './watchdog.ts';

export interface WatchProps {
  readonly storage: Storage;
  readonly listeners: Listeners;
  /** The topics of your own app. Default: new ones. */
  readonly own?: ResourceProps | undefined;
}

/** The watchdog of a network and the topics of its alarms and messages. */
export class Watch extends Construct {
  readonly watchdog: Watchdog;
  readonly topics: AlarmTopics;
  readonly messageTopic: Topic;

  constructor(scope: Construct, id: string, { storage, listeners, own }: WatchProps) {
    super(scope, id);
    this.topics = new AlarmTopics(this, 'Topics', storage.network, listeners, own);
    this.topics.dashboardName = getDashboardName(storage.network, storage.namedRegion);

    this.messageTopic = this.topics.messages;
    this.watchdog = new Watchdog(this, storage, this.messageTopic.topicArn);
    this.topics.allowSendingMessages(this.watchdog.role);
    this.#allowListingSubscriptions(listeners);
    this.topics.explainer.addLogs('WATCHDOG_SILENT', this.watchdog.lambda);

    addStackOutput(this, WATCHDOG_OUTPUT, this.watchdog.lambda.functionArn);
    addStackOutput(this, 'MessageTopic', this.messageTopic.topicArn);
  }

  /** The stack's config omits the pager's URL, so the variable tells the command line that there is a pager. */
  #allowListingSubscriptions({ pager }: Listeners): void {
    const { all, pages, messages } = this.topics;
    const { lambda, role } = this.watchdog;
    lambda.addEnvironment(TOPIC_VARIABLES.alarms, all.topicArn);
    if (pager !== undefined) lambda.addEnvironment(TOPIC_VARIABLES.pages, pages.topicArn);

    const listed = pager === undefined ? [messages, all] : [messages, all, pages];
    addRolePermission(role, {
      because: 'It tells `doctor` and `notify test` who has subscribed.',
      actions: ['sns:ListSubscriptionsByTopic'],
      resources: listed.map(({ topicArn }) => topicArn),
    });
  }
}
