import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Progress } from '#core/ports.ts';
import { openDecompressed } from '#io/compression/decompressed-file.ts';
import { deserializeError, runInWorkerThreads } from '#io/threads/worker-pool.ts';
import type { InputFile } from '#protocols/ethereum/files/parts.ts';
import type { ChainFileReport } from '#protocols/ethereum/report.ts';
import { createSpareCoreCounter, type SpareThreadOptions } from '#protocols/ethereum/seals/spare-threads.ts';
import type { VerifyFileTask } from '#protocols/ethereum/verify-file-worker.ts';
import type { BaseContext } from '../shared/context.ts';
import { PACKAGE_ROOT } from '../shared/system/package-root.ts';
import { type BlockTotals, sumBlockTotals } from './block-totals.ts';

/** Receives the progress of files that are verified in parallel. */
export interface FileProgress {
  onStart(file: string): void;
  onProgress(file: string, progress: Progress): void;
  onVerified(file: string, totals: BlockTotals): void;
  /** `problem` is the file's first one. */
  onFailed(file: string, problem: string): void;
  close(): Promise<void>;
}

/** Called with the names of a batch of files before the first is read. */
export type TrackFiles = (files: readonly string[]) => Promise<FileProgress>;

/** Two threads need less than 200 MB. */
const MAX_THREADS = 2;

/** A thread takes a tenth of a second to start. A running thread verifies this many bytes in that time. */
const BYTES_PER_THREAD = 1 << 20;

/** Returns the path of a module that threads run: the source file, or the built one. */
const getWorkerModule = (name: string): string =>
  import.meta.filename.endsWith('.ts')
    ? join(import.meta.dirname, `../../protocols/ethereum/${name}.ts`)
    : join(PACKAGE_ROOT, `dist/${basename(name)}.js`);

/** Lets the threads that read blocks, `readers` in number, recover signers on all other cores too. */
export const createSealThreadOptions = (readers = 1): SpareThreadOptions => ({
  module: getWorkerModule('seals/seal-worker'),
  spareCores: createSpareCoreCounter(availableParallelism() - readers),
});

/**
 * Verifies files in parallel. Checking seals needs much time and little memory, so it uses all cores, also for one
 * file. An `InputFile` may be split into parts, or be an archive, which gives a report for each file in it.
 */
export async function verifyFilesInThreads(
  { signal }: Pick<BaseContext, 'signal'>,
  files: readonly (string | InputFile)[],
  options: Omit<VerifyFileTask, 'file' | 'given' | 'sealThreads'>,
  trackFiles: TrackFiles | undefined,
  onReports?: (file: string, reports: readonly ChainFileReport[]) => void,
): Promise<ChainFileReport[]> {
  // Opens all files first, so that a wrong name is reported at once, not after hours.
  const sizes = new Map<string, number>();
  const tasks = files.map((file): VerifyFileTask => {
    return typeof file === 'string'
      ? { file, ...options }
      : { file: file.paths[0] ?? file.name, given: file, ...options };
  });
  for (const { file, given } of tasks) {
    const opened = await Promise.all((given?.paths ?? [file]).map(openDecompressed));
    sizes.set(
      file,
      opened.reduce((sum, { size }) => sum + size, 0),
    );
  }
  const bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  const useful = Math.max(1, Math.ceil(bytes / BYTES_PER_THREAD));
  const limit = options.consensus === undefined ? MAX_THREADS : Infinity;
  const threads = Math.min(limit, availableParallelism(), useful, tasks.length);
  const sealThreads = createSealThreadOptions(threads);
  let unfinished = tasks.length;
  const progress = await trackFiles?.([...sizes.keys()]);
  try {
    const reports = await runInWorkerThreads<VerifyFileTask, readonly ChainFileReport[]>(
      tasks.map((task) => ({ ...task, sealThreads })),
      {
        module: pathToFileURL(getWorkerModule('verify-file-worker')),
        threads,
        signal,
        onStart: ({ file }) => progress?.onStart(file),
        onProgress: ({ file }, bytes) => progress?.onProgress(file, { bytes, of: sizes.get(file) ?? 0 }),
        onEnd: ({ file }, found) => {
          unfinished -= 1;
          // No file is left for this thread, so the others may use its core.
          if (unfinished < threads) Atomics.add(sealThreads.spareCores, 0, 1);
          onReports?.(file, found);
          if (progress) reportFileResult(progress, file, found);
        },
        toError: (_task, failure) => deserializeError(failure),
      },
    );
    return reports.flat();
  } finally {
    await progress?.close();
  }
}

function reportFileResult(progress: FileProgress, file: string, reports: readonly ChainFileReport[]): void {
  const [problem] = reports.flatMap(({ problems }) => problems);
  if (problem === undefined) progress.onVerified(file, sumBlockTotals(reports));
  else progress.onFailed(file, problem.text);
}
