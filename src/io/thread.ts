import { Worker, type WorkerOptions } from 'node:worker_threads';

/**
 * Starts a thread from a module, or from CommonJS source text. A module gets a tenth of the default memory for
 * short-lived objects. Text runs without this process's options, which could preload modules or make it an ES module.
 */
export const startThread = (code: URL | string, options: WorkerOptions = {}): Worker =>
  typeof code === 'string'
    ? new Worker(code, { eval: true, execArgv: [], ...options })
    : new Worker(code, { resourceLimits: { maxYoungGenerationSizeMb: 4 }, ...options });
