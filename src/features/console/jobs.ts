import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { BaseContext } from '../shared/context.ts';
import { describeError } from '../shared/errors/describe-error.ts';
import type { ActionJson, JobJson, OutcomeJson } from './contract.ts';

/** Who runs a task, and where its progress goes. */
export type Caller = Pick<BaseContext, 'actor' | 'report'>;

export interface JobRequest {
  readonly title: string;
  /** Whether `run` stops when `cancelled` aborts. */
  readonly isCancellable?: boolean;
  readonly run: (caller: Caller, cancelled: AbortSignal) => Promise<OutcomeJson>;
}

/** Offers the action `cancel`. The runner itself cancels a job, so this task runs only if it knows no such job. */
export const CANCEL_ACTION = {
  cancel: (): JobRequest => ({
    title: 'Cancel',
    run: async () => ({ severity: 'warn', message: 'This action has ended, or cannot be cancelled', details: [] }),
  }),
};

const CANCELLED: OutcomeJson = {
  severity: 'warn',
  message: 'Cancelled',
  details: ['Completed steps are not undone. The page shows the current state.'],
};

/** Runs actions in the background, because a backup outlasts any request. */
export interface JobRunner {
  /** Starts the task, unless the same action is still running. `cancel` returns the job that it ends. `by` is the person of a shared console. */
  start(action: ActionJson, task: JobRequest, by: string | null): JobJson;
  /** The running jobs and the newest finished ones, oldest first. */
  list(): JobJson[];
  waitUntilIdle(): Promise<void>;
}

const MAX_FINISHED_JOBS = 20;
const MAX_DETAILS = 20;

/** `owner` has started the console. Its log gets what other people do. */
export function createJobRunner(owner: Caller, onFinished: () => void): JobRunner {
  const jobs = new Map<string, JobJson>();
  const running = new Set<Promise<void>>();
  const cancellers = new Map<string, AbortController>();
  /** By action. A call to a disk that hangs outlasts its cancelled job, and a second one would block another thread. */
  const unfinished = new Map<string, Promise<unknown>>();

  /** Resolves when the task has ended, or as soon as it is cancelled. */
  async function runTask(job: JobJson, task: JobRequest, caller: Caller): Promise<OutcomeJson> {
    const canceller = new AbortController();
    const { signal } = canceller;
    if (task.isCancellable === true) cancellers.set(job.id, canceller);

    const key = JSON.stringify(job.action);
    const run = async () => {
      if (unfinished.has(key)) {
        caller.report({ type: 'progress', message: 'Waiting for the cancelled attempt to end' });
        await unfinished.get(key);
      }
      signal.throwIfAborted();
      return task.run(caller, signal);
    };
    const work = run().catch(toFailure);
    const ended: Promise<void> = work.then(() => {
      cancellers.delete(job.id);
      running.delete(ended);
      if (unfinished.get(key) === ended) unfinished.delete(key);
      if (signal.aborted) onFinished();
    });
    unfinished.set(key, ended);
    running.add(ended);

    return Promise.race([once(signal, 'abort').then(() => CANCELLED), work]);
  }

  async function runJob(job: JobJson, task: JobRequest): Promise<void> {
    const warnings: string[] = [];
    const log = (text: string) =>
      job.by !== null && owner.report({ type: 'progress', message: `console: ${job.by}: ${job.title}: ${text}` });
    const report: Caller['report'] = ({ type, message }) => {
      if (type === 'warning') warnings.push(message);
      else if (jobs.get(job.id)?.outcome === null) jobs.set(job.id, { ...job, progress: message });
    };
    log('started');
    const outcome = await runTask(job, task, { actor: job.by ?? owner.actor, report });
    log(outcome.message);
    onFinished();
    jobs.set(job.id, { ...job, outcome: addWarnings(outcome, warnings) });
    const finished = [...jobs.values()].filter((each) => each.outcome !== null);
    for (const { id } of finished.slice(0, -MAX_FINISHED_JOBS)) jobs.delete(id);
  }

  return {
    start(action, task, by) {
      const cancelled = action.kind === 'cancel' ? jobs.get(action.job) : undefined;
      if (cancelled?.isCancellable === true) {
        cancellers.get(cancelled.id)?.abort();
        return cancelled;
      }

      const same = [...jobs.values()].find(
        (each) => each.outcome === null && JSON.stringify(each.action) === JSON.stringify(action),
      );
      if (same !== undefined) return same;
      const { title, isCancellable = false } = task;
      const job = { id: randomUUID(), action, title, isCancellable, by, progress: null, outcome: null };
      jobs.set(job.id, job);
      const done: Promise<void> = runJob(job, task).finally(() => running.delete(done));
      running.add(done);
      return job;
    },
    list: () => [...jobs.values()],
    waitUntilIdle: async () => void (await Promise.all(running)),
  };
}

function toFailure(error: unknown): OutcomeJson {
  const { message, remedy } = describeError(error);
  return { severity: 'fail', message, details: [remedy] };
}

function addWarnings({ severity, message, details }: OutcomeJson, warnings: readonly string[]): OutcomeJson {
  const all = [...new Set([...details, ...warnings])];
  const omitted = all.length > MAX_DETAILS ? [`and ${all.length - MAX_DETAILS} more`] : [];
  return {
    severity: severity === 'ok' && warnings.length > 0 ? 'warn' : severity,
    message,
    details: [...all.slice(0, MAX_DETAILS), ...omitted],
  };
}
