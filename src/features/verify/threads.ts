import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Progress } from '../../core/ports.ts';
import { openDecompressed } from '../../io/decompressed-file.ts';
import { deserializeError, runInWorkerThreads } from '../../io/worker-pool.ts';
import type { InputFile } from '../../protocols/ethereum/files/parts.ts';
import type { ChainFileReport } from '../../protocols/ethereum/report.ts';
import type { VerifyFileTask } from '../../protocols/ethereum/verify-file-worker.ts';
import type { BaseContext } from '../shared/context.ts';
import { PACKAGE_ROOT } from '../shared/package-root.ts';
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

/** The module that the threads run: the source file, or the built one. */
const MODULE = import.meta.filename.endsWith('.ts')
  ? join(import.meta.dirname, '../../protocols/ethereum/verify-file-worker.ts')
  : join(PACKAGE_ROOT, 'dist/verify-file-worker.js');

/**
 * Verifies files in parallel. Checking seals needs much time and little memory, so it uses all cores. An `InputFile`
 * may be split into parts, or be an archive, which gives a report for each file in it.
 */
export async function verifyFilesInThreads(
  { signal }: Pick<BaseContext, 'signal'>,
  files: readonly (string | InputFile)[],
  options: Omit<VerifyFileTask, 'file' | 'given'>,
  trackFiles: TrackFiles | undefined,
): Promise<ChainFileReport[]> {
  const threads = Math.min(options.consensus === undefined ? MAX_THREADS : Infinity, availableParallelism());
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
  const progress = await trackFiles?.([...sizes.keys()]);
  try {
    const reports = await runInWorkerThreads<VerifyFileTask, readonly ChainFileReport[]>(tasks, {
      module: pathToFileURL(MODULE),
      threads: Math.min(threads, useful),
      signal,
      onStart: ({ file }) => progress?.onStart(file),
      onProgress: ({ file }, bytes) => progress?.onProgress(file, { bytes, of: sizes.get(file) ?? 0 }),
      onEnd: ({ file }, found) => progress && reportFileVerifiedOrFailed(progress, file, found),
      toError: (_task, failure) => deserializeError(failure),
    });
    return reports.flat();
  } finally {
    await progress?.close();
  }
}

function reportFileVerifiedOrFailed(progress: FileProgress, file: string, reports: readonly ChainFileReport[]): void {
  const [problem] = reports.flatMap(({ problems }) => problems);
  if (problem === undefined) progress.onVerified(file, sumBlockTotals(reports));
  else progress.onFailed(file, problem.text);
}
