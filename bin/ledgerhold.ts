import { readFileSync } from 'node:fs';
import { type ExitCode, SIGNAL_CODES } from '../src/cli/exit-codes.ts';
import { run } from '../src/cli/run.ts';
import { muteSqliteWarning } from '../src/cli/sqlite-warning.ts';
import { type TerminationSignal } from '../src/features/shared/interrupted.ts';
import { enlargeDiskThreadPool } from '../src/io/disk-threads.ts';
import { createOutput } from '../src/io/output.ts';
import { hasProxyVariable } from '../src/io/proxy.ts';
import { exitImmediately, exitProcess } from '../src/io/stuck-calls.ts';

const { version, engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string;
  readonly engines: { readonly node: string };
};

/** Calls `end` at the first signal that asks us to end. A second one means it: no clean end any more. */
function onSignal(end: (signal: TerminationSignal) => void): () => void {
  let asked = false;
  const forget = (Object.keys(SIGNAL_CODES) as TerminationSignal[]).map((signal) => {
    const handler = () => {
      if (asked) exitImmediately(SIGNAL_CODES[signal]);
      asked = true;
      end(signal);
    };
    process.on(signal, handler);
    return () => process.off(signal, handler);
  });
  return () => {
    for (const each of forget) each();
  };
}

/** A Node that is too old would fail later and say nothing that helps. */
function tooOld(wanted: string): boolean {
  const [major = 0, minor = 0] = wanted.replace(/^>=/, '').split('.').map(Number);
  const [ownMajor = 0, ownMinor = 0] = process.versions.node.split('.').map(Number);
  return ownMajor < major || (ownMajor === major && ownMinor < minor);
}

const stdout = createOutput(process.stdout);
const stderr = createOutput(process.stderr);

/** Ends the process when all that it said is through. */
async function end(code: ExitCode): Promise<never> {
  const lost = await stdout.flush();
  if (lost !== undefined)
    stderr.write(
      `not all of the output could be written: ${lost.message}\n  Make room there, or name another place.\n`,
    );
  await stderr.flush();
  exitProcess(lost !== undefined && code === 0 ? 4 : code);
}

if (tooOld(engines.node)) {
  stderr.write(`ledgerhold needs Node ${engines.node}; this is ${process.versions.node}.\n`);
  await end(2);
}
enlargeDiskThreadPool(process.env);
muteSqliteWarning();
// Loaded where it is needed: it brings a part of the SDK.
if (hasProxyVariable(process.env)) (await import('../src/aws/proxy-handler.ts')).configureProxyFromEnv(process.env);
const code = await run(process.argv.slice(2), {
  version,
  cwd: process.cwd(),
  env: process.env,
  clock: { now: () => new Date() },
  // Progress bars draw on Node's own stream.
  stdout,
  stderr: process.stderr,
  onSignal,
});
await end(code);
