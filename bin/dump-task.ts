import { Interrupted, SIGNAL_CODES, type TerminationSignal } from '../src/cli/exit-codes.ts';
import { runDumpTask } from '../src/features/backup/dump-task.ts';
import { createOutput } from '../src/io/output.ts';

// ECS asks with SIGTERM, and kills 30 s later.
const abort = new AbortController();
for (const signal of Object.keys(SIGNAL_CODES) as TerminationSignal[]) {
  process.on(signal, () => abort.abort(new Interrupted(signal)));
}

const stdout = createOutput(process.stdout);
const code = await runDumpTask({
  env: process.env,
  clock: { now: () => new Date() },
  signal: abort.signal,
  log: (line) => stdout.write(`${JSON.stringify(line)}\n`),
});
await stdout.flush();
process.exit(code);
