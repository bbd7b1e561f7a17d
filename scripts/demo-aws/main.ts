import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { getExitCode, SIGNAL_CODES } from '#cli/exit-codes.ts';
import { formatFailure } from '#cli/render/failure.ts';
import { REGION } from '#core/aws/partitions.ts';
import { Interrupted } from '#features/shared/errors/interrupted.ts';
import { findPostgres } from '../emulator/rds.ts';
import { showElapsedTime } from './elapsed.ts';
import { COMMAND, DemoUnavailable } from './errors.ts';
import { findKeptDemo } from './kept.ts';
import { assertPortFree, assertProgramsPresent, installEmulatorIfNeeded, PROGRAM } from './prerequisites.ts';
import type { WorkerMessage, WorkerOptions } from './worker.ts';

// `npm run demo:aws`: deploys the trial, by default to an emulator of AWS on loopback, backs it up, and recovers it.

const NOT_SHOWN = 'The emulator does not show AWS’s timing and quotas, or a second account.';

interface Flags {
  readonly keep?: boolean;
  readonly port?: number;
  readonly console?: boolean;
  readonly stop?: boolean;
  readonly account?: string;
  readonly region?: string;
  readonly remove?: boolean;
  readonly skipRestores?: boolean;
  readonly instanceClass?: string;
}

function parsePort(text: string): number {
  if (/^[1-9]\d{0,4}$/.test(text) && Number(text) <= 65_535) return Number(text);
  throw new InvalidArgumentError('It must be a number from 1 to 65535.');
}

const parseMatching = (pattern: string, example: string) => (text: string) => {
  if (new RegExp(`^${pattern}$`).test(text)) return text;
  throw new InvalidArgumentError(`Write it like ${example}.`);
};

async function runCommand(flags: Flags, signal: AbortSignal): Promise<number> {
  const { account, region, remove, skipRestores, instanceClass } = flags;
  if (account !== undefined && region !== undefined) {
    const { removeFromAccount, runInAccount } = await import('./on-aws.ts');
    const place = { account, region };
    return remove === true ? removeFromAccount(place, signal) : runInAccount(place, flags, signal);
  }
  if ((account ?? region ?? remove ?? skipRestores ?? instanceClass) !== undefined)
    throw new DemoUnavailable(
      'a real account needs both --account and --region',
      'Without them, the emulator is used.',
    );
  if (flags.stop === true) return stopKeptDemo();
  return flags.console === true ? openConsole(signal) : runDemo(flags, signal);
}

async function runDemo({ keep = false, port }: Flags, signal: AbortSignal): Promise<number> {
  if (keep && (await findKeptDemo()) !== undefined)
    throw new DemoUnavailable('an earlier demo is still kept', `End it first: ${COMMAND} --stop`);
  if (port !== undefined) await assertPortFree(port);
  using _ = showElapsedTime();
  const python = await installEmulatorIfNeeded(signal);
  await assertProgramsPresent();
  signal.throwIfAborted();
  const startedAt = performance.now();
  console.log('The trial on an emulator of AWS, without an account. It takes 5 to 15 minutes.');
  const exit = await runWorker({ python, postgres: await findPostgres(), port, keep }, signal);
  signal.throwIfAborted();
  if (exit !== 0) return exit;
  const done = `Done in ${Math.round((performance.now() - startedAt) / 1000)} s.`;
  const end = keep
    ? [
        `${done} It keeps running:`,
        `  ${COMMAND} --console    # open the console on its vault`,
        `  ${COMMAND} --stop       # remove everything`,
      ]
    : [`${done} Everything is removed. To look around: ${COMMAND} --keep`];
  console.log([NOT_SHOWN, '', ...end].join('\n'));
  return 0;
}

/** Prints the worker's progress. Resolves to its exit code, or to 0 once it keeps the demo. */
function runWorker(options: WorkerOptions, signal: AbortSignal): Promise<number> {
  const { PATH, TMPDIR } = process.env;
  const env = { PATH, TMPDIR, AWS_CONFIG_FILE: devNull, AWS_SHARED_CREDENTIALS_FILE: devNull };
  const worker = spawn(process.execPath, [join(import.meta.dirname, 'worker.ts'), JSON.stringify(options)], {
    env: { ...env, AWS_EC2_METADATA_DISABLED: 'true' },
    detached: true,
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
  });
  signal.addEventListener('abort', () => worker.kill());
  return new Promise((resolve) => {
    let hasReportedFailure = false;
    worker.on('message', (message: WorkerMessage) => {
      if ('row' in message) console.log(message.row);
      else if ('failure' in message) {
        hasReportedFailure = true;
        console.error(message.failure.join('\n'));
      } else if (!signal.aborted) resolve(0);
    });
    worker.on('close', (status, killedBy) => {
      if (status !== 0 && !hasReportedFailure && !signal.aborted)
        console.error(`The demo’s process ended with ${killedBy ?? status}.\n  Run \`npm ci\`, and then this again.`);
      resolve(status ?? 70);
    });
  });
}

async function openConsole(signal: AbortSignal): Promise<number> {
  const kept = await findKeptDemo();
  if (kept === undefined) throw new DemoUnavailable('no demo is kept', `Start one: ${COMMAND} --keep`);
  const { cwd, env, vault, publicKey } = kept.deployment;
  const args = [PROGRAM, 'console', '--vault', vault, '--public-key', publicKey];
  // Detached, so that it gets Ctrl-C once, from here: a second signal would end it abruptly.
  const child = spawn(process.execPath, args, { cwd, env, detached: true, stdio: ['ignore', 'inherit', 'inherit'] });
  signal.addEventListener('abort', () => child.kill());
  const [status] = (await once(child, 'exit')) as [number | null];
  return status ?? SIGNAL_CODES.SIGTERM;
}

async function stopKeptDemo(): Promise<number> {
  const kept = await findKeptDemo();
  await kept?.stop();
  console.log(kept === undefined ? 'No demo is kept.' : 'Everything is removed.');
  return 0;
}

const EMULATOR_FLAGS = ['port', 'console', 'stop'];

const flags = new Command(COMMAND)
  .description('Deploy the trial to an emulator of AWS, or to a real account, back it up, lose data, and recover.')
  .option('--keep', 'leave it running')
  .option('--port <number>', 'the emulator’s port on 127.0.0.1; default: a free one', parsePort)
  .addOption(new Option('--console', 'open the console of the kept demo').conflicts(['keep', 'port', 'stop']))
  .addOption(new Option('--stop', 'remove the kept demo').conflicts(['keep', 'port']))
  .addOption(
    new Option('--account <digits>', 'use this real account instead, which costs money; it asks first')
      .argParser(parseMatching('\\d{12}', '111111111111'))
      .conflicts(EMULATOR_FLAGS),
  )
  .option('--region <region>', 'with --account: the Region', parseMatching(REGION, 'eu-central-1'))
  .option(
    '--instance-class <class>',
    'with --account: the class of the RDS instances; default: the smallest that RDS offers',
    parseMatching('db\\.[\\w.-]+', 'db.t3.small'),
  )
  .option('--skip-restores', 'with --account: create only two RDS instances, which is the limit of AWS’s Free plan')
  .addOption(
    new Option('--remove', 'with --account: only remove a trial from it, with its snapshots and buckets').conflicts([
      'keep',
      'skipRestores',
    ]),
  )
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse()
  .opts<Flags>();

const abort = new AbortController();
process.on('SIGINT', () => abort.abort(new Interrupted('SIGINT')));
for (const name of ['SIGTERM', 'SIGHUP']) process.on(name, () => abort.abort(new Interrupted('SIGTERM')));

try {
  process.exitCode = await runCommand(flags, abort.signal);
} catch (error) {
  const exit = getExitCode(error);
  console.error(
    error instanceof Interrupted ? 'Interrupted. Everything is removed.' : formatFailure(error, exit).join('\n'),
  );
  process.exitCode = exit;
}
// A kept worker must not hold this process.
process.exit();
