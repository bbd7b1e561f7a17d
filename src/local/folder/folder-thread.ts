import type { Worker } from 'node:worker_threads';
import { startThread } from '#io/threads/thread.ts';
import type { FolderTree } from './folder-tree.ts';

/** A folder's names (those of subfolders end in `/`), or a file's size and time of the last change. */
export type PathInfo = string[] | { readonly size: number; readonly time: number };

/** A call that takes longer has waited for a disk or a server, or its thread was descheduled. */
const MAX_CACHED_CALL_MS = 0.25;

/** Text, so that the thread needs no file of its own in the bundles. */
const THREAD_SOURCE = `
const { lstatSync, readdirSync } = require('node:fs');
const { parentPort, workerData: root } = require('node:worker_threads');
function readInfo(path) {
  if (path.endsWith('/')) return readdirSync(path, { withFileTypes: true }).map((e) => e.name + (e.isDirectory() ? '/' : ''));
  const stats = lstatSync(path);
  return stats.isFile() ? { size: stats.size, time: stats.mtime.getTime() } : undefined;
}
parentPort.on('message', (keys) => {
  const found = [];
  let slowCalls = 0;
  try {
    for (const key of keys) {
      const began = performance.now();
      found.push(key === undefined ? undefined : readInfo(root + '/' + key));
      if (performance.now() - began > ${MAX_CACHED_CALL_MS} && ++slowCalls > 1) break;
    }
  } catch {}
  parentPort.postMessage(found);
});`;

/** Starting a thread takes as long as this many calls in Node's thread pool. */
const KEYS_BEFORE_THREAD = 1000;
const IDLE_MS = 1000;
/** Each takes 10 MB, and a command may list the folders of many members at once. */
const MAX_THREADS = 2;
const treesWithThread = new Set<FolderTree>();

type ReadInfos = (keys: readonly (string | undefined)[]) => Promise<readonly (PathInfo | undefined)[]>;

/** One for each vault, so that a disk that hangs blocks no other. */
const readers = new WeakMap<FolderTree, ReadInfos>();

/**
 * Speeds up long listings: if the kernel has a file's metadata cached, handing the call to Node's thread pool takes
 * five times as long as the call. So one thread makes a batch of blocking calls. It stops at an error or a second slow call,
 * because slow calls must run side by side. The caller reads every key that has no answer.
 */
export function readCachedPathInfos(tree: FolderTree, keys: readonly (string | undefined)[]): ReturnType<ReadInfos> {
  const read = readers.getOrInsertComputed(tree, () => createReader(tree));
  return read(keys);
}

function createReader(tree: FolderTree): ReadInfos {
  const waiting: ((found: PathInfo[]) => void)[] = [];
  let worker: Worker | undefined;
  let keyCount = 0;
  const idle = setTimeout(() => waiting.length === 0 && stop(), IDLE_MS).unref();
  const stop = () => {
    clearTimeout(idle);
    readers.delete(tree);
    treesWithThread.delete(tree);
    void worker?.removeAllListeners('message').terminate();
    for (const resolve of waiting.splice(0)) resolve([]);
  };
  const receive = (found: PathInfo[]) => {
    waiting.shift()?.(found);
    if (waiting.length === 0) worker?.unref();
    idle.refresh();
  };
  return async (keys) => {
    idle.refresh();
    keyCount += keys.length;
    if (worker === undefined && (keyCount < KEYS_BEFORE_THREAD || treesWithThread.size >= MAX_THREADS)) return [];
    treesWithThread.add(tree);
    try {
      worker ??= startThread({ source: THREAD_SOURCE }, { workerData: tree.root })
        .on('message', receive)
        .once('error', stop);
    } catch {
      // The process may have reached its limit of threads.
      stop();
      return [];
    }
    worker.ref();
    worker.postMessage(keys);
    return new Promise((resolve) => waiting.push(resolve));
  };
}
