import { canServeTest, RESTORE_TESTS_LINE } from '#config/restore/restore-tests.ts';
import type { Assessment } from '#core/checks/findings.ts';
import { getErrorMessage } from '#core/errors.ts';
import { toSlot } from '#core/time/schedule.ts';
import { listTimeZoneWarnings } from '#core/time/zone-abbreviations.ts';
import { pause } from '#local/timers.ts';
import type { SetBackupStatus } from '../backup/sets/backup.ts';
import type { Context } from '../shared/context.ts';
import { logProgress, logWarning } from '../shared/log.ts';
import { probeStateFolder } from '../shared/state.ts';
import { hostsOnlyConsole } from './console-only.ts';
import type { ServeFailure } from './failures.ts';
import { type FollowPorts, followConfig, type Service } from './follow/follow.ts';
import type { ListenAddress } from './listener.ts';
import { narrowToOwnNodes } from './machine.ts';
import type { ServeMetrics } from './metrics/metrics.ts';
import type { NotificationBacklog } from './notifications/dispatcher.ts';
import { NotificationFailed } from './notifications/notify.ts';
import { withOnceLock } from './once-lock.ts';
import { prepareServe } from './ports.ts';
import { runSchedulerOnce } from './scheduler/once.ts';
import { runScheduler } from './scheduler/scheduler.ts';
import { withHeartbeat } from './slots/heartbeat.ts';
import { readCurrentSchedule } from './slots/node-schedule.ts';
import type { ServedSlot, SlotSteps } from './slots/slot-work.ts';

export interface ServeResult {
  readonly slots: readonly ServedSlot[];
  /** What failed besides the slots. */
  readonly failures: readonly ServeFailure[];
  /** The errors of all failed slots and of `failures`. */
  readonly errors: readonly unknown[];
  /** What is wrong with the sealed sets of the slots that did not fail, the worst first. */
  readonly shortcomings: readonly SetBackupStatus[];
  /** The checks after the work. */
  readonly assessment: Assessment;
}

/** Does the work that is due now: runs, retention, the second vault, deliveries and alarms. A failed slot is a result. */
export async function serveOnce(given: Context): Promise<ServeResult> {
  const ctx = await narrowToOwnNodes(given);
  await warnOfSetup(ctx);
  return withOnceLock(ctx, () => runDueWork(ctx));
}

async function runDueWork(ctx: Context): Promise<ServeResult> {
  // Steps are repeated while a run is slow, so the same failure may come twice.
  const unique = new Map<string, ServeFailure>();
  const { nodes, ports } = await prepareServe(ctx, (failure) =>
    unique.set(`${failure.subject} ${getErrorMessage(failure.error)}`, failure),
  );
  const { slots, assessment } = await withHeartbeat(ctx, nodes, false, () =>
    runSchedulerOnce(nodes, ports, ctx.signal),
  );
  const sealed = slots.flatMap(({ end }) => (end.state === 'done' && end.run.outcome === 'sealed' ? [end.run] : []));
  const shortcomings: SetBackupStatus[] = [];
  if (sealed.some(({ verdict }) => verdict === 'unknown')) shortcomings.push('SEALED_UNPROVEN');
  const lacksIdentities = sealed.some(({ identities }) => identities?.state === 'missing');
  if (lacksIdentities && assessment.findings.some(({ alarm }) => alarm === 'IDENTITIES_MISSING'))
    shortcomings.push('SEALED_WITHOUT_IDENTITIES');
  const failures = [...unique.values(), ...ports.alarms.listBacklogs().flatMap(toUnsentFailure)];
  const errors = slots.flatMap(({ end }) => (end.state === 'failed' ? end.errors : []));
  return { slots, failures, errors: [...errors, ...failures.map(({ error }) => error)], shortcomings, assessment };
}

function toUnsentFailure({ channel, count, error: cause }: NotificationBacklog): ServeFailure[] {
  if (count === 0 || cause === undefined) return [];
  const message = `${channel} has not accepted ${count === 1 ? 'a notification' : `${count} notifications`}: ${cause.message}`;
  const error = new NotificationFailed(message, `${cause.remedy} The next \`serve\` tries again.`, { cause });
  return [{ step: 'notification', error }];
}

/**
 * Runs this machine's schedules until the context's signal aborts, and then rejects with the signal's reason. Serves
 * `/metrics` and `/healthz` at `listen`, also while the scheduler starts again for an edited config.
 */
export async function serveUntilAborted(
  ctx: Context,
  listen?: ListenAddress,
  onConfig: FollowPorts['onConfig'] = async () => {},
): Promise<never> {
  const serve = async (metrics?: ServeMetrics): Promise<never> => {
    const prepare = async (given: Context) => {
      const each = await narrowToOwnNodes(given);
      return hostsOnlyConsole(each) ? prepareWait(each) : prepareSchedules(each, metrics);
    };
    if (ctx.source !== undefined) return followConfig(ctx, ctx.source, { prepare, onConfig });

    await onConfig(ctx);
    return (await prepare(ctx)).run(ctx.signal);
  };
  if (listen === undefined) return serve();

  const { createServeMetrics } = await import('./metrics/metrics.ts');
  const { startMetricsServer } = await import('./metrics/server.ts');
  const metrics = createServeMetrics(ctx.config.network, ctx.clock);
  // First of all, so that a slow vault fails no liveness probe.
  const server = await startMetricsServer(ctx, listen, metrics);
  try {
    return await serve(metrics);
  } finally {
    await server.close();
  }
}

/** Writes nothing to the vault, so the rights to read are enough. */
async function prepareWait(ctx: Context): Promise<Service> {
  logProgress(ctx, 'all backups and alarms run on AWS, so this process hosts only the console');
  return {
    run: async (signal) => {
      for (;;) await pause(3600, signal);
    },
  };
}

async function prepareSchedules(ctx: Context, metrics?: ServeMetrics): Promise<Service> {
  await warnOfSetup(ctx);
  const { nodes, ports } = await prepareServe(ctx);
  const now = ctx.clock.now();
  for (const node of nodes) {
    const { name, readSchedule } = node;
    const { enabled, schedule } = await readCurrentSchedule(node, now, ports.log);
    if (readSchedule !== undefined) {
      logProgress(
        ctx,
        `${name}: scheduled backups are ${enabled ? 'enabled' : 'not enabled'} (see \`ledgerhold nodes list\`)`,
      );
    }
    logProgress(ctx, `${name}: last due ${toSlot(schedule.last(now))}, next ${toSlot(schedule.next(now))}`);
  }
  const { config } = ctx;
  if (config.restoreTests === undefined && config.nodes.some((node) => canServeTest(config, node)))
    logWarning(ctx, `no restore test is scheduled. Add \`${RESTORE_TESTS_LINE}\` to the config.`);
  const names = nodes.map(({ name }) => name);
  const observed = metrics?.observe(names, ports) ?? ports;

  const run: Service['run'] = (signal, runBackup) => {
    const backup: SlotSteps['backup'] = (name, slot, stop, extra) => {
      const backUp = () => observed.steps.backup(name, slot, stop, extra);
      const everySeconds = nodes.find((node) => node.name === name)?.schedule.everySeconds ?? 0;
      return runBackup === undefined ? backUp() : runBackup(everySeconds, stop, backUp);
    };
    const steps = { ...observed.steps, backup };
    return withHeartbeat(ctx, nodes, true, () => runScheduler(nodes, { ...observed, steps }, signal));
  };
  return { alarms: ports.alarms, run };
}

/** Also creates the state folder, by which an operator's commands find the state of a service. */
async function warnOfSetup(ctx: Context): Promise<void> {
  for (const warning of listTimeZoneWarnings(ctx.config.timeZone)) logWarning(ctx, warning);
  const error = await probeStateFolder(ctx);
  if (error !== undefined) logWarning(ctx, `${error.message}. ${error.remedy}`);
}
