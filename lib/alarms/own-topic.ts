import { Aspects, Stack } from 'aws-cdk-lib';
import { AnyPrincipal, type IPrincipal, PolicyStatement } from 'aws-cdk-lib/aws-iam';
import { type CfnTopicPolicy, type ITopic, TopicPolicy } from 'aws-cdk-lib/aws-sns';
import type { Construct } from 'constructs';

/** What SNS allows the owner's account, and services that act for it, on a topic that was given no policy. */
const DEFAULT_ACTIONS = [
  'GetTopicAttributes',
  'SetTopicAttributes',
  'AddPermission',
  'RemovePermission',
  'DeleteTopic',
  'Subscribe',
  'ListSubscriptionsByTopic',
  'Publish',
];

/**
 * Lets `publisher` publish to a topic of the user's app, and takes no right from anybody else. A topic has one policy,
 * and each new one replaces it. So this waits until synthesis, when it is known whether the app has defined one.
 */
export function addPublisher(scope: Construct, topic: ITopic, publisher: IPrincipal): void {
  let isAdded = false;
  Aspects.of(scope).add({
    visit: () => {
      if (isAdded) return;
      isAdded = true;
      const resources = [topic.topicArn];
      const publish = () => new PolicyStatement({ principals: [publisher], actions: ['sns:Publish'], resources });
      const policies = listPolicies(topic);
      for (const { document } of policies) document.addStatements(publish());
      if (policies.length > 0) return;
      topic.addToResourcePolicy(publish());
      topic.addToResourcePolicy(buildDefaultStatement(topic));
    },
  });
}

const listPolicies = ({ node, topicArn }: ITopic): TopicPolicy[] =>
  node.root.node
    .findAll()
    .filter((each) => each instanceof TopicPolicy)
    .filter((policy) => (policy.node.defaultChild as CfnTopicPolicy).topics.includes(topicArn));

const buildDefaultStatement = (topic: ITopic): PolicyStatement =>
  new PolicyStatement({
    principals: [new AnyPrincipal()],
    actions: DEFAULT_ACTIONS.map((action) => `sns:${action}`),
    resources: [topic.topicArn],
    conditions: { StringEquals: { 'AWS:SourceOwner': Stack.of(topic).account } },
  });
