import { randomUUID } from 'node:crypto';
import type { BaseContext } from '../shared/context.ts';
import { describeError } from '../shared/errors/describe-error.ts';
import type { ActionJson, JobJson, OutcomeJson } from './contract.ts';

/** Who runs a task, and where its progress goes. */
export type Caller = Pick<BaseContext, 'actor' | 'report'>;

export interface JobRequest {
  readonly title: string;
  readonly run: (caller: Caller) => Promise<OutcomeJson>;
}

/** Runs actions in the background, because a backup outlasts any request. */
export interface JobRunner {
  /** Starts the task, unless the same action is still running. `by` is the person of a shared console. */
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

  async function runJob(job: JobJson, task: JobRequest): Promise<void> {
    const warnings: string[] = [];
    const log = (text: string) =>
      job.by !== null && owner.report({ type: 'progress', message: `console: ${job.by}: ${job.title}: ${text}` });
    const report: Caller['report'] = ({ type, message }) => {
      if (type === 'warning') warnings.push(message);
      else if (jobs.get(job.id)?.outcome === null) jobs.set(job.id, { ...job, progress: message });
    };
    log('started');
    const outcome = await task.run({ actor: job.by ?? owner.actor, report }).catch(toFailure);
    log(outcome.message);
    onFinished();
    jobs.set(job.id, { ...job, outcome: addWarnings(outcome, warnings) });
    const finished = [...jobs.values()].filter((each) => each.outcome !== null);
    for (const { id } of finished.slice(0, -MAX_FINISHED_JOBS)) jobs.delete(id);
  }

  return {
    start(action, task, by) {
      const same = [...jobs.values()].find(
        (each) => each.outcome === null && JSON.stringify(each.action) === JSON.stringify(action),
      );
      if (same !== undefined) return same;
      const job = { id: randomUUID(), action, title: task.title, by, progress: null, outcome: null };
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
