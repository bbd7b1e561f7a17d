import { type EndingSignal, Interrupted, SIGNAL_CODES } from '../src/cli/exit-codes.ts';
import { runDumpTask } from '../src/features/backup/dump-task.ts';
import { output } from '../src/io/output.ts';

// ECS asks with SIGTERM, and kills 30 s later.
const abort = new AbortController();
for (const signal of Object.keys(SIGNAL_CODES) as EndingSignal[]) {
  process.on(signal, () => abort.abort(new Interrupted(signal)));
}

const stdout = output(process.stdout);
const code = await runDumpTask({
  ...{ env: process.env, clock: { now: () => new Date() }, signal: abort.signal },
  log: (line) => stdout.write(`${JSON.stringify(line)}\n`),
});
await stdout.through();
process.exit(code);
