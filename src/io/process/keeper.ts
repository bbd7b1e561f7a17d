/** How the watchdog (a wrapper shell that stops a program when this process exits) signals its program. */
export interface WatchdogOptions {
  readonly signal: 'TERM' | 'QUIT';
  /** `group`: the program and all its descendants. */
  readonly target: 'program' | 'group';
  /** A folder to delete once the program has exited. */
  readonly deleteAfter?: string;
}

/**
 * Runs a program and exits with its status. Signals the program when stdin closes, which also happens if this process
 * is killed. The shell traps that signal, so that it survives if the whole group gets it, and waits for the program
 * again. `cat` must not hold our output open, and the program must not hold our stdin.
 */
const WATCHDOG_SCRIPT = `
exec 3<&0
signal=$1 target=$2 folder=$3; shift 3
"$@" </dev/null 3<&- & program=$!
trap : "$signal"
if [ "$target" = group ]; then target=0; else target=$program; fi
{ cat <&3; kill -s "$signal" "$target"; } >/dev/null 2>&1 & watcher=$!
exec 3<&-
wait "$program"; status=$?
while kill -0 "$program" 2>/dev/null; do wait "$program"; status=$?; done
kill "$watcher" 2>/dev/null
[ -z "$folder" ] || rm -rf -- "$folder" 2>/dev/null
exit "$status"`;

/** Wraps a command line in a watchdog: a shell that stops the program when the shell's stdin closes. */
export function wrapInStdinWatchdogShell(
  argv: readonly string[],
  { signal, target, deleteAfter = '' }: WatchdogOptions,
): string[] {
  return ['/bin/sh', '-c', WATCHDOG_SCRIPT, 'sh', signal, target, deleteAfter, ...argv];
}
