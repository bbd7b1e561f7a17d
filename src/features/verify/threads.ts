import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { CliContext } from '../../cli/command.ts';
import { openDecompressed } from '../../io/decompressed-file.ts';
import { deserializeError, runInWorkerThreads } from '../../io/worker-pool.ts';
import type { InputFile } from '../../protocols/ethereum/files/parts.ts';
import type { ChainFileReport } from '../../protocols/ethereum/report.ts';
import type { VerifyFileTask } from '../../protocols/ethereum/verify-file-worker.ts';
import { formatBytes } from '../shared/format.ts';
import { PACKAGE_ROOT } from '../shared/package-root.ts';

/** Two threads need less than 200 MB. */
const MOST_THREADS = 2;

/** A thread needs a tenth of a second to start, in which another one verifies as much. */
const BYTES_PER_THREAD = 1 << 20;

/** The module of the threads: the source file, or the built one. */
const MODULE = import.meta.filename.endsWith('.ts')
  ? join(import.meta.dirname, '../../protocols/ethereum/verify-file-worker.ts')
  : join(PACKAGE_ROOT, 'dist/verify-file-worker.js');

/**
 * Verifies files in parallel, with a line of progress for each. Seals need much more time than memory: all cores. Of files that
 * a person gave, pieces and archives are read too: an archive gives a report for each file in it.
 */
export async function verifyFilesInThreads(
  shell: CliContext,
  files: readonly (string | InputFile)[],
  how: Omit<VerifyFileTask, 'file' | 'given'>,
  threads = Math.min(how.consensus === undefined ? MOST_THREADS : Infinity, availableParallelism()),
): Promise<ChainFileReport[]> {
  // First, so that a wrong name is reported at once, not after hours.
  const sizes = new Map<string, number>();
  const tasks = files.map((file): VerifyFileTask => {
    return typeof file === 'string' ? { file, ...how } : { file: file.pieces[0] ?? file.name, given: file, ...how };
  });
  for (const { file, given } of tasks) {
    const opened = await Promise.all((given?.pieces ?? [file]).map(openDecompressed));
    sizes.set(
      file,
      opened.reduce((sum, { size }) => sum + size, 0),
    );
  }
  const bytes = [...sizes.values()].reduce((sum, size) => sum + size, 0);
  const useful = Math.max(1, Math.ceil(bytes / BYTES_PER_THREAD));
  const view = await shell.progress([...sizes.keys()]);
  try {
    const reports = await runInWorkerThreads<VerifyFileTask, readonly ChainFileReport[]>(tasks, {
      module: pathToFileURL(MODULE),
      threads: Math.min(threads, useful),
      signal: shell.signal,
      onStart: ({ file }) => view.begin(file),
      onProgress: ({ file }, bytes) => view.update(file, { bytes, of: sizes.get(file) ?? 0 }),
      onEnd: ({ file }, found) => showResult(view, file, found),
      toError: (_task, failure) => deserializeError(failure),
    });
    return reports.flat();
  } finally {
    await view.close();
  }
}

type View = Awaited<ReturnType<CliContext['progress']>>;

function showResult(view: View, file: string, reports: readonly ChainFileReport[]): void {
  const sum = (of: (report: ChainFileReport) => number) => reports.reduce((all, report) => all + of(report), 0);
  const [first] = reports.flatMap(({ problems }) => problems);
  if (first === undefined)
    view.end(file, `${sum(({ blocks }) => blocks)} blocks, ${formatBytes(sum(({ bytes }) => bytes))}`);
  else view.fail(file, first.text);
}
