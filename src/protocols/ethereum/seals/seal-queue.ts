import { createEmptyBlockLayout, parseHeaderOffsetsIntoLayout } from '../blocks/layout.ts';
import { type BlockSeals, readHeaderSeals, type SealTools } from './read-seals.ts';
import { createSpareThreads, JOBS_PER_THREAD, type SpareThreadOptions, type ThreadJob } from './spare-threads.ts';

/**
 * Recovers the signers of headers in batches, in this thread and on spare cores. The callbacks run in the order of the
 * headers, so nothing that follows depends on the number of threads.
 */
export interface SealQueue {
  /** Copies the header, which must be readable. */
  add(header: Uint8Array, onSeals: OnSeals): void;
  /** Returns when all callbacks have run. */
  flush(): void;
}

type OnSeals = (seals: BlockSeals) => void;

export interface SealTask {
  readonly headers: Uint8Array[];
  readonly isClique: boolean;
}

interface Batch extends ThreadJob<SealTask, readonly BlockSeals[]> {
  readonly callbacks: OnSeals[];
  bytes: number;
}

/** 2 to 10 ms of work, of which sending takes about a hundredth. */
const BATCH_BYTES = 32 * 1024;
/** Only a damaged header makes a batch larger. It is read at once, so that such batches do not pile up. */
const MAX_SENT_BYTES = 8 * BATCH_BYTES;

export function readSealsOfHeaders({ headers, isClique }: SealTask, tools: SealTools): BlockSeals[] {
  const layout = createEmptyBlockLayout();
  return headers.map((header) => {
    parseHeaderOffsetsIntoLayout(header, 0, header.length, layout);
    return readHeaderSeals(header, layout, isClique, tools);
  });
}

export function createSealQueue(tools: SealTools, isClique: boolean, options?: SpareThreadOptions): SealQueue {
  const threads = options && createSpareThreads<SealTask, readonly BlockSeals[]>(options);
  const createBatch = (): Batch => ({ task: { headers: [], isClique }, callbacks: [], bytes: 0 });
  /** Full batches whose callbacks have not run, oldest first. */
  const pending: Batch[] = [];
  let filling = createBatch();

  function finishHere(batch: Batch): readonly BlockSeals[] {
    batch.result ??= readSealsOfHeaders(batch.task, tools);
    batch.task.headers.length = 0;
    return batch.result;
  }

  /** Runs the callbacks that are due. Takes over from a slow thread if more than `limit` batches would remain. */
  function runCallbacks(limit: number): void {
    for (let [oldest] = pending; oldest && (oldest.result || pending.length > limit); [oldest] = pending) {
      pending.shift();
      for (const [at, seals] of finishHere(oldest).entries()) oldest.callbacks[at]?.(seals);
    }
  }

  return {
    add(header, onSeals) {
      const batch = filling;
      batch.task.headers.push(new Uint8Array(header));
      batch.callbacks.push(onSeals);
      batch.bytes += header.length;
      if (batch.bytes < BATCH_BYTES) return;
      filling = createBatch();
      pending.push(batch);
      threads?.collect();
      if (batch.bytes > MAX_SENT_BYTES || !threads?.offer(batch)) finishHere(batch);
      runCallbacks(2 * JOBS_PER_THREAD * (1 + (threads?.count() ?? 0)));
    },
    flush() {
      pending.push(filling);
      filling = createBatch();
      // The threads work from the oldest batch on, so this one starts at the other end.
      for (const batch of pending.toReversed()) {
        threads?.collect();
        finishHere(batch);
      }
      runCallbacks(0);
    },
  };
}
