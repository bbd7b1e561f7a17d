import type { Readable, Writable } from 'node:stream';
import { bytesText } from '../../../core/bytes-text.ts';
import { messageOf } from '../../../core/errors.ts';
import { MOST } from '../wire.ts';
import { cutter, logged, type Message, parsed, written } from './messages.ts';

/** A process that answers `db_write`. */
export interface Worker {
  readonly input: Writable;
  readonly output: Readable;
  /** Resolves to the reason, whatever ended it. */
  readonly ended: Promise<string>;
  kill(): void;
}

export interface Supervised {
  /** From lightningd, and to it. */
  readonly input: Readable;
  readonly output: Writable;
  /** `isCompared`: a replica has taken a change of this lightningd already, so that its database is the newest. */
  readonly startWorker: (isCompared: boolean) => Worker;
  /** Before a worker is started again. */
  readonly pause: (ms: number) => Promise<unknown>;
  /** Whether a stopping lightningd waits for this plugin alone. Absent: the plugin stays until lightningd closes the line. */
  readonly isLastPlugin?: () => boolean;
  /** Bytes of the largest request. */
  readonly most?: number;
}

/**
 * No hook but `db_write`: a plugin that registers more could be asked for something while lightningd waits for a write. Without
 * `shutdown`, a stopping lightningd drops the plugin at once, and goes on with its channels for as long as another plugin takes.
 */
const MANIFEST = {
  options: [],
  rpcmethods: [],
  subscriptions: ['shutdown'],
  hooks: [{ name: 'db_write' }],
  dynamic: false,
  nonnumericids: true,
};

const LONGEST_PAUSE_MS = 10_000;
/** How often a stopping plugin checks whether it is the last one. */
const STOP_POLL_MS = 100;
/** How long it waits for the replica to store that lightningd has stopped. */
const STOP_REPORT_TIMEOUT_MS = 2000;
/** The id and method of the request that makes the worker report this. */
export const REPORT_STOP = 'report_stop';

/** A request of this size fits a frame: a statement takes at most one byte more there than in JSON. */
const LARGEST_REQUEST = (MOST / 16) * 15;

/** An update of lightningd can write millions of rows in one change. */
const tooLarge = (size: number): string =>
  `a change of ${bytesText(size)} is too large for the replica, so lightningd ends without it. If you have just updated lightningd: start it once with \`--offline --disable-plugin=PATH\`, where PATH is that of \`important-plugin=\`. When it runs, stop it, run \`ledgerhold lightning snapshot\`, and start it as usual.`;

/**
 * Stands between lightningd and a worker. It keeps every write until the worker has answered it, and gives it to the
 * next worker if one ends before. Resolves when lightningd closes the line or stops, or `signal` aborts.
 */
export async function supervise(supervised: Supervised, signal?: AbortSignal): Promise<void> {
  const { input, output, startWorker, pause, isLastPlugin, most = LARGEST_REQUEST } = supervised;
  const over = Promise.withResolvers<void>();
  /** Requests without an answer, oldest first. lightningd waits for each, so there is one at most. */
  const open: { readonly id: Message['id']; readonly request: Buffer }[] = [];
  let worker: Worker | undefined;
  let isOver = false;
  /** How many workers in a row have ended without an answer. */
  let failures = 0;
  let isCompared = false;
  /** Of the newest write. */
  let version: unknown;
  let isStopping = false;
  let stopReported: PromiseWithResolvers<void> | undefined;

  const end = (): void => {
    isOver = true;
    worker?.kill();
    over.resolve();
  };
  const say = (text: string): void => void (isOver || output.write(text));

  const start = (): void => {
    const started = startWorker(isCompared);
    worker = started;
    const cut = cutter();
    started.output.on('data', (chunk: Buffer) => {
      try {
        if (worker === started) for (const message of cut(chunk)) pass(message);
      } catch {
        started.kill();
      }
    });
    // A worker that has ended takes no more: `ended` says so, too.
    started.input.on('error', () => {});
    for (const { request } of open) started.input.write(request);
    void started.ended.then(restart);
  };

  const restart = async (reason: string): Promise<void> => {
    worker = undefined;
    if (isOver) return;
    const delay = failures === 0 ? 0 : Math.min(LONGEST_PAUSE_MS, 100 * 2 ** failures);
    failures += 1;
    const what = open.length === 0 ? '' : '; the write that it had is sent again';
    say(logged('warn', `the process that talks to the replica ended (${reason}) and is started again${what}`));
    await pause(delay);
    if (!isOver) start();
  };

  /** From the worker to lightningd: its notifications, and one answer to each request. */
  const pass = (message: Buffer): void => {
    const { id } = parsed(message);
    if (id === REPORT_STOP) return stopReported?.resolve();
    if (id !== undefined) {
      const at = open.findIndex((each) => each.id === id);
      if (at === -1) return;
      open.splice(at, 1);
      failures = 0;
      isCompared = true;
    }
    say(`${message.toString()}\n\n`);
  };

  /** If this fails, the replica does not know how the node has ended, and a restore says so. */
  const reportStop = async (): Promise<void> => {
    if (open.length > 0 || version === undefined || worker === undefined) return;
    stopReported ??= Promise.withResolvers();
    const timer = setTimeout(stopReported.resolve, STOP_REPORT_TIMEOUT_MS);
    worker.input.write(written({ id: REPORT_STOP, method: REPORT_STOP, params: { version } }));
    await stopReported.promise;
    stopReported = undefined;
    clearTimeout(timer);
  };

  /** lightningd waits up to 30 s for its plugins, and leaves its event loop as soon as the last one has ended. */
  const endWhenLast = async (isLast: () => boolean): Promise<void> => {
    while (!isOver) {
      const wasLast = isLast();
      // This also gives lightningd the time to notice the end of the others.
      await pause(STOP_POLL_MS);
      if (!wasLast || open.length > 0) continue;
      const reported = version;
      await reportStop();
      if (open.length === 0 && version === reported) end();
    }
  };

  const take = (request: Buffer): void => {
    // Before it is read: it may be longer than the longest string.
    if (request.length > most) {
      say(logged('error', tooLarge(request.length)));
      return end();
    }
    const { id, method, params } = parsed(request);
    if (method === 'db_write') {
      version = (params as { readonly data_version?: unknown } | undefined)?.data_version;
      open.push({ id, request });
      worker?.input.write(request);
    } else if (method === 'shutdown') {
      isStopping = true;
      if (isLastPlugin !== undefined) void endWhenLast(isLastPlugin);
    } else if (id !== undefined) {
      const error = { code: -32601, message: `this plugin has no ${method}` };
      say(
        written({
          id,
          ...(method === 'getmanifest' ? { result: MANIFEST } : method === 'init' ? { result: {} } : { error }),
        }),
      );
    }
  };

  const cut = cutter();
  input.on('data', (chunk: Buffer) => {
    try {
      for (const message of cut(chunk)) take(message);
    } catch (error) {
      say(logged('error', `lightningd sent what this plugin cannot read: ${messageOf(error)}`));
      end();
    }
  });
  // Without `shutdown` before it, a closed line does not show that lightningd has ended.
  const onClosed = (): void => (isStopping && !isOver ? void reportStop().then(end) : end());
  const closed = Promise.withResolvers<void>();
  for (const gone of ['end', 'close', 'error']) input.on(gone, closed.resolve);
  void closed.promise.then(onClosed);
  output.on('error', end);
  signal?.addEventListener('abort', end);
  start();
  await over.promise;
}
