import { constants, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import type { WorkerMessage } from '#io/threads/worker-pool.ts';
import type { Compaction } from './compact.ts';
import type { RebuildRequest } from './rebuild.ts';

/** Slow tasks that run in a worker thread so that no node waits for them. Each returns a database version. */
export type LogTask =
  | ({ readonly do: 'rebuild' } & RebuildRequest)
  | ({ readonly do: 'compact' } & Compaction)
  | { readonly do: 'check'; readonly file: string };

/** A task that returns the name of a table that differs between two databases, or undefined if none does. */
export interface DatabaseComparison {
  readonly do: 'compare';
  readonly file: string;
  readonly other: string;
}

/**
 * The URL of this module, for starting a worker thread. Import it only with `import()`, so that it gets its own file in
 * the bundle: a thread runs the entire file.
 */
export const WORKER = new URL(import.meta.url);

async function runLogMaintenanceTask(task: LogTask | DatabaseComparison): Promise<number | string | undefined> {
  if (task.do === 'compare') return (await import('./compare.ts')).findDifferentTable(task.file, task.other);
  const [{ readVerifiedVersion, rebuildDatabase }, { compactLogsIntoSnapshot }] = await Promise.all([
    import('./rebuild.ts'),
    import('./compact.ts'),
  ]);
  if (task.do === 'check') return readVerifiedVersion(task.file);
  return task.do === 'compact' ? compactLogsIntoSnapshot(task) : rebuildDatabase(task);
}

const port = parentPort;
if (port !== null) {
  // Silence Node's warning that `node:sqlite` is experimental.
  process.removeAllListeners('warning');
  // On Linux this lowers only this thread's priority, so the thread that answers nodes gets the CPU first.
  setPriority(constants.priority.PRIORITY_LOW);
  port.on('message', (task: LogTask | DatabaseComparison) => {
    const reply = (message: WorkerMessage<number | string | undefined>) => port.postMessage(message);
    runLogMaintenanceTask(task).then(
      (result) => reply({ result }),
      (error: unknown) => {
        const { name, message } = error instanceof Error ? error : new Error(String(error));
        reply({ failed: { name, message } });
      },
    );
  });
}
