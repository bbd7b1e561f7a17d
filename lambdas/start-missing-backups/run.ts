import { ALARMS } from '#core/alarms/alarms.ts';
import { isUnderWay, type Maintenance } from '#core/alarms/maintenance.ts';
import { listCaptureAddresses, listRdsSources } from '#core/aws/capture-sources.ts';
import { buildExecutionName, type Executions } from '#core/aws/executions.ts';
import { findLatestDueSlot } from '#core/chain/settings.ts';
import { LedgerholdError, tryRead } from '#core/errors.ts';
import { RDS } from '#core/kinds/rds.ts';
import type { NodeName } from '#core/names.ts';
import type { Journal } from '#core/ports.ts';
import { getSourceIds } from '#core/restore/source-ids.ts';
import {
  type CantonInventory,
  describeChangesSinceBackup,
  getBackupInventory,
  isKnown,
} from '#core/rotation/inventory.ts';
import { getIdentitiesState } from '#core/sets/absent-identities.ts';
import { type BackupAttempts, type BackupNeed, chooseBackupNeed, listBackupNeeds } from '#core/sets/extra-backup.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { isUnanswered } from '#core/sets/unanswered.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { isQuotaTight } from '#core/snapshots/quota.ts';
import { type SnapshotKind, type SourceSettings, toRdsRef } from '#core/snapshots/snapshots.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { findLastCronStart } from '#core/time/cron.ts';
import { toSlot } from '#core/time/schedule.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { findNewestChainManifest } from '#vault/chain/newest-history.ts';
import { readStoredOrDefaultSettings } from '#vault/chain/settings.ts';
import { getSlotRunsPrefix } from '#vault/layout/layout.ts';
import type { LeasePorts } from '#vault/records/leases.ts';
import { readMaintenanceIfAny } from '#vault/records/maintenance.ts';
import { compareBackup, mayHideLoss, readBackupAttempts } from '#vault/sets/extra-backup.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import type { ScheduledChain, ScheduledNode, startMissingBackups } from './contract.ts';

interface InspectedSource {
  readonly resourceId?: string | undefined;
  readonly settings?: Pick<SourceSettings, 'serverless'>;
}

export interface StartMissingBackupsPorts extends LeasePorts {
  readonly journal: Journal;
  readonly machine: Pick<Executions, 'start'>;
  readonly readKeys: () => Promise<readonly string[]>;
  /** When the backup workflow was created. */
  readonly fetchDeployedAt: () => Promise<Date>;
  /** Rejects if no snapshot can be taken, even after waiting for a turn. */
  readonly inspectSource: (kind: SnapshotKind, id: string) => Promise<InspectedSource>;
  readonly fetchQuotaPercent: () => Promise<number>;
  /** Whether a public server answers at all. Sends no credentials. */
  readonly answers: (url: string) => Promise<boolean>;
  /** Asks a node's probe for the keys and packages of a database. Needed only for nodes with `isProbed`. */
  readonly queryInventory?: (
    run: ScheduledNode['run'],
    component: string,
    identifier: string,
  ) => Promise<CantonInventory>;
}

/** With a call every 4 minutes, the backup of a node that answers again starts within 13. */
const PACE_SECONDS = 540;

/** For this long, a scheduled time is left to the node's own schedule. */
const START_MS = 120_000;

/** Few, because the whole account shares the rate limit of RDS. */
const NODE_CONCURRENCY = 4;

export async function run(
  { nodes, isRetained }: InputOf<typeof startMissingBackups>,
  ports: StartMissingBackupsPorts,
): Promise<OutputOf<typeof startMissingBackups>> {
  const maintenance = await readMaintenanceIfAny(ports.vault, ports.readKeys, ports.clock.now());
  const visit = async (node: NodeName, start: (own: Maintenance | undefined) => Promise<boolean>) => {
    try {
      const hasStarted = await start(maintenance.find((each) => each.node === node));
      return hasStarted ? [node] : [];
    } catch (error) {
      // Such as a database that is stopped. The watchdog reports the missing backup, and the next call looks again.
      if (!(error instanceof LedgerholdError)) throw error;
      ports.journal.failure('not started', { node }, error);
      return [];
    }
  };

  const visitForVault = (scheduled: ScheduledNode | ScheduledChain) =>
    visit(scheduled.run.node, (own) =>
      'tick' in scheduled
        ? startChainIfMissed(scheduled, own, ports)
        : startIfNeeded(scheduled, own, isRetained, ports),
    );
  const started = (await mapConcurrent(nodes, visitForVault, NODE_CONCURRENCY)).flat();

  // The probes come last, so that a silent one delays no missed backup.
  const probed = nodes.filter(hasProbe).filter((each) => !started.includes(each.run.node));
  const visitForProbe = (scheduled: ScheduledNode) =>
    visit(scheduled.run.node, async (own) => {
      const changes = await listLiveChanges(scheduled, own, ports);
      return changes.length > 0 && startIfNeeded(scheduled, own, isRetained, ports, changes);
    });
  const changed = (await mapConcurrent(probed, visitForProbe, NODE_CONCURRENCY)).flat();

  return { started: [...started, ...changed] };
}

const hasProbe = (scheduled: ScheduledNode | ScheduledChain): scheduled is ScheduledNode =>
  'isProbed' in scheduled && scheduled.isProbed === true;

/** The keys and packages that the newest backup lacks. It does not log in during maintenance or a recovery. */
async function listLiveChanges(
  { run: request, captures }: ScheduledNode,
  maintenance: Maintenance | undefined,
  { vault, clock, journal, inspectSource, queryInventory }: StartMissingBackupsPorts,
): Promise<string[]> {
  const { node } = request;
  if (queryInventory === undefined || (maintenance !== undefined && isUnderWay(maintenance, clock.now()))) return [];
  const newest = await findNewestManifest(vault, node);
  if (newest === undefined || (await mayHideLoss(vault, node, listCaptureAddresses(captures)))) return [];

  const inventories = new Map<string, CantonInventory>();
  // One at a time, because a new account may run only 10 functions at once.
  for (const [component, source] of Object.entries(captures)) {
    if (!('rds' in source) || !isKnown(getBackupInventory(newest.facts, component))) continue;

    const { kind, id } = toRdsRef(source.rds);
    const read = await tryRead(async (): Promise<CantonInventory> => {
      // Aurora pauses after 5 minutes without a login at the earliest, so this step would keep it running and billed.
      const mayPause = kind === 'cluster' && (await inspectSource(kind, id)).settings?.serverless?.min === 0;
      return mayPause ? {} : queryInventory(request, component, id);
    });
    // If the probe keeps failing, the backups raise SET_UNPROVEN.
    if (read.failure !== undefined)
      journal.failure('keys and packages not compared', { node, component }, read.failure);
    else inventories.set(component, read.value);
  }
  return describeChangesSinceBackup(newest, inventories);
}

async function startIfNeeded(
  { run: { at, ...request }, captures }: ScheduledNode,
  maintenance: Maintenance | undefined,
  isRetained: boolean,
  ports: StartMissingBackupsPorts,
  changes: readonly string[] = [],
): Promise<boolean> {
  const { vault, clock, journal } = ports;
  const { node, schedule } = request;
  const now = clock.now();
  const due = findLastCronStart(schedule.everySeconds, schedule.timeZone, new Date(now.getTime() - START_MS), at);
  const components = request.components.map(({ component }) => component);
  const sources = { components, addresses: listCaptureAddresses(captures) };
  const newest = await findNewestManifest(vault, node);
  const compared = newest && { ...(await compareBackup(vault, newest, sources)), changes };
  const needs = listBackupNeeds(compared, maintenance, due, now);
  const isAway =
    needs.some(({ cause }) => cause === 'identities') && !(await mayGiveIdentities(newest, captures, ports));
  const ready = needs.filter(({ cause }) => cause !== 'identities' || !isAway);
  if (ready.length === 0) return false;
  const attempts = await readBackupAttempts(ports, node, sources, due);
  const { cause, text = '' } = chooseBackupNeed(ready, attempts, PACE_SECONDS, now) ?? {};
  if (cause === undefined) return false;
  // A node without backups has no loss to hide, even beside a retained vault.
  if (isRetained && newest !== undefined && new Date(newest.sealedAt) < (await ports.fetchDeployedAt())) return false;
  // The first attempt starts even if the database is not ready, because its lease records when the node was added.
  const isFirstAttempt = newest === undefined && attempts.failed === undefined;
  if (!isFirstAttempt && (await hasReplacedSource(newest, captures, ports))) return false;
  if (listRdsSources(captures).length > 0 && !(await hasRoomForAttempt(node, cause, attempts, ports))) return false;
  const slot = toSlot(cause === 'missed' ? due : now);
  const input = { run: { ...request, slot, reason: 'schedule', ...(cause !== 'missed' && { extra: cause }) } };
  await ports.machine.start(buildExecutionName(node, slot, now), input);
  journal.note('backup started', { node, slot, cause, text });
  return true;
}

/** Neither an extra backup nor a repeated attempt may take the room that other nodes' scheduled backups need. */
async function hasRoomForAttempt(
  node: string,
  cause: BackupNeed['cause'],
  { failed }: BackupAttempts,
  ports: StartMissingBackupsPorts,
): Promise<boolean> {
  const { vault, journal } = ports;
  // A quota that cannot be read prevents no backup: the number of attempts is limited anyway.
  const fetchQuotaPercent = () =>
    ports.fetchQuotaPercent().catch((error: unknown) => {
      if (!(error instanceof SnapshotsUnavailable)) throw error;
      journal.failure('quota not checked', { node }, error);
      return 0;
    });

  const files = failed === undefined ? [] : await Array.fromAsync(vault.list(getSlotRunsPrefix(node, failed.slot)));
  // Retention then removes the failed attempt's snapshots within an hour.
  if (files.some(({ key }) => RDS.ownsId(key))) return !isQuotaTight(await fetchQuotaPercent());

  // A snapshot that has not finished has no reference, so each failure may still have left one.
  const isScheduledAttempt = cause === 'missed' && (failed?.count ?? 0) <= 1;
  return isScheduledAttempt || (await fetchQuotaPercent()) < ALARMS.SNAPSHOT_QUOTA.aws.threshold;
}

/** A chain's run only adds blocks that continue its history, so it can hide no loss. */
async function startChainIfMissed(
  { run: request, tick }: ScheduledChain,
  maintenance: Maintenance | undefined,
  ports: StartMissingBackupsPorts,
): Promise<boolean> {
  const { vault, clock, journal } = ports;
  const { node } = request;
  const now = clock.now();
  if (maintenance !== undefined && isUnderWay(maintenance, now)) return false;
  const settings = await readStoredOrDefaultSettings(vault, node, tick);
  const due = findLatestDueSlot(settings, tick.timeZone, new Date(now.getTime() - START_MS), tick.at);
  if (due === undefined) return false;
  const newest = await findNewestChainManifest(vault, node);
  if (newest !== undefined && new Date(newest.sealedAt) >= due) return false;
  const need = { cause: 'missed', text: newest === undefined ? 'the first backup' : 'the missed backup' } as const;
  const attempts = await readBackupAttempts(ports, node, { components: [], addresses: new Map() }, due);
  if (chooseBackupNeed([need], attempts, PACE_SECONDS, now) === undefined) return false;
  const slot = toSlot(due);
  await ports.machine.start(buildExecutionName(node, slot, now), { run: { ...request, slot, reason: 'schedule' } });
  journal.note('backup started', { node, slot, ...need });
  return true;
}

/** This step has no secret and no private network, so only a backup can tell for sure. */
async function mayGiveIdentities(
  newest: Manifest | undefined,
  { identities: source }: ScheduledNode['captures'],
  { answers }: StartMissingBackupsPorts,
): Promise<boolean> {
  if (source === undefined || !isUnanswered(newest && getIdentitiesState(newest)?.error)) return false;
  if ('identities' in source) return source.identities.private ?? answers(source.identities.url);
  return 'fetched' in source && (source.fetched.private ?? answers(source.fetched.at));
}

/** Rejects if a database in RDS cannot be backed up now. */
async function hasReplacedSource(
  newest: Manifest | undefined,
  captures: ScheduledNode['captures'],
  { inspectSource }: StartMissingBackupsPorts,
): Promise<boolean> {
  for (const [component, source] of Object.entries(captures)) {
    if (!('rds' in source)) continue;
    const { kind, id } = toRdsRef(source.rds);
    const { resourceId } = await inspectSource(kind, id);
    if (resourceId !== ((newest && getSourceIds(newest).get(component)) ?? resourceId)) return true;
  }
  return false;
}
