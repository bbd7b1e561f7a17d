import type { Config } from '#config/schema.ts';
import type { SubscribedTopic, Subscription } from '#core/checks/messages.ts';
import { readOrElse } from '#core/errors.ts';
import { checkSecondVaultReceivers, findMissedReceivers, type MissedReceiver } from '../../checks/aws/subscriptions.ts';
import type { Context } from '../../shared/context.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { NotificationFailed, NotificationRefused } from './channel.ts';
import type { ReceiverTest } from './send-test.ts';

/**
 * Has the stack's watchdog send a test message as it sends a real one, and checks the subscriptions to the alarms too.
 * Resolves to the result for each receiver.
 */
export async function sendTestThroughStack(ctx: Context, stack: string, only?: string): Promise<ReceiverTest[]> {
  const { network, aws } = ctx.config;
  if (only !== undefined && only !== 'emails')
    throw new UsageError(`a stack does not send to notify.${only}`, 'Leave out --only: see docs/aws/watch.md.');
  if (aws === undefined) throw new UsageError(`the config of ${stack} has no \`aws\``, 'Deploy the stack again.');

  ctx.report({ type: 'progress', message: `asking the watchdog of ${stack} to send a test message` });
  const { requestTestMessage } = await import('#aws/deployment/watchdog.ts');
  const { test, topics } = await requestTestMessage({ stack, region: aws.region, network, sender: ctx.actor });

  if (test.outcome !== 'sent') {
    const { message, remedy } = test.failure;
    const text =
      test.outcome === 'not sent' ? message : `the message was sent, but its receivers are unknown: ${message}`;
    return [{ receiver: 'emails', status: 'failed', error: new NotificationFailed(text, remedy) }];
  }

  const results = await listReceivers(ctx.config, test.subscriptions, topics);
  return results.filter(({ receiver }) => only === undefined || receiver !== 'pager');
}

/** `ofMessages`: the subscriptions to which the test was sent. `topics` is undefined for a stack of an earlier release. */
async function listReceivers(
  config: Config,
  ofMessages: readonly Subscription[],
  topics: readonly SubscribedTopic[] | undefined,
): Promise<ReceiverTest[]> {
  const emails = config.notify?.emails ?? [];
  const arn = `arn:aws:sns:${config.aws?.region}:ACCOUNT:MESSAGE_TOPIC`;
  const known = topics ?? [{ kind: 'messages', arn, subscriptions: [...ofMessages] } as const];

  // An address that was subscribed by hand may want only the messages.
  const isInConfig = (address: string) => emails.some((email) => email.toLowerCase() === address.toLowerCase());
  const others = ofMessages.flatMap(({ address }) => (address === undefined || isInConfig(address) ? [] : address));
  const messageTopics = known.filter(({ kind }) => kind === 'messages');
  const second = await readOrElse(
    () => checkSecondVaultReceivers(config, known),
    ({ message, remedy }) => ({ missed: [], unchecked: `${message}. ${remedy}` }),
  );
  const missed = [
    ...findMissedReceivers(known, emails),
    ...findMissedReceivers(messageTopics, others),
    ...second.missed,
  ];

  const isMissed = (name: string) => missed.some(({ receiver }) => receiver.toLowerCase() === name.toLowerCase());
  const reached = ofMessages.map(toReceiver).filter(({ receiver }) => !isMissed(receiver));
  const hasWorkingPager = known.some(({ kind }) => kind === 'pages') && !isMissed('pager');

  const results = [...reached, ...missed.map(toFailure)];
  if (ofMessages.length === 0 && emails.length === 0) results.push(toNobodySubscribed());
  if (hasWorkingPager) results.push({ receiver: 'pager', status: 'skipped', reason: PAGER_SKIPPED });
  if (topics === undefined) results.push({ receiver: 'alarms', status: 'skipped', reason: STACK_TOO_OLD });
  if (second.unchecked !== undefined)
    results.push({ receiver: 'second vault', status: 'skipped', reason: second.unchecked });
  return results;
}

const PAGER_SKIPPED = 'its subscription is confirmed, but a test pages nobody: see docs/aws/watch.md#test-the-route';
const STACK_TOO_OLD = 'to check the subscriptions to the alarms, deploy the stack with this version of Ledgerhold';

function toReceiver({ protocol, address, isConfirmed }: Subscription): ReceiverTest {
  const receiver = address ?? `a subscription by ${protocol}`;
  if (isConfirmed) return { receiver, status: 'sent' };

  const remedy = 'Confirm it, or subscribe again to the stack’s output MessageTopic.';
  return toFailure({ receiver, text: 'the subscription is not confirmed', remedy });
}

const toFailure = ({ receiver, text, remedy }: MissedReceiver): ReceiverTest => ({
  receiver,
  status: 'failed',
  error: new NotificationRefused(text, remedy),
});

const toNobodySubscribed = (): ReceiverTest => ({
  receiver: 'emails',
  status: 'failed',
  error: new UsageError(
    'nobody has subscribed to the stack’s messages',
    'Add `notify: { emails: [ADDRESS] }` to the construct or the config, and deploy.',
  ),
});
