import { getExitCode, SIGNAL_CODES } from '#cli/exit-codes.ts';
import { runDumpTask } from '#features/backup/aws/dump-task.ts';
import { Interrupted, type TerminationSignal } from '#features/shared/errors/interrupted.ts';
import { createFlushableOutput } from '#io/streams/output.ts';
import { endProcess } from '#io/threads/stuck-calls.ts';
import { cantonInDumpTask } from '#ledgers/canton/backup/database-hooks.ts';

// ECS stops a task with SIGTERM, and kills it 30 s later.
const abort = new AbortController();
for (const signal of Object.keys(SIGNAL_CODES) as TerminationSignal[]) {
  process.on(signal, () => abort.abort(new Interrupted(signal)));
}

const stdout = createFlushableOutput(process.stdout);
const result = await runDumpTask({
  ledgers: [cantonInDumpTask],
  env: process.env,
  clock: { now: () => new Date() },
  signal: abort.signal,
  log: (line) => stdout.write(`${JSON.stringify(line)}\n`),
});
await stdout.flush();
endProcess(result.status === 'captured' ? 0 : getExitCode(result.error));
