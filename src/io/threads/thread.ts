import { Worker, type WorkerOptions } from 'node:worker_threads';
import { startGuardedThread } from './thread-guard.ts';

/**
 * Starts a thread from a module's path or URL, or from CommonJS text. A module gets a tenth of the default memory for
 * short-lived objects. Text runs without this process's options, which could preload modules or make it an ES module.
 */
export const startThread = (code: URL | string | { readonly source: string }, options: WorkerOptions = {}): Worker =>
  typeof code === 'object' && 'source' in code
    ? new Worker(code.source, { eval: true, execArgv: [], ...options })
    : startGuardedThread(code, { resourceLimits: { maxYoungGenerationSizeMb: 4 }, ...options });
