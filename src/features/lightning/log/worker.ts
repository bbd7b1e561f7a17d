import { constants, setPriority } from 'node:os';
import { parentPort } from 'node:worker_threads';
import type { WorkerMessage } from '../../../io/worker-pool.ts';
import type { Compaction } from './compact.ts';
import type { Rebuild } from './rebuild.ts';

/** What takes long and must not let a node wait. Each results in the version of a database. */
export type LogTask =
  | ({ readonly do: 'rebuild' } & Rebuild)
  | ({ readonly do: 'compact' } & Compaction)
  | { readonly do: 'check'; readonly file: string };

/** Results in a table that differs in these databases. Undefined if none does. */
export interface Comparison {
  readonly do: 'compare';
  readonly file: string;
  readonly other: string;
}

/**
 * This module, to start a thread with. Import it only by `import()`, so that it gets a file of its own in the bundle: a
 * thread runs the whole file.
 */
export const WORKER = new URL(import.meta.url);

async function work(task: LogTask | Comparison): Promise<number | string | undefined> {
  if (task.do === 'compare') return (await import('./compare.ts')).differentTable(task.file, task.other);
  const [{ checkDatabase, rebuild }, { compact }] = await Promise.all([import('./rebuild.ts'), import('./compact.ts')]);
  if (task.do === 'check') return checkDatabase(task.file);
  return task.do === 'compact' ? compact(task) : rebuild(task);
}

const port = parentPort;
if (port !== null) {
  // Node warns that its SQLite is new.
  process.removeAllListeners('warning');
  // On Linux this is the priority of this thread alone: the one that answers nodes gets the processor first.
  setPriority(constants.priority.PRIORITY_LOW);
  port.on('message', (task: LogTask | Comparison) => {
    const say = (message: WorkerMessage<number | string | undefined>) => port.postMessage(message);
    work(task).then(
      (result) => say({ result }),
      (error: unknown) => {
        const { name, message } = error instanceof Error ? error : new Error(String(error));
        say({ failed: { name, message } });
      },
    );
  });
}
