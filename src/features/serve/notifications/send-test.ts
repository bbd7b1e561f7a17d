import * as z from 'zod';
import { getStackName } from '#core/aws/deployed-names.ts';
import { LedgerholdError } from '#core/errors.ts';
import { findUnservedReceivers } from '../../checks/machine/notifications.ts';
import { describeConfig } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { describeError } from '../../shared/errors/describe-error.ts';
import { ErrorJson } from '../../shared/errors/error-json.ts';
import type { Json } from '../../shared/json.ts';
import { UsageError } from '../../shared/usage-error.ts';
import type { Message } from './formats.ts';
import type { Receiver } from './notify.ts';
import { createReceivers } from './receivers.ts';

export const NotifyTestJson = z.object({
  receivers: z.array(
    z.object({
      /** Its key under `notify`. With `--stack`, the address or protocol of a subscription. */
      receiver: z.string(),
      status: z.enum(['sent', 'failed', 'skipped']),
      /** Why it was skipped. */
      reason: z.string().optional(),
      error: ErrorJson.optional(),
    }),
  ),
});

export type ReceiverTest = Omit<Json<typeof NotifyTestJson>['receivers'][number], 'error'> & {
  readonly error?: LedgerholdError;
};

const SENT_BY_SNS = 'SNS sends it, not this machine: run `ledgerhold notify test --stack NAME`';

const SKIP_REASONS: Readonly<Record<string, string>> = {
  deadMansSwitch: 'a ping would report that backups work',
  emails: `without notify.smtp, only ${SENT_BY_SNS}`,
  pager: SENT_BY_SNS,
};

/** Raises and clears the alarm `TEST` at all receivers at once, or only at one. Queues and stores nothing. */
export async function sendTestNotifications(ctx: Context, only?: string): Promise<ReceiverTest[]> {
  const isChosen = (key: string) => only === undefined || key === only;
  const receivers = createReceivers(ctx).filter(([key]) => isChosen(key));
  const unserved = findUnservedReceivers(ctx.config)
    .filter(({ receiver }) => isChosen(receiver))
    .map(
      ({ receiver, text, remedy }): ReceiverTest => ({
        receiver,
        status: 'failed',
        error: new UsageError(text, remedy),
      }),
    );
  if (receivers.length === 0) {
    if (unserved.length > 0) return unserved;
    throw new UsageError(
      `${describeConfig(ctx)} has no ${only === undefined ? 'receiver that this machine sends to' : `notify.${only}`}`,
      ctx.config.aws === undefined
        ? 'Add slack, teams, pagerDuty, webhook, command, or emails with smtp under `notify`: see docs/notifications.md.'
        : `To test the messages of the deployment, run \`ledgerhold notify test --stack ${getStackName(ctx.config.network, { group: 1 })}\`.`,
    );
  }
  ctx.report({ type: 'progress', message: `sending to ${receivers.map(([key]) => key).join(', ')}` });
  const tested = await Promise.all(receivers.map(([key, receiver]) => testReceiver(ctx, key, receiver)));
  const skipped = Object.keys(ctx.config.notify ?? {}).flatMap((receiver): ReceiverTest[] => {
    const reason = SKIP_REASONS[receiver];
    const isTested = [...tested, ...unserved].some((each) => each.receiver === receiver);
    return reason === undefined || isTested || !isChosen(receiver) ? [] : [{ receiver, status: 'skipped', reason }];
  });
  return [...tested, ...unserved, ...skipped];
}

async function testReceiver(ctx: Context, key: string, receiver: Receiver): Promise<ReceiverTest> {
  const createMessage = (state: Message['state'], what: string): Message => ({
    format: 'ledgerhold/notice/1',
    network: ctx.config.network,
    node: 'ledgerhold',
    alarm: 'TEST',
    level: 'notify',
    state,
    at: ctx.clock.now().toISOString(),
    means: 'Notifications reach you. Nothing is wrong.',
    what,
    runbook: 'docs/notifications.md',
  });
  try {
    await receiver.send(createMessage('raised', `${ctx.actor} ran \`ledgerhold notify test\``), ctx.signal);
    await receiver.send(createMessage('cleared', 'the test is over'), ctx.signal);
    return { receiver: key, status: 'sent' };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return { receiver: key, status: 'failed', error };
  }
}

export const toNotifyTestJson = (tests: readonly ReceiverTest[]): Json<typeof NotifyTestJson> => ({
  receivers: tests.map(({ error, ...test }) => ({ ...test, ...(error && { error: describeError(error) }) })),
});
