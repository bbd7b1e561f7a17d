import { once } from 'node:events';
import { getExitCode } from '#cli/exit-codes.ts';
import { formatFailure } from '#cli/render/failure.ts';
import { formatCount } from '#core/text/format-count.ts';
import { prepareCdkApp } from '../emulator/cdk.ts';
import { ACCOUNT, REGION, startMinistack } from '../emulator/ministack.ts';
import { showAlarm } from './alarm.ts';
import { assertNothingDenied } from './check-permissions.ts';
import { serveKeptDemo } from './kept.ts';
import { runPipeline } from './pipeline.ts';
import { formatStep } from './rows.ts';
import type { Target } from './target.ts';

// The process that owns the emulator. `main.ts` starts it without the user's environment, so that no
// library can find a credential, a profile or a proxy. With `keep`, it outlives `main.ts`.

export interface WorkerOptions {
  readonly python: string;
  /** The folder of PostgreSQL's programs, if they are installed. */
  readonly postgres: string | undefined;
  readonly port: number | undefined;
  readonly keep: boolean;
}

export type WorkerMessage = { readonly row: string } | { readonly failure: string[] } | { readonly isKept: true };

const { python, postgres, port, keep }: WorkerOptions = JSON.parse(process.argv[2] ?? '');
const abort = new AbortController();
const { signal } = abort;
const stop = () => abort.abort();
process.on('SIGINT', stop).on('SIGTERM', stop).on('disconnect', stop);

/** Resolves also if `main.ts` is gone. */
const send = (message: WorkerMessage) => new Promise((resolve) => process.send?.(message, resolve));
const report: Target['report'] = (...step) => void send({ row: formatStep(...step) });

try {
  await using cleanup = new AsyncDisposableStack();
  const ministack = await startMinistack(python, { enforced: true, postgres, port, signal });
  cleanup.defer(ministack.stop);
  report('emulator', `MiniStack on ${ministack.endpoint}, enforcing IAM`);
  const hasData = postgres !== undefined;
  const context = { trial: hasData ? 'emulator' : 'emulator-without-data' };
  const { cdk } = await prepareCdkApp(ministack, undefined, { context, signal });
  report('…', 'bootstrapping the account');
  await cdk('bootstrap', `aws://${ACCOUNT}/${REGION}`);
  const { connection, home } = ministack;
  const env = { ...ministack.env, HOME: home };
  const whySkipsRestores = hasData ? undefined : 'PostgreSQL 14 or later is not installed';
  const target = {
    account: ACCOUNT,
    connection,
    cwd: home,
    env,
    cdk,
    signal,
    report,
    whySkipsRestores,
    progressSeconds: 2,
  };
  const deployment = await runPipeline({ ...target, fillsDatabases: hasData });
  const watched = await showAlarm(target).finally(() => assertNothingDenied(ministack, deployment.memberBucket));
  report('watchdog', `saw ${formatCount(watched, 'node')}; IAM denied no call of any function`);
  if (keep) {
    cleanup.use(await serveKeptDemo(deployment, stop));
    process.off('disconnect', stop);
    await send({ isKept: true });
    if (!signal.aborted) await once(signal, 'abort');
  }
} catch (error) {
  process.exitCode = getExitCode(error);
  if (!signal.aborted) await send({ failure: formatFailure(error, getExitCode(error)) });
}
// The SDK's clients and the callers of a kept demo still hold connections.
process.exit();
