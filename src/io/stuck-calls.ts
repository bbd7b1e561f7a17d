/** Calls that were given up and have not returned, by place. Each still blocks a thread. */
const stuck = new Map<string, Set<Promise<unknown>>>();

/** The calls at one place. Check them before making new calls there. */
export function stuckAt(place: string): Set<Promise<unknown>> {
  const there = stuck.get(place) ?? new Set();
  stuck.set(place, there);
  return there;
}

/** Ends this process. */
export function leave(code: number): never {
  if ([...stuck.values()].some(({ size }) => size > 0)) leaveAtOnce(code);
  process.exit(code);
}

/**
 * Ends this process even if one of its threads waits for a disk that never answers: Node's own exit waits for all
 * threads. Replaces the process with another program that only returns the exit code.
 */
export function leaveAtOnce(code: number): never {
  // Other systems have no such call, so they wait.
  if (process.platform !== 'win32') process.execve?.(process.execPath, ['node', '-e', `process.exit(${code})`], {});
  process.exit(code);
}
