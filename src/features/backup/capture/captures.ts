import type { CaptureOrder, Captures, Progress } from '#core/ports.ts';
import { type Captured, CaptureFailed } from '#core/sets/receipts.ts';
import { waitAtMost } from '#io/async/time-limit.ts';

/** Captures one component in this process. */
export interface LocalCapture {
  readonly source: { readonly kind: string; readonly at: string };
  /** Rejects if the capture would surely fail. Called for all components before the first capture. */
  check?(signal: AbortSignal): Promise<void>;
  take(order: CaptureOrder, control: CaptureControl): Promise<Captured>;
}

/** How a capture reports its progress, and is aborted. */
export interface CaptureControl {
  readonly signal: AbortSignal;
  progress(progress: Progress): void;
}

/** The progress of a capture. */
export type CaptureEvent =
  | { readonly kind: 'started' }
  | { readonly kind: 'progress'; readonly progress: Progress }
  | { readonly kind: 'ended'; readonly captured: Captured }
  | { readonly kind: 'failed'; readonly error: unknown };

interface Job {
  readonly ended: Promise<Captured>;
  progress: Progress;
}

/** The captures of this process. */
export interface LocalCaptures extends Captures {
  /** Rejects if one of these captures would surely fail. */
  check?(components: readonly string[]): Promise<void>;
  /** Aborts running captures. Resolves after all have ended. */
  stop(reason: unknown): Promise<void>;
}

/** Runs captures in this process. Starting the same capture again returns the existing job's handle. */
export function createLocalCaptures(
  getCapture: (component: string) => LocalCapture,
  onEvent: (component: string, event: CaptureEvent) => void,
): LocalCaptures {
  const jobs = new Map<string, Job>();
  const abort = new AbortController();
  const requireCaptureJob = (handle: string): Job => {
    const job = jobs.get(handle);
    if (job !== undefined) return job;
    throw new CaptureFailed(`this process has no capture ${handle}`, 'Run the backup again; a new attempt takes over.');
  };
  return {
    check: async (components) => {
      for (const component of components) await getCapture(component).check?.(abort.signal);
    },
    source: ({ component }) => getCapture(component).source,
    start: async (order) => {
      const handle = formatCaptureHandle(order);
      if (!jobs.has(handle))
        jobs.set(handle, startCaptureJob(getCapture(order.component), order, abort.signal, onEvent));
      return handle;
    },
    poll: async (handle, waitSeconds) => {
      const job = requireCaptureJob(handle);
      const captured = await waitAtMost(job.ended, waitSeconds * 1000);
      return { ended: captured !== undefined, progress: job.progress };
    },
    finish: async (handle) => requireCaptureJob(handle).ended,
    // Nothing to confirm: local captures are stored in the vault, which was already checked.
    attest: async () => {},
    stop: async (reason) => {
      abort.abort(reason);
      await Promise.allSettled([...jobs.values()].map(({ ended }) => ended));
    },
  };
}

const formatCaptureHandle = ({ node, slot, fence, component }: CaptureOrder): string =>
  `${node}/${slot}/${fence}/${component}`;

function startCaptureJob(
  capture: LocalCapture,
  order: CaptureOrder,
  signal: AbortSignal,
  onEvent: (component: string, event: CaptureEvent) => void,
): Job {
  const emitCaptureEvent = (event: CaptureEvent) => onEvent(order.component, event);
  const state: { progress: Progress } = { progress: { bytes: 0 } };
  const progress = (latestProgress: Progress) => {
    state.progress = latestProgress;
    emitCaptureEvent({ kind: 'progress', progress: latestProgress });
  };
  emitCaptureEvent({ kind: 'started' });
  const ended = capture.take(order, { signal, progress });
  // Only reports the error; `poll` throws it. This also avoids an unhandled rejection between two polls.
  ended.then(
    (captured) => emitCaptureEvent({ kind: 'ended', captured }),
    (error: unknown) => emitCaptureEvent({ kind: 'failed', error }),
  );
  return Object.assign(state, { ended });
}
