import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { addAbortListener } from 'node:events';
import { LedgerholdError } from '#core/errors.ts';
import type { Clock } from '#core/ports.ts';
import { markPushback, type Pushback, readPushback } from '#io/async/pushback.ts';
import { withRetry } from '#io/async/retry.ts';
import { diagnoseGatewayAnswer } from '#io/http/gateway.ts';
import type { Http, HttpCall } from '#io/http/http.ts';
import { RequestTimedOut } from '#io/http/http-errors.ts';
import { startAbortTimer } from '#local/timers.ts';
import { type Channel, type Delivery, NotificationFailed, NotificationRefused } from './channel.ts';
import type { Message } from './formats.ts';

export { NotificationFailed };

export interface Receiver extends Pick<Channel, 'name' | 'recipients'> {
  /** Rejects with a `LedgerholdError`; with `NotificationRefused` if sending the same again will not help. */
  readonly send: (message: Message, signal: AbortSignal, delivery?: Delivery) => Promise<void>;
}

/** After this time a command is killed. */
const COMMAND_TIMEOUT_SECONDS = 60;

/** The only variables that a command gets from our environment, which may hold secrets. */
const INHERITED_VARIABLES = ['PATH', 'HOME', 'LANG', 'TZ', 'TMPDIR'] as const;

export interface NotifyCommandOptions {
  /** Program and arguments, without a shell. */
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Runs a program with the notification as one line of JSON on its stdin, and as LEDGERHOLD_ALARM, _LEVEL, _STATE, _NETWORK,
 * _NODE and _WHAT in its environment. The program must exit with status 0 within a minute.
 */
export function createCommandChannel(options: NotifyCommandOptions): Receiver {
  const [program = ''] = options.argv;
  return {
    name: `the command ${program}`,
    send: async (notification, signal) => {
      const timeout = new NotificationFailed(
        `${program} has not ended after ${COMMAND_TIMEOUT_SECONDS} s`,
        CHECK_COMMAND,
      );
      const limit = startAbortTimer(COMMAND_TIMEOUT_SECONDS, timeout);
      await runNotifyCommand(options, notification, AbortSignal.any([signal, limit.signal])).finally(limit.clear);
    },
  };
}

const CHECK_COMMAND = 'Run the command of `notify.command` by hand, with a line of JSON on its stdin.';

const toCommandEnvironment = ({ alarm, level, state, network, node, what }: Message): Record<string, string> => ({
  LEDGERHOLD_ALARM: alarm,
  LEDGERHOLD_LEVEL: level,
  LEDGERHOLD_STATE: state,
  LEDGERHOLD_NETWORK: network,
  LEDGERHOLD_NODE: node,
  // The environment allows no NUL, and about 100 kB in all.
  LEDGERHOLD_WHAT: what.replaceAll('\0', ' ').slice(0, 2000),
});

async function runNotifyCommand(
  { argv: [program = '', ...args], cwd, env: ownEnv }: NotifyCommandOptions,
  notification: Message,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted();
  const inherited = INHERITED_VARIABLES.flatMap((name) => (ownEnv[name] === undefined ? [] : [[name, ownEnv[name]]]));
  const env = { ...Object.fromEntries(inherited), ...toCommandEnvironment(notification) };
  const child = spawn(program, args, { cwd, env, stdio: ['pipe', 'ignore', 'pipe'], shell: false });
  using _onAbort = addAbortListener(signal, () => child.kill('SIGKILL'));
  const ended = Promise.withResolvers<string>();
  let stderr = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    stderr = (stderr + text).slice(-500);
  });
  child.on('error', (error) => ended.resolve(error.message));
  // Listen for `exit`, not `close`: `close` waits for stderr, which a child of the program may keep open.
  child.on('exit', (code, by) => ended.resolve(code === 0 ? '' : `it exited with ${by ?? code}: ${stderr.trim()}`));
  // Ignore write errors such as EPIPE: the program may exit without reading its stdin.
  child.stdin.on('error', () => {});
  child.stdin.end(`${JSON.stringify(notification)}\n`);
  const failure = await ended.promise;
  child.stderr.destroy();
  signal.throwIfAborted();
  if (failure !== '') throw new NotificationFailed(`${program} failed: ${failure}`, CHECK_COMMAND);
}

export interface WebhookOptions extends Omit<CallOptions, 'key'> {
  /** Reads the signing secret. Called for each notification, so that a changed secret takes effect at once. */
  readonly secret?: () => Promise<string>;
  readonly clock: Clock;
}

/**
 * Posts the notification as JSON. With a secret, `ledgerhold-signature` is the HMAC-SHA256, in hex, over the value of
 * `ledgerhold-timestamp` (Unix time, seconds), a full stop, and the body.
 */
export function createWebhookChannel({ url, secret, http, clock, pause }: WebhookOptions): Receiver {
  return {
    name: 'the webhook',
    send: async (notification, signal) => {
      const body = JSON.stringify(notification);
      const key = await secret?.();
      await callHttpWithRetry({ http, pause, url, key: 'webhook' }, signal, () => {
        const timestamp = String(Math.floor(clock.now().getTime() / 1000));
        const headers = { 'content-type': 'application/json', 'ledgerhold-timestamp': timestamp };
        const signature = key === undefined ? {} : { 'ledgerhold-signature': signWebhookBody(key, timestamp, body) };
        return { method: 'POST', body, headers: { ...headers, ...signature } };
      });
    },
  };
}

/** Computes the signature of a webhook call. The receiver computes the same value to verify the call. */
export const signWebhookBody = (secret: string, timestamp: string, body: string): string =>
  createHmac('sha256', secret).update(`${timestamp}.${body}`).digest('hex');

/** Fetches the URL of a dead man's switch, whose server raises an alarm if no call comes. */
export const pingDeadMansSwitch = (options: Omit<CallOptions, 'key'>, signal: AbortSignal): Promise<void> =>
  callHttpWithRetry({ ...options, key: 'deadMansSwitch' }, signal, () => ({}));

export const postJson = (options: CallOptions, body: unknown, signal: AbortSignal): Promise<void> =>
  callHttpWithRetry(options, signal, () => ({
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  }));

export interface CallOptions {
  /** The receiver's key under `notify`, for errors. */
  readonly key: string;
  readonly url: string;
  readonly http: Http;
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
}

/** Seconds between attempts. */
const RETRY_DELAYS = [1, 5] as const;
/** How long a rate limit may hold up `serve`. */
const PATIENCE_SECONDS = 10;

/** Does not repeat a call that timed out, because `serve` would wait three times as long. The next pass tries again. */
async function callHttpWithRetry(options: CallOptions, signal: AbortSignal, buildCall: () => HttpCall): Promise<void> {
  let failure: CallFailure | undefined;
  const callOnce = async () => {
    failure = await findCallFailure(options, buildCall(), signal);
    if (failure === undefined) return;
    // The message leaves out the URL's path, which is often a secret.
    const message = `${new URL(options.url).origin} did not accept a call: ${failure.why}`;
    if (failure.kind === 'refused') throw new NotificationRefused(message, failure.remedy);
    throw markPushback(new NotificationFailed(message, failure.remedy), failure.pushback);
  };
  await withRetry(callOnce, {
    delays: RETRY_DELAYS,
    patienceSeconds: PATIENCE_SECONDS,
    pause: (seconds) => options.pause(seconds, signal),
    isRetryable: (error) => error instanceof NotificationFailed && failure?.kind === 'transient',
  });
}

interface CallFailure {
  readonly kind: 'refused' | 'transient' | 'timeout';
  readonly why: string;
  readonly remedy: string;
  readonly pushback?: Pushback | undefined;
}

async function findCallFailure(
  { url, http, key }: CallOptions,
  call: HttpCall,
  signal: AbortSignal,
): Promise<CallFailure | undefined> {
  try {
    const response = await http(url, { ...call, signal, name: 'it' });
    const { status, body } = response;
    if (status >= 200 && status < 300) return undefined;

    // Receivers report their own errors in JSON with only a message, as some gateways do.
    const gateway = body.toString('utf8', 0, 1) === '{' ? undefined : diagnoseGatewayAnswer(response);
    const why = gateway?.text ?? `it answered ${status}${quoteErrorCode(body)}`;
    if (status >= 500 || status === 429 || status === 408) {
      const remedy = gateway?.remedy ?? `Check the state of the service of \`notify.${key}\`, and try again.`;
      return { kind: 'transient', why, remedy, pushback: readPushback(response) };
    }
    const remedy = `Check that the address and secret of \`notify.${key}\` are current, and that the receiver takes this format. Then run \`ledgerhold notify test\`.`;
    return { kind: 'refused', why, remedy: gateway === undefined ? remedy : `${gateway.remedy} ${remedy}` };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    const remedy = `Check the address of \`notify.${key}\`, and that it can be reached from here.`;
    const kind = error.kind === 'external' ? 'transient' : 'refused';
    return { kind: error instanceof RequestTimedOut ? 'timeout' : kind, why: error.message, remedy };
  }
}

/** Quotes only an answer of a few plain words, such as Slack's `no_service`: another may repeat the secret address. */
function quoteErrorCode(body: Buffer): string {
  const text = body.toString('utf8', 0, 100).trim();
  return /^[a-z][a-z_ ]{0,59}$/i.test(text) ? ` (${text})` : '';
}
