import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { defineError, LedgerholdError } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';
import type { Http, HttpCall } from '../../io/http.ts';
import { withRetry } from '../../io/retry.ts';
import { startAbortTimer } from '../../local/timers.ts';
import { type Channel, type Notification, NotificationRefused } from './alarm-board.ts';

/** A notification was not accepted. It is sent again later. */
export const NotificationFailed = defineError('NotificationFailed', 'external');

/** After this time a command is killed. */
const COMMAND_TIMEOUT_SECONDS = 60;

/** The only variables that a command gets from our environment, which may hold secrets. */
const INHERITED_VARIABLES = ['PATH', 'HOME', 'LANG', 'TZ', 'TMPDIR'] as const;

export interface CommandOptions {
  /** Program and arguments, without a shell. */
  readonly argv: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Runs a program with the notification as one line of JSON on its stdin, and as LEDGERHOLD_ALARM, _STATE, _NETWORK, _NODE
 * and _WHAT in its environment. The program must exit with status 0 within a minute.
 */
export function createCommandChannel({ argv: [program = '', ...args], cwd, env }: CommandOptions): Channel {
  const inherited = Object.fromEntries(
    INHERITED_VARIABLES.flatMap((name) => (env[name] === undefined ? [] : [[name, env[name]]])),
  );
  return {
    name: `the command ${program}`,
    send: async (notification, signal) => {
      const timeout = new NotificationFailed(
        `${program} has not ended after ${COMMAND_TIMEOUT_SECONDS} s`,
        CHECK_COMMAND,
      );
      const limit = startAbortTimer(COMMAND_TIMEOUT_SECONDS, timeout);
      const giveUp = AbortSignal.any([signal, limit.signal]);
      try {
        await runNotifyCommand(
          program,
          args,
          { cwd, env: { ...inherited, ...toCommandEnvironment(notification) } },
          notification,
          giveUp,
        );
      } finally {
        limit.clear();
      }
    },
  };
}

const CHECK_COMMAND = 'Run the command of `notify.command` by hand, with a line of JSON on its stdin.';

const toCommandEnvironment = ({ alarm, state, network, node, what }: Notification): Record<string, string> => ({
  LEDGERHOLD_ALARM: alarm,
  LEDGERHOLD_STATE: state,
  LEDGERHOLD_NETWORK: network,
  LEDGERHOLD_NODE: node,
  // The environment allows no NUL, and about 100 kB in all.
  LEDGERHOLD_WHAT: what.replaceAll('\0', ' ').slice(0, 2000),
});

async function runNotifyCommand(
  program: string,
  args: readonly string[],
  options: { readonly cwd: string; readonly env: Record<string, string> },
  notification: Notification,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted();
  const child = spawn(program, args, { ...options, stdio: ['pipe', 'ignore', 'pipe'], shell: false });
  const killNotifyProcess = () => child.kill('SIGKILL');
  signal.addEventListener('abort', killNotifyProcess, { once: true });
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
  signal.removeEventListener('abort', killNotifyProcess);
  child.stderr.destroy();
  signal.throwIfAborted();
  if (failure !== '') throw new NotificationFailed(`${program} failed: ${failure}`, CHECK_COMMAND);
}

export interface WebhookOptions {
  readonly url: string;
  /** Reads the signing secret. Called for each notification, so that a changed secret takes effect at once. */
  readonly secret?: () => Promise<string>;
  readonly http: Http;
  readonly clock: Clock;
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
}

/**
 * Posts the notification as JSON. With a secret, `ledgerhold-signature` is the HMAC-SHA256, in hex, over the value of
 * `ledgerhold-timestamp` (Unix time, seconds), a full stop, and the body.
 */
export function createWebhookChannel({ url, secret, http, clock, pause }: WebhookOptions): Channel {
  return {
    name: 'the webhook',
    send: async (notification, signal) => {
      const body = JSON.stringify(notification);
      const key = await secret?.();
      await callHttpWithRetry({ http, pause, url }, signal, () => {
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
export const pingDeadMansSwitch = (options: CallOptions, signal: AbortSignal): Promise<void> =>
  callHttpWithRetry(options, signal, () => ({}));

export interface CallOptions {
  readonly url: string;
  readonly http: Http;
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
}

/** Seconds between attempts. Three calls of at most 30 s take at most 96 s in all. */
const RETRY_DELAYS = [1, 5] as const;

const callHttpWithRetry = (options: CallOptions, signal: AbortSignal, buildCall: () => HttpCall): Promise<void> =>
  withRetry(() => callHttpOnceOrThrow(options, { ...buildCall(), signal }, signal), {
    delays: RETRY_DELAYS,
    pause: (seconds) => options.pause(seconds, signal),
    isRetryable: (error) => error instanceof NotificationFailed,
  });

/** Rejects with `NotificationFailed` if a retry may succeed, and else with `NotificationRefused`. */
async function callHttpOnceOrThrow({ url, http }: CallOptions, call: HttpCall, signal: AbortSignal): Promise<void> {
  const failure = await findCallFailure(url, http(url, call), signal);
  if (failure === undefined) return;
  // The message leaves out the URL's path, which is often a secret.
  const message = `${new URL(url).origin} did not accept a call: ${failure.why}`;
  const Failure = failure.isRetryable ? NotificationFailed : NotificationRefused;
  throw new Failure(message, 'Check the address under `notify`, and that it can be reached from here.');
}

async function findCallFailure(
  url: string,
  response: ReturnType<Http>,
  signal: AbortSignal,
): Promise<{ why: string; isRetryable: boolean } | undefined> {
  try {
    const { status } = await response;
    if (status >= 200 && status < 300) return undefined;
    return { why: `it answered ${status}`, isRetryable: status >= 500 || status === 429 || status === 408 };
  } catch (error) {
    signal.throwIfAborted();
    if (!(error instanceof LedgerholdError)) throw error;
    const { origin, pathname } = new URL(url);
    return { why: error.message.replaceAll(`${origin}${pathname}`, 'it'), isRetryable: error.kind === 'external' };
  }
}
