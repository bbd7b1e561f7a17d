import { getIntervalSeconds } from '#config/sets/every.ts';
import { ALARMS, awsAlarms, getCloudWatchAlarmRule, RPO_FACTOR } from '#core/alarms/alarms.ts';
import type { HealthFinding } from '#core/checks/findings.ts';
import { WatchedNode } from '#core/checks/watched-node.ts';
import { runBestEffort } from '#core/errors.ts';
import { NetworkName } from '#core/names.ts';
import type { Journal } from '#core/ports.ts';
import { Run } from '#core/sets/run.ts';
import { createCalendar } from '#core/time/calendar.ts';
import { getSecondOfDay, toSlot } from '#core/time/schedule.ts';
import { createLocalCaptures } from '#features/backup/capture/captures.ts';
import { loadBackupHooks } from '#features/backup/ledger.ts';
import { createComponentCaptureFactory } from '#features/backup/node-captures.ts';
import { readWorkflowDefinition } from '#features/backup/run-backup.ts';
import { createBackupRuntime } from '#features/backup/runtime/backup.ts';
import { type LoadedConfig, openEncryption, openSigner, requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { buildBackupRunInput, prepareSetNode } from '#features/shared/nodes.ts';
import { ScheduledNode } from '#lambdas/start-missing-backups/contract.ts';
import { run as startMissingBackups } from '#lambdas/start-missing-backups/run.ts';
import { run as runWatchdog } from '#lambdas/watchdog/run.ts';
import { getProtocol } from '#protocols/registry.ts';
import { recordAudit } from '#vault/audit/schedule.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { createSimulatedContext } from './commands.ts';
import { INTERVAL, NETWORK } from './config.ts';
import { HOUR, MINUTE, VALIDATOR } from './simulation.ts';
import { IDENTITIES_URL, type Scheduler, type Year } from './year.ts';

/** A stack: its schedules call the real steps and the real watchdog, and its alarms follow their rules. */
export function createStack(year: Year): Scheduler {
  let deployed: Awaited<ReturnType<typeof deploy>> | undefined;
  const evaluate = createAlarmEvaluator(year);
  let problems: HealthFinding[] = [];
  const call = (work: () => Promise<unknown> | undefined) => () =>
    void work()?.catch((error: unknown) => year.setAlarm('a Lambda has crashed', 'page', String(error)));
  const watch = async () => {
    const seen = await deployed?.watch();
    problems = seen?.problems ?? [];
    evaluate(seen?.gauges ?? new Map(), problems);
  };
  return {
    catchUpMs: 15 * MINUTE,
    start: async () => {
      const isNew = deployed === undefined;
      deployed = await deploy(year);
      if (!isNew) return;
      const { machine } = year;
      const schedule = getSchedule(year);
      const tickMs = schedule.at === undefined ? INTERVAL : HOUR / 2;
      const isCronStart = (now: Date) =>
        schedule.at === undefined || isDailyCronStart(schedule.at, schedule.timeZone, now);
      machine.startInterval(
        call(() => (isCronStart(new Date(year.trueTime)) ? deployed?.backUp() : undefined)),
        tickMs,
        tickMs - (year.trueTime % tickMs),
      );
      machine.startInterval(call(watch), 5 * MINUTE, year.random.below(MINUTE));
      machine.startInterval(
        call(() => deployed?.startMissing()),
        4 * MINUTE,
        year.random.below(MINUTE),
      );
      machine.startInterval(
        call(() => deployed?.audit()),
        HOUR,
        HOUR,
      );
    },
    stop: async () => {},
    listProblems: async () => problems,
  };
}

function getSchedule(year: Year) {
  const { config } = year.config as LoadedConfig;
  const node = requireNamedOrOnlyNode(config, VALIDATOR);
  return { everySeconds: getIntervalSeconds(node), timeZone: config.timeZone, at: node.at };
}

/** EventBridge leaves out a time that the clocks skip, and takes the first of a repeated one. */
function isDailyCronStart(at: string, timeZone: string, now: Date): boolean {
  const calendar = createCalendar(timeZone);
  return calendar.findInstant(calendar.getDayNumber(now), getSecondOfDay(at))?.getTime() === now.getTime();
}

async function deploy(year: Year) {
  const ctx = createSimulatedContext(year, year.machine, new AbortController().signal);
  const { clock, signal } = ctx;
  const prepared = await prepareSetNode(ctx, requireNamedOrOnlyNode(ctx.config, VALIDATOR));
  const [vault, signer, encryption] = await Promise.all([ctx.openVault(), openSigner(ctx), openEncryption(ctx)]);
  const ledger = await loadBackupHooks(ctx.ledgers, prepared.node.protocol);
  const readKeys = async () => [await signer.publicKeyPem()];
  const common = { vault, clock, isHolderGone: () => false, lookupProtocol: getProtocol, readKeys };
  const schedule = getSchedule(year);
  const getScheduledRun = () => ({
    ...buildBackupRunInput(ctx, prepared, toSlot(clock.now()), 'schedule'),
    ...(schedule.at !== undefined && { at: schedule.at }),
  });
  const execute = async (run: Run) => {
    const factory = createComponentCaptureFactory(ctx, prepared, { vault, encryption, clock, env: {}, ledger });
    const ports = { ...common, signer, captures: createLocalCaptures(factory, () => {}) };
    const runtime = createBackupRuntime(await readWorkflowDefinition('backup'), ports);
    await runBestEffort(() => runtime.backup(run, { executionId: `execution-${year.trueTime}`, signal }));
  };
  const { slot: _, reason: __, ...request } = getScheduledRun();
  const dumps = year.components.map((name) => [name, { dump: { at: year.getAddress(name), database: {} } }]);
  const captures = { ...Object.fromEntries(dumps), identities: { identities: { url: IDENTITIES_URL } } };
  const scheduled = { run: ScheduledNode.shape.run.parse(request), captures };
  const components = request.components.map(({ component }) => component);
  const watched = WatchedNode.parse({ node: VALIDATOR, components, credentials: [], identities: 'id', ...schedule });
  const unused = () => Promise.reject(new Error('this stack has no RDS'));
  return {
    backUp: () => execute(getScheduledRun()),
    // Of the function `ReadBack`, the watchdog expects only this part.
    audit: async () => {
      const trust = await resolveTrustedKeys(vault, await readKeys());
      await runBestEffort(() => recordAudit({ vault, role: 'first', trust, clock, signal }, { signer }));
    },
    startMissing: () =>
      startMissingBackups(
        { nodes: [scheduled], isRetained: false },
        {
          ...common,
          journal: { note: () => {}, failure: () => {} },
          machine: { start: (name, input) => execute(Run.parse(Object(input).run)).then(() => name) },
          answers: async () => year.identitiesError?.name !== 'HostUnreachable',
          fetchDeployedAt: unused,
          inspectSource: unused,
          fetchQuotaPercent: unused,
        },
      ),
    watch: async () => {
      const gauges = new Map<string, number>();
      const problems: HealthFinding[] = [];
      const note: Journal['note'] = (event, { alarm, text, ...fields }) =>
        void (event === 'found' && alarm && problems.push({ ...fields, alarm, message: text } as HealthFinding));
      await runWatchdog(
        { network: NetworkName.parse(NETWORK), snapshots: false, ofNetwork: true, keys: [], nodes: [watched] },
        {
          ...common,
          journal: { note, failure: () => {} },
          gauges: { set: (name, value) => void gauges.set(name, Math.max(value, gauges.get(name) ?? value)) },
          readDeploymentTime: async () => new Date(0),
          publicKeyPem: signer.publicKeyPem,
          keys: [],
          vaultKeys: [],
          findKeyProblem: async () => undefined,
          inspectKey: unused,
          listRetainedSets: async () => ({ all: [], byKey: new Map() }),
          secretState: async () => ({}),
          fetchSnapshotInventory: unused,
          fetchSnapshotQuotas: unused,
        },
      );
      return { gauges, problems };
    },
  };
}

/** Follows the rules of the alarms whose metrics this stack has. A period without a value changes nothing. */
function createAlarmEvaluator(year: Year) {
  const breaches = new Map<string, number>();
  return (gauges: ReadonlyMap<string, number>, problems: readonly HealthFinding[]) => {
    for (const alarm of awsAlarms) {
      const { metric, threshold, breaches: side, periods } = getCloudWatchAlarmRule(alarm);
      const value = 'name' in metric ? gauges.get(metric.name) : undefined;
      if (value === undefined || threshold === 'drills') continue;
      const limit = threshold === 'rpo' ? getSchedule(year).everySeconds * RPO_FACTOR : threshold;
      const count = (side === 'above' ? value > limit : value < limit) ? (breaches.get(alarm) ?? 0) + 1 : 0;
      breaches.set(alarm, count);
      const what = problems.map(({ message }) => message).join(' | ');
      year.setAlarm(alarm, count >= periods ? ALARMS[alarm].level : undefined, what);
    }
  };
}
