import type { Readable, Writable } from 'node:stream';
import { getErrorMessage } from '#core/errors.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { MAX_FRAME_BYTES } from '../wire.ts';
import { freeGrownBytes } from './growing-buffer.ts';
import {
  createMessageSplitter,
  MessageTooLarge,
  parseMessage,
  type RpcMessage,
  serializeLogMessage,
  serializeMessage,
} from './messages.ts';
import { parseRequestWithoutStatements } from './parse-request.ts';

/** A process that answers `db_write`. */
export interface Worker {
  readonly input: Writable;
  readonly output: Readable;
  /** Resolves to the exit reason, however the process ended. */
  readonly ended: Promise<string>;
  kill(): void;
}

export interface SupervisorOptions {
  /** The streams from and to lightningd. */
  readonly input: Readable;
  readonly output: Writable;
  /** `isCompared`: a replica has accepted a write from this lightningd process, so its database is the newest. */
  readonly startWorker: (isCompared: boolean) => Worker;
  /** Waits before a worker is restarted. */
  readonly pause: (ms: number) => Promise<unknown>;
  /** Whether a stopping lightningd waits only for this plugin. If absent, the plugin runs until its input closes. */
  readonly isLastPlugin?: () => boolean;
  readonly maxRequestBytes?: number;
  /** The version of Ledgerhold. Only a probe is told, because lightningd has no such field. */
  readonly release?: string | undefined;
  /** Called before the manifest is sent to lightningd, but not for a probe. If it throws, the plugin gives up. */
  readonly onStart?: () => void;
  /** Called at the first write, which a `lightningd --help` never sends. Returns warnings for lightningd's log. */
  readonly onFirstWrite?: () => readonly string[];
}

/** `failed`: the plugin has given up, although lightningd may still commit. */
export type PluginEnd = 'planned' | 'failed';

/** The id with which `lightning check` asks for the manifest. */
export const PROBE_ID = 'check';

/**
 * Registers only the `db_write` hook: any other hook could be called while lightningd waits for a write. Without the
 * `shutdown` subscription, a stopping lightningd drops the plugin at once, yet keeps operating its channels until the
 * other plugins have exited.
 */
const MANIFEST = {
  options: [
    {
      name: REQUIRED_OPTION,
      type: 'flag',
      description: 'Keeps lightningd from starting without the Ledgerhold plugin',
    },
  ],
  rpcmethods: [],
  subscriptions: ['shutdown'],
  hooks: [{ name: 'db_write' }],
  dynamic: false,
  nonnumericids: true,
};

const MAX_BACKOFF_MS = 10_000;
/** How often a stopping plugin checks whether it is the last one. */
const STOP_POLL_MS = 100;
/** How long the plugin waits for the replica to record that lightningd has stopped. */
const STOP_REPORT_TIMEOUT_MS = 2000;
/** The id and method of the request that makes the worker report the stop to the replica. */
export const REPORT_STOP = 'report_stop';

/** The largest JSON request that surely fits one frame to the replica: encoding adds at most a byte per statement. */
const MAX_REQUEST_BYTES = (MAX_FRAME_BYTES / 16) * 15;

/** The message for a change too large to replicate. An upgrade of lightningd can write millions of rows at once. */
const describeOversizedChange = (sizeBytes: number): string =>
  `a change of ${formatBytes(sizeBytes)} is too large for the replica, so lightningd exits without committing it. If you have just updated lightningd: remove the line \`${REQUIRED_OPTION}\` from its config, and start it once with \`--offline --disable-plugin=PATH\`, where PATH is that of \`important-plugin=\`. When it runs, stop it, run \`ledgerhold lightning setup --install\`, and start it as usual.`;

/**
 * Relays messages between lightningd and a worker. Holds each write until the worker has answered it, and resends it to
 * the next worker if one exits first. Resolves when lightningd closes the input or stops, or `signal` aborts.
 */
export async function superviseWorker(options: SupervisorOptions, signal?: AbortSignal): Promise<PluginEnd> {
  const { input, output, startWorker, pause, isLastPlugin, maxRequestBytes = MAX_REQUEST_BYTES } = options;
  const finished = Promise.withResolvers<PluginEnd>();
  /** Requests without an answer, oldest first. lightningd waits for each, so there is one at most. */
  const pending: { readonly id: RpcMessage['id']; readonly request: Buffer }[] = [];
  let worker: Worker | undefined;
  let isFinished = false;
  /** How many workers in a row have exited without answering. */
  let failures = 0;
  let isCompared = false;
  /** The version of the newest write. */
  let version: unknown;
  let isStopping = false;
  let stopReported: PromiseWithResolvers<void> | undefined;

  const finish = (end: PluginEnd): void => {
    isFinished = true;
    worker?.kill();
    finished.resolve(end);
  };
  const shutDown = (): void => finish('planned');
  const sendToLightningd = (text: string): void => void (isFinished || output.write(text));

  const launchWorker = (): void => {
    const started = startWorker(isCompared);
    worker = started;
    const splitMessages = createMessageSplitter();
    started.output.on('data', (chunk: Buffer) => {
      try {
        if (worker === started) for (const message of splitMessages(chunk)) onWorkerMessage(message);
      } catch {
        started.kill();
      }
    });
    // Writing to an exited worker fails. That can be ignored, because `ended` reports the exit.
    started.input.on('error', () => {});
    for (const { request } of pending) started.input.write(request);
    void started.ended.then(restartWorkerWithBackoff);
  };

  const restartWorkerWithBackoff = async (reason: string): Promise<void> => {
    worker = undefined;
    if (isFinished) return;
    const delay = failures === 0 ? 0 : Math.min(MAX_BACKOFF_MS, 100 * 2 ** failures);
    failures += 1;
    const resendNote = pending.length === 0 ? '' : '; the pending change is sent again';
    sendToLightningd(
      serializeLogMessage(
        'warn',
        `the process that talks to the replica ended (${reason}) and is started again${resendNote}`,
      ),
    );
    await pause(delay);
    if (!isFinished) launchWorker();
  };

  /** Forwards the worker's notifications to lightningd, and exactly one response per request. */
  const onWorkerMessage = (message: Buffer): void => {
    const { id } = parseMessage(message);
    if (id === REPORT_STOP) return stopReported?.resolve();
    if (id !== undefined) {
      const at = pending.findIndex((each) => each.id === id);
      if (at === -1) return;
      for (const { request } of pending.splice(at, 1)) freeGrownBytes(request);
      failures = 0;
      isCompared = true;
    }
    sendToLightningd(`${message.toString()}\n\n`);
  };

  /** Has the worker tell the replica that lightningd is stopping. If that fails, a later restore warns about it. */
  const askWorkerToReportStop = async (): Promise<void> => {
    if (pending.length > 0 || version === undefined || worker === undefined) return;
    stopReported ??= Promise.withResolvers();
    const timer = setTimeout(stopReported.resolve, STOP_REPORT_TIMEOUT_MS);
    worker.input.write(serializeMessage({ id: REPORT_STOP, method: REPORT_STOP, params: { version } }));
    await stopReported.promise;
    stopReported = undefined;
    clearTimeout(timer);
  };

  /** lightningd waits up to 30 s for its plugins, and leaves its event loop as soon as the last one has exited. */
  const finishWhenLastPlugin = async (isLast: () => boolean): Promise<void> => {
    while (!isFinished) {
      const wasLast = isLast();
      // The pause also gives lightningd time to notice that the other plugins have exited.
      await pause(STOP_POLL_MS);
      if (!wasLast || pending.length > 0) continue;
      const reported = version;
      await askWorkerToReportStop();
      if (pending.length === 0 && version === reported) shutDown();
    }
  };

  const giveUp = (problem: string): void => {
    sendToLightningd(serializeLogMessage('error', problem));
    finish('failed');
  };

  const sendManifest = (id: RpcMessage['id']): void => {
    if (id === PROBE_ID)
      return sendToLightningd(serializeMessage({ id, result: { ...MANIFEST, release: options.release } }));

    try {
      options.onStart?.();
    } catch (error) {
      return giveUp(getErrorMessage(error));
    }
    sendToLightningd(serializeMessage({ id, result: MANIFEST }));
  };

  const onLightningdRequest = (request: Buffer): void => {
    const { id, method, params } = parseRequestWithoutStatements(request);
    if (method === 'db_write') {
      if (version === undefined)
        for (const warning of options.onFirstWrite?.() ?? []) sendToLightningd(serializeLogMessage('warn', warning));
      version = (params as { readonly data_version?: unknown } | undefined)?.data_version;
      pending.push({ id, request });
      worker?.input.write(request);
    } else if (method === 'shutdown') {
      isStopping = true;
      if (isLastPlugin !== undefined) void finishWhenLastPlugin(isLastPlugin);
    } else if (method === 'getmanifest') {
      sendManifest(id);
    } else if (id !== undefined) {
      const error = { code: -32601, message: `this plugin has no ${method}` };
      sendToLightningd(serializeMessage(method === 'init' ? { id, result: {} } : { id, error }));
    }
  };

  const splitMessages = createMessageSplitter(maxRequestBytes);
  input.on('data', (chunk: Buffer) => {
    try {
      for (const message of splitMessages(chunk)) onLightningdRequest(message);
    } catch (error) {
      const problem =
        error instanceof MessageTooLarge
          ? describeOversizedChange(error.sizeBytes)
          : `lightningd sent what this plugin cannot read: ${getErrorMessage(error)}`;
      giveUp(problem);
    }
  });
  // A closed input proves that lightningd has stopped only if `shutdown` came first.
  const onInputClosed = (): void =>
    isStopping && !isFinished ? void askWorkerToReportStop().then(shutDown) : shutDown();
  const closed = Promise.withResolvers<void>();
  for (const gone of ['end', 'close', 'error']) input.on(gone, closed.resolve);
  void closed.promise.then(onInputClosed);
  output.on('error', shutDown);
  signal?.addEventListener('abort', shutDown);
  launchWorker();
  return await finished.promise;
}
