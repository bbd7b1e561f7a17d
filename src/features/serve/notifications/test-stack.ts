import type { MessageTest, Subscription } from '#core/checks/messages.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { NotificationFailed, NotificationRefused } from './channel.ts';
import type { ReceiverTest } from './send-test.ts';

/** Has the stack's watchdog send a test message as it sends a real one. Resolves to the result for each subscriber. */
export async function sendTestThroughStack(ctx: Context, stack: string, only?: string): Promise<ReceiverTest[]> {
  const { network, aws, notify } = ctx.config;
  if (only !== undefined && only !== 'emails')
    throw new UsageError(`a stack does not send to notify.${only}`, 'Leave out --only: see docs/aws/watch.md.');
  if (aws === undefined) throw new UsageError(`the config of ${stack} has no \`aws\``, 'Deploy the stack again.');

  ctx.report({ type: 'progress', message: `asking the watchdog of ${stack} to send a test message` });
  const { requestTestMessage } = await import('#aws/deployment/watchdog.ts');
  const test = await requestTestMessage({ stack, region: aws.region, network, sender: ctx.actor });

  const reason = 'only alarms reach it, and a test raises none: see docs/aws/watch.md#test-the-route';
  const hasPager = notify?.pager !== undefined && only === undefined;
  const skipped: ReceiverTest[] = hasPager ? [{ receiver: 'pager', status: 'skipped', reason }] : [];
  return [...listReceivers(test, notify?.emails ?? []), ...skipped];
}

function listReceivers(test: MessageTest, emails: readonly string[]): ReceiverTest[] {
  if (test.outcome !== 'sent') {
    const { message, remedy } = test.failure;
    const text =
      test.outcome === 'not sent' ? message : `the message was sent, but its receivers are unknown: ${message}`;
    return [{ receiver: 'emails', status: 'failed', error: new NotificationFailed(text, remedy) }];
  }

  const { subscriptions } = test;
  const isSubscribed = (email: string) =>
    subscriptions.some(({ address }) => address?.toLowerCase() === email.toLowerCase());
  const missing = emails.filter((email) => !isSubscribed(email)).map(toMissingReceiver);
  const receivers = [...subscriptions.map(toReceiver), ...missing];
  if (receivers.length > 0) return receivers;

  const error = new UsageError(
    'nobody has subscribed to the stack’s messages',
    'Add `notify: { emails: [ADDRESS] }` to the construct or the config, and deploy.',
  );
  return [{ receiver: 'emails', status: 'failed', error }];
}

function toReceiver({ protocol, address, isConfirmed }: Subscription): ReceiverTest {
  const receiver = address ?? `a subscription by ${protocol}`;
  if (isConfirmed) return { receiver, status: 'sent' };

  const remedy = `Open the link in the mail “AWS Notification - Subscription Confirmation”. ${formatSubscribeAdvice(address)}`;
  return { receiver, status: 'failed', error: new NotificationRefused('the subscription is not confirmed', remedy) };
}

const toMissingReceiver = (email: string): ReceiverTest => ({
  receiver: email,
  status: 'failed',
  error: new NotificationRefused('the subscription has expired or was cancelled', formatSubscribeAdvice(email)),
});

const formatSubscribeAdvice = (email: string = 'ADDRESS'): string =>
  `For a new link, run \`aws sns subscribe --protocol email --notification-endpoint ${quoteShellArg(email)} --topic-arn ARN\` with the stack’s output MessageTopic.`;
