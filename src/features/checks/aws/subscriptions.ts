/** Whether SNS delivers to the receivers of a deployment. `doctor` and `notify test` share this. */

import type { Config } from '#config/schema.ts';
import type { SubscribedTopic, Subscription } from '#core/checks/messages.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';

/** A receiver that misses notifications. */
export interface MissedReceiver {
  /** An email address, or `pager`. */
  readonly receiver: string;
  readonly text: string;
  readonly remedy: string;
}

const CONTENTS = { alarms: 'alarms', pages: 'pages', messages: 'messages with causes' } as const;

/** Each address needs the topics of the alarms and of the messages, and a pager that of the pages. */
export function findMissedReceivers(topics: readonly SubscribedTopic[], emails: readonly string[]): MissedReceiver[] {
  return topics.flatMap((topic) =>
    topic.kind === 'pages' ? checkPager(topic) : emails.flatMap((email) => checkAddress(topic, email)),
  );
}

function checkAddress({ kind, arn, subscriptions }: SubscribedTopic, email: string): MissedReceiver[] {
  const own = subscriptions.filter(({ address }) => address?.toLowerCase() === email.toLowerCase());
  if (own.some(({ isConfirmed }) => isConfirmed)) return [];

  const subscribe = formatSubscribeCommand(arn, 'email', email);
  const remedy = `Open the link in the mail “AWS Notification - Subscription Confirmation”. For a new link, run \`${subscribe}\`.`;
  return [{ receiver: email, text: describeSubscription(kind, own), remedy }];
}

/** A pager's URL is a secret, so it is known only by its protocol. */
function checkPager({ kind, arn, subscriptions }: SubscribedTopic): MissedReceiver[] {
  const own = subscriptions.filter(({ protocol }) => protocol.startsWith('http'));
  if (own.length > 0 && own.every(({ isConfirmed }) => isConfirmed)) return [];

  const subscribe = formatSubscribeCommand(arn, 'https', 'URL');
  const remedy = `Check that the URL of \`notify.pager\` is current and confirms subscriptions of SNS. Then run \`${subscribe}\`.`;
  return [{ receiver: 'pager', text: describeSubscription(kind, own), remedy }];
}

function describeSubscription(kind: SubscribedTopic['kind'], own: readonly Subscription[]): string {
  const state = own.length === 0 ? 'has expired or was cancelled' : 'is not confirmed, or SNS has suspended it';
  return `the subscription to the ${CONTENTS[kind]} ${state}`;
}

const formatSubscribeCommand = (arn: string, protocol: string, endpoint: string): string =>
  `aws sns subscribe --region ${arn.split(':')[3]} --topic-arn ${arn} --protocol ${protocol} --notification-endpoint ${quoteShellArg(endpoint)}`;

interface SecondVaultReceivers {
  readonly missed: readonly MissedReceiver[];
  /** Why the subscriptions were not checked, and how to check them. */
  readonly unchecked?: string;
}

/**
 * The second vault's stack has topics of its own, which only credentials of its account can read. `first`: the topics
 * of the first account. Rejects with `StackUnreadable` or `MessageTopicUnavailable`.
 */
export async function checkSecondVaultReceivers(
  config: Config,
  first: readonly SubscribedTopic[],
): Promise<SecondVaultReceivers> {
  const { bucket = '', account, region, endpoint } = config.secondVault?.s3 ?? {};
  const emails = config.notify?.emails ?? [];
  const hasPager = first.some(({ kind }) => kind === 'pages');
  const hasStack = account !== undefined && region !== undefined && endpoint === undefined;
  if (!hasStack || (emails.length === 0 && !hasPager)) return { missed: [] };

  if (account !== config.aws?.account) {
    const unchecked = `the second vault’s topics are in the account ${account}. With its credentials, \`aws sns list-subscriptions --region ${region}\` must show two confirmed subscriptions for each address, and one for a pager`;
    return { missed: [], unchecked };
  }

  const { listSecondVaultTopics } = await import('#aws/deployment/stack-topics.ts');
  const { stack, topics } = await listSecondVaultTopics(bucket, region);
  const used = topics.filter(({ kind }) => kind !== 'pages' || hasPager);
  const missed = findMissedReceivers(used, emails);
  return { missed: missed.map((each) => ({ ...each, text: `in ${stack}, ${each.text}` })) };
}
