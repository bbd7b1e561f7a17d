import { resolve } from 'node:path';
import { findDenial } from '#core/aws/denial.ts';
import { LedgerholdError, readOrElse } from '#core/errors.ts';
import type { Clock, Journal } from '#core/ports.ts';
import { readCheckpoint } from '#core/restore/checkpoint.ts';
import {
  type advanceRecovery,
  INVOCATION_SECONDS,
  parseWorkflowInput,
  WAITING_ERROR,
  type WorkflowInput,
  WorkflowReport,
} from '#core/restore/workflow.ts';
import { buildNotification } from '#core/restore/workflow-notification.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { fetchStackConfig } from '#features/shared/aws/stack-config.ts';
import { loadConfig } from '#features/shared/config.ts';
import { type BaseContext, createContext, type Environment } from '#features/shared/context.ts';
import { Yielded } from '#features/shared/system/invocation.ts';
import { isOpenRun, type RunEntry } from '../../records/journal.ts';
import { withScratchFolder } from '../plans.ts';
import { abandon, carryOut, findOwnRun, type Job, runDryRun, toResumeInput } from './execution.ts';
import { describeFailure, formatReport } from './report.ts';
import { keepAskableDeployments, listUnaskedNodes } from './scope.ts';
import { suggestDryRun } from './suggestion.ts';

type Event = InputOf<typeof advanceRecovery>;
type Output = OutputOf<typeof advanceRecovery>;

export interface InvocationPorts extends Pick<Job, 'assess' | 'staySeconds'> {
  /** The stack that publishes the config. */
  readonly stack: string;
  readonly env: Environment;
  readonly ledgers: BaseContext['ledgers'];
  readonly clock: Clock;
  readonly journal: Journal;
  /** Default: `INVOCATION_SECONDS`. */
  readonly seconds?: number;
}

/** Together they outlast an outage of ten minutes. */
const RETRIES = { count: 10, waitSeconds: 60 };
/** A step is polled less often as it gets older, but well within the time after which it counts as stalled. */
const WAIT_SECONDS = { min: 5, max: 240 };
const MAX_WARNINGS = 20;

/** One invocation of the recovery workflow's Lambda. It keeps no state but the vault's record and its own output. */
export async function invokeRecovery(event: Event, ports: InvocationPorts): Promise<Output> {
  const warnings = new Set(event.previous.warnings);
  const report: BaseContext['report'] = ({ type, message }) => {
    ports.journal.note(type, { execution: event.execution, text: message });
    if (type === 'warning' && warnings.size < MAX_WARNINGS) warnings.add(message.slice(0, 500));
  };
  const outcome = await withScratchFolder('ledgerhold-recovery-', (folder) =>
    runInvocation(event, ports, folder, report),
  );
  if ('waitSeconds' in outcome) return { status: 'RUNNING', ...outcome, warnings: [...warnings] };
  return toEnd(event, WorkflowReport.parse({ ...outcome, warnings: [...warnings] }));
}

type Outcome = { readonly waitSeconds: number; readonly failures: number } | WorkflowReport;

async function runInvocation(
  { execution, input: given, previous }: Event,
  ports: InvocationPorts,
  folder: string,
  report: BaseContext['report'],
): Promise<Outcome> {
  let opened: Omit<Job, 'input'> | undefined;
  let input: WorkflowInput = {};
  try {
    opened = await openJob(execution, ports, folder, report);
    input = parseWorkflowInput(given);
    const job = { ...opened, input };
    if (input.abandon) return await abandon(job);
    if (input.plan !== undefined) return await carryOut(job, input.plan);
    return await runDryRun({ ...job, ctx: { ...job.ctx, access: { record: false } } });
  } catch (error) {
    const ctx = opened?.ctx;
    const own =
      ctx &&
      (await readOrElse(
        () => findOwnRun(ctx),
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the report is about `error`, and offers a dry run if the record is unknown
        () => undefined,
      ));
    if (error instanceof Yielded) return { waitSeconds: getWaitSeconds(own, ports.clock.now()), failures: 0 };
    ports.journal.failure('failed', { execution, step: 'recovery' }, error);
    const isRecovery = Object(given).plan !== undefined;
    // A denial lasts until a person changes a policy, and the node may be down meanwhile.
    const isOutage = error instanceof LedgerholdError && error.kind === 'external' && findDenial(error) === undefined;
    if (isRecovery && isOutage && previous.failures < RETRIES.count)
      return { waitSeconds: RETRIES.waitSeconds, failures: previous.failures + 1 };
    // A plan that has grown must be shown before it is confirmed.
    const mayResume = own !== undefined && isOpenRun(own) && readCheckpoint(own.run).isPlanWider !== true;
    if (mayResume) return describeFailure(error, toResumeInput(own, input));
    return describeFailure(error, opened && (await suggestDryRun(opened, given, isOutage)));
  }
}

export async function openJob(
  execution: string,
  { stack, env: lambdaEnv, ledgers, clock, assess, staySeconds, seconds = INVOCATION_SECONDS }: InvocationPorts,
  cwd: string,
  report: BaseContext['report'],
): Promise<Omit<Job, 'input'>> {
  const env = { ...lambdaEnv, STATE_DIRECTORY: cwd };
  const yieldsAt = new Date(clock.now().getTime() + 1000 * seconds);
  const unaskedNodes: string[] = [];
  const invocation = { execution, yieldsAt, checkpoint: readCheckpoint(), unaskedNodes };
  const base: BaseContext = {
    actor: execution,
    stack,
    invocation,
    ledgers,
    clock,
    signal: new AbortController().signal,
    childEnv: env,
    report,
    resolvePath: (path) => resolve(cwd, path),
    formatCommand: (argv, { identity } = {}) =>
      ['ledgerhold', ...argv, '--stack', stack, ...(identity === undefined ? [] : ['--identity', identity])].join(' '),
  };
  const file = await fetchStackConfig(stack, { cwd, env });
  const load = () => loadConfig(file, { cwd, env }, undefined, { stack });
  const loaded = await load();
  unaskedNodes.push(...listUnaskedNodes(loaded));
  return {
    ctx: { ...createContext(base, keepAskableDeployments(loaded)), invocation },
    deployed: loaded.config,
    reloadContext: async () => createContext(base, keepAskableDeployments(await load())),
    assess,
    staySeconds,
  };
}

function getWaitSeconds(own: RunEntry | undefined, now: Date): number {
  const since = own?.run.steps.at(-1)?.at;
  const age = since === undefined ? 0 : (now.getTime() - Date.parse(since)) / 1000;
  return Math.min(Math.max(Math.round(age / 10), WAIT_SECONDS.min), WAIT_SECONDS.max);
}

/** Step Functions' limit for the cause of a failure. */
const MAX_CAUSE_CHARACTERS = 32_768;

function toEnd({ execution }: Event, report: WorkflowReport): Output {
  const { status, message, instructions, next, error } = report;
  const brief = { status, message: message.slice(0, 2000), instructions: instructions.slice(-1), next, error };
  const cause = JSON.stringify(report);
  return {
    status,
    report,
    error: error?.name ?? (status === 'WAITING' ? WAITING_ERROR : ''),
    cause: cause.length > MAX_CAUSE_CHARACTERS ? JSON.stringify(brief) : cause,
    notification: buildNotification(status, [...formatReport(report), `Execution: ${execution}`]),
  };
}
