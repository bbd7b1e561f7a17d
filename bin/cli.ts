import { readFileSync } from 'node:fs';
import { isatty } from 'node:tty';
import { createAsk } from '#cli/ask.ts';
import { type ExitCode, SIGNAL_CODES } from '#cli/exit-codes.ts';
import { runCommandLine } from '#cli/run.ts';
import { muteSqliteWarning } from '#cli/sqlite-warning.ts';
import { getErrorMessage } from '#core/errors.ts';
import type { TerminationSignal } from '#features/shared/errors/interrupted.ts';
import { hasProxyVariable } from '#io/http/proxy.ts';
import { createFlushableOutput } from '#io/streams/output.ts';
import { enlargeDiskThreadPool } from '#io/threads/disk-threads.ts';
import { endProcess, exitWithoutWaitingForThreads } from '#io/threads/stuck-calls.ts';

const { version } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8')) as {
  readonly version: string;
};

/** Calls `onTerminate` on the first termination signal. A second signal exits at once, without cleaning up. */
function registerTerminationHandler(onTerminate: (signal: TerminationSignal) => void): () => void {
  let isEnding = false;
  const removers = (Object.keys(SIGNAL_CODES) as TerminationSignal[]).map((signal) => {
    const handler = () => {
      // A terminal that closes sends SIGHUP twice: the shell does, and the kernel.
      if (isEnding && signal !== 'SIGHUP') exitWithoutWaitingForThreads(SIGNAL_CODES[signal]);
      isEnding = true;
      onTerminate(signal);
    };
    process.on(signal, handler);
    return () => process.off(signal, handler);
  });
  return () => {
    for (const remove of removers) remove();
  };
}

const stdout = createFlushableOutput(process.stdout);
const stderr = createFlushableOutput(process.stderr);

/** Exits after all output is written. Lost output turns a success into an external failure. */
async function flushAndExit(exitCode: ExitCode): Promise<void> {
  const lost = await stdout.flush();
  if (lost !== undefined)
    stderr.write(
      `not all of the output could be written: ${lost.message}\n  Make room there, or name another place.\n`,
    );
  await stderr.flush();
  endProcess(lost !== undefined && exitCode === 0 ? 4 : exitCode);
}

/** An unreadable bundle is only a warning, because most commands do not call AWS. */
async function applyCaBundle(file: string): Promise<void> {
  try {
    (await import('#aws/clients/request-handler.ts')).trustCaBundle(file);
  } catch (error) {
    stderr.write(`warning: AWS_CA_BUNDLE is ignored: ${getErrorMessage(error)}\n`);
  }
}

async function main(): Promise<ExitCode> {
  enlargeDiskThreadPool(process.env);
  muteSqliteWarning();
  // Imported only if a proxy is set, because it loads part of the AWS SDK.
  if (hasProxyVariable(process.env)) (await import('#aws/clients/proxy-handler.ts')).configureProxyFromEnv(process.env);
  if (process.env['AWS_CA_BUNDLE']) await applyCaBundle(process.env['AWS_CA_BUNDLE']);
  return runCommandLine(process.argv.slice(2), {
    version,
    cwd: process.cwd(),
    env: process.env,
    clock: { now: () => new Date() },
    // `stderr` is passed unwrapped, because progress bars need Node's own stream.
    stdout,
    stderr: process.stderr,
    onSignal: registerTerminationHandler,
    ...(isatty(0) && isatty(2) && { createAsk: (signal) => createAsk(process.stdin, process.stderr, signal) }),
  });
}

await flushAndExit(await main());
