import { randomBytes } from 'node:crypto';
import { PassThrough } from 'node:stream';
import type { ReplicaConnection } from '#ledgers/lightning/replication/plugin/persistent-connection.ts';
import {
  type SupervisorOptions,
  superviseWorker,
  type Worker,
} from '#ledgers/lightning/replication/plugin/supervisor.ts';
import { serveDbWriteRequests, type WorkerOptions } from '#ledgers/lightning/replication/plugin/worker.ts';
import type { NodeReport } from '#ledgers/lightning/replication/ports.ts';

const RUNE_KEYS = [randomBytes(64)] as const;

/** Never settles. Stands for work that a killed process would not finish. */
const hangForever = (): Promise<never> => new Promise(() => {});

/** Lets the I/O of an in-process worker stop when the worker is killed. */
export interface WorkerLifecycle {
  /** Passes a result on. Never settles once the worker is killed. */
  readonly unlessKilled: <Result>(result: Promise<Result>) => Promise<Result>;
  /** Called once it is killed. */
  readonly onKill: (end: () => unknown) => void;
}

interface InProcessWorkerOptions extends Pick<WorkerOptions, 'pause' | 'spooling'> {
  readonly open: (life: WorkerLifecycle, report: NodeReport) => Promise<ReplicaConnection>;
}

/** Runs the plugin's worker in this process. Once killed, the worker does no more I/O. */
export function startInProcessWorker({ open, pause, spooling }: InProcessWorkerOptions): Worker {
  const input = new PassThrough();
  const workerInput = new PassThrough();
  const pluginOutput = new PassThrough();
  const output = new PassThrough();
  const ended = Promise.withResolvers<string>();
  const ends: (() => unknown)[] = [];
  let isDead = false;
  input.pipe(workerInput);
  pluginOutput.pipe(output);
  const kill = (): void => {
    isDead = true;
    input.unpipe(workerInput);
    pluginOutput.unpipe(output);
    for (const end of ends) end();
    spooling?.close();
    ended.resolve('killed');
  };
  const onKill = (end: () => unknown): void => void (isDead ? end() : ends.push(end));
  const unlessKilled: WorkerLifecycle['unlessKilled'] = async (result) => {
    const settled = await result.catch((error: unknown) => (isDead ? hangForever() : Promise.reject(error)));
    return isDead ? hangForever() : settled;
  };
  const openAlive = async (report: NodeReport): Promise<ReplicaConnection> => {
    if (isDead) return hangForever();
    const target = await unlessKilled(open({ unlessKilled, onKill }, report));
    onKill(() => target.close().catch(() => {}));
    return target;
  };
  const pauseAlive = async (ms: number) => (isDead ? hangForever() : pause(ms));
  void serveDbWriteRequests({
    open: openAlive,
    pause: pauseAlive,
    readRuneKeys: async () => RUNE_KEYS,
    input: workerInput,
    output: pluginOutput,
    ...(spooling && { spooling }),
  }).then(
    () => ended.resolve('done'),
    (error: unknown) => ended.resolve(String(error)),
  );
  return { input, output, ended: ended.promise, kill };
}

/** The whole plugin without processes of its own. */
export function startInProcessPlugin(
  options: Pick<SupervisorOptions, 'startWorker' | 'pause' | 'isLastPlugin' | 'maxRequestBytes'>,
): Worker {
  const input = new PassThrough();
  const output = new PassThrough();
  const abort = new AbortController();
  const ended = superviseWorker({ ...options, input, output }, abort.signal).then(() => 'done');
  return { input, output, ended, kill: () => abort.abort() };
}
