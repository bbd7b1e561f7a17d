import { readSecret } from '#config/secrets.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { pause } from '#local/timers.ts';
import { type Secret, ServiceUrl } from '#protocols/schema/values.ts';
import type { Context } from '../../shared/context.ts';
import { resolveProgramPath } from '../../shared/system/paths.ts';
import { NotificationRefused } from './channel.ts';
import { createEmailReceiver } from './email.ts';
import { type Message, toPagerDutyEvent, toSlackMessage, toTeamsMessage } from './formats.ts';
import { createCommandChannel, createWebhookChannel, postJson, type Receiver } from './notify.ts';

const PAGERDUTY_URL = 'https://events.pagerduty.com/v2/enqueue';

/** These services answer at once. */
const SERVICE_TIMEOUT_MS = 10_000;

type ReceiverContext = Pick<Context, 'config' | 'secrets' | 'path' | 'childEnv' | 'clock'> &
  Partial<Pick<Context, 'report'>>;

/** The receivers that this machine sends to, each with its key under `notify`. Reads no secret yet. */
export function createReceivers(ctx: ReceiverContext, timeoutMs = SERVICE_TIMEOUT_MS): [string, Receiver][] {
  const { command, webhook, slack, teams, pagerDuty, emails, smtp } = ctx.config.notify ?? {};
  const receivers: [string, Receiver][] = [];
  const addService = (key: string, name: string, place: string | Secret, format: (message: Message) => unknown) => {
    const send: Receiver['send'] = async (message, signal) => {
      const url = await readUrl(ctx, key, place);
      const http = createGuardedHttp(createOriginAllowlist([url]), { totalMs: timeoutMs });
      await postJson({ url, http, pause, key }, await format(message), signal);
    };
    receivers.push([key, { name, send }]);
  };
  if (command !== undefined) {
    const [program = '', ...rest] = command;
    const argv = [resolveProgramPath(program, ctx.path), ...rest];
    receivers.push(['command', createCommandChannel({ argv, cwd: ctx.path('.'), env: ctx.childEnv })]);
  }
  if (webhook !== undefined) {
    const { url, secret } = webhook;
    const http = createGuardedHttp(createOriginAllowlist([url]));
    const signing = secret === undefined ? {} : { secret: () => readSecret(secret, ctx.secrets) };
    receivers.push(['webhook', createWebhookChannel({ url, http, clock: ctx.clock, pause, ...signing })]);
  }
  if (slack !== undefined) addService('slack', 'Slack', slack.url, toSlackMessage);
  if (teams !== undefined) addService('teams', 'Teams', teams.url, toTeamsMessage);
  if (pagerDuty !== undefined) {
    addService('pagerDuty', 'PagerDuty', pagerDuty.url ?? PAGERDUTY_URL, async (message) =>
      toPagerDutyEvent(message, await readSecret(pagerDuty.routingKey, ctx.secrets)),
    );
  }
  if (emails !== undefined && smtp !== undefined) {
    const { password } = smtp;
    const readPassword = async () => password && readSecret(password, ctx.secrets);
    const warn = (message: string) => ctx.report?.({ type: 'warning', message });
    receivers.push(['emails', createEmailReceiver(smtp, emails, readPassword, warn)]);
  }
  return receivers;
}

/** A digest of where a receiver's notifications go. Asks no other service, so a start does not depend on one. */
export async function readAddressDigest(ctx: ReceiverContext, key: string): Promise<string> {
  const { command, webhook, slack, teams, pagerDuty, emails } = ctx.config.notify ?? {};
  const lists: Readonly<Record<string, readonly (string | Secret | undefined)[] | undefined>> = {
    command,
    emails,
    webhook: [webhook?.url],
    slack: [slack?.url],
    teams: [teams?.url],
    pagerDuty: [pagerDuty?.url, pagerDuty?.routingKey],
  };
  const read = async (part: string | Secret | undefined) =>
    typeof part === 'object' ? (part.secretsManager ?? readSecret(part, ctx.secrets)) : part;
  return sha256(Buffer.from(JSON.stringify(await Promise.all((lists[key] ?? []).map(read))))).slice(0, 16);
}

async function readUrl(ctx: ReceiverContext, key: string, place: string | Secret): Promise<string> {
  if (typeof place === 'string') return place;
  const url = ServiceUrl.safeParse((await readSecret(place, ctx.secrets)).trim());
  if (url.success) return url.data;
  throw new NotificationRefused(
    `the secret of notify.${key}.url is not a web address`,
    'Put the whole address of the webhook there, from https:// on, without a user or password.',
  );
}
