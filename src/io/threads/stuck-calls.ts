/** By folder path: file system calls that timed out and have still not returned. Each blocks a thread. */
const stuckCallsByFolder = new Map<string, Set<Promise<unknown>>>();

/** Returns the timed-out file system calls that still hang on a folder. Check it before making new calls there. */
export function getStuckCalls(folderPath: string): Set<Promise<unknown>> {
  return stuckCallsByFolder.getOrInsertComputed(folderPath, () => new Set());
}

/** Time for V8's compiler threads to finish, if an open handle keeps the process alive. */
const EXIT_GRACE_MS = 100;

/**
 * Lets the process end once the caller has returned, whatever is still open or stuck. An immediate `process.exit` can hang:
 * it joins V8's compiler threads, which may be waiting for the main thread to collect garbage.
 */
export function endProcess(code: number): void {
  if ([...stuckCallsByFolder.values()].some(({ size }) => size > 0)) exitWithoutWaitingForThreads(code);
  process.exitCode = code;
  setTimeout(() => process.exit(code), EXIT_GRACE_MS).unref();
}

/**
 * Ends this process even if one of its threads waits for a disk that never answers: Node's own exit waits for all
 * threads. Replaces the process with another program that only returns the exit code.
 */
export function exitWithoutWaitingForThreads(code: number): never {
  // Windows has no `execve`, so the exit waits for the threads there.
  if (process.platform !== 'win32') process.execve?.(process.execPath, ['node', '-e', `process.exit(${code})`], {});
  process.exit(code);
}
