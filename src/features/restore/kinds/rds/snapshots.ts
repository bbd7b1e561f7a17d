import { formatIsoSeconds } from '#core/names.ts';
import { PASSWORD_SET } from '#core/restore/notes/step-memory.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { OutsideLog, type ReadLogWindow } from '#core/restore/points.ts';
import {
  buildRestoreTags,
  type CopyStep,
  type FoundCopy,
  findSnapshotFault,
  getNextRdsRestoreStep,
  listRdsTargets,
  type RdsEndpoint,
  type RdsTarget,
  type SnapshotCopies,
} from '#core/restore/rds.ts';
import {
  describeRequestedSettings,
  describeSettingsNotRestored,
  REFUSED_SETTINGS_TAG,
} from '#core/restore/rds-settings.ts';
import type { Facts } from '#core/sets/facts.ts';
import type { Reading } from '#core/sets/positions.ts';
import { COPYING } from '#core/snapshots/rds.ts';
import type { Vault } from '#core/vault.ts';
import { getStepMemory, getWaitStart, type Invocation } from '#features/shared/system/invocation.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { ReadingResult } from '#protocols/shared/tables.ts';
import { adviseTimeAfterReplay, findLastSeen } from '#vault/sets/last-seen.ts';
import type { VerifySetOptions } from '#vault/verify/verified-set.ts';
import {
  CopyFailed,
  FenceMissing,
  InstanceNameTaken,
  RestoreTooSlow,
  SetNotProven,
  SnapshotGone,
} from '../../shared/errors.ts';
import type { CopyPreview, RestoredCopy } from '../../shared/outcomes.ts';
import { type RestorableSet, verifyCurrentSet } from '../../shared/planned-set.ts';
import { assertRestoredPositions, type RestoredReading, requireReading } from '../../shared/reading.ts';
import type { ApplyOptions } from '../dump/load/restore.ts';

export interface SnapshotRestoreOptions
  extends VerifySetOptions,
    Pick<ApplyOptions, 'clock' | 'fencedBy' | 'assertNoFork' | 'onBegin'> {
  readonly copies: SnapshotCopies;
  readonly readLogWindow: ReadLogWindow;
  readonly invocation?: Invocation | undefined;
  readonly pause: (seconds: number, signal: AbortSignal | undefined) => Promise<void>;
  /** Reads the positions of a restored database; undefined if the config does not say how to reach it. */
  readonly queryPositions: (component: string) => Promise<Facts | undefined>;
  /** Undefined if the secret has no password for that user. */
  readonly readPassword?: (secret: string, user: string | undefined) => Promise<string | undefined>;
  /** What marks the new databases as this restore's own. Default: the plan's tags. */
  readonly tags?: Readonly<Record<string, string>>;
  readonly onStep?: (component: string, text: string) => void;
}

export interface SnapshotsRestored {
  /** The new RDS instance of each component. Components that shared the old instance share the new one. */
  readonly copies: readonly RestoredCopy[];
  /** Settings of the old instances that the new ones lack, one sentence each. */
  readonly dropped: readonly string[];
  /** Components whose positions could not be read: then the restored node is not checked. */
  readonly positionsUnknown: readonly string[];
  /** By component name: the ledger positions that were read from its restored database. */
  readonly readings: ReadonlyMap<string, Reading>;
}

/** A restore takes many minutes, and each poll costs a call for each component. */
export const POLL_SECONDS = 15;

/** A wait starts with short pauses, because some changes take only seconds. */
export const getPollSeconds = (waitedMilliseconds: number): number => (waitedMilliseconds < 60_000 ? 4 : POLL_SECONDS);

/** RDS loads data lazily, so that even terabytes are available within an hour. */
const MAX_WAIT_HOURS = 4;
/** For the workflow, which occupies no terminal, and for RDS's own backup: as long as ours is protected from retention. */
export const MAX_LONG_WAIT_HOURS = 24;

/**
 * Restores every snapshot or point in time of a plan as a new instance or cluster, and reads the positions of the
 * restored databases. After an interruption, call it again: it finds its own instances by their tags. Rejects with a
 * class of `errors.ts`, `NoSafeSet`, or like `SnapshotCopies`.
 */
export async function restoreSnapshots(plan: RestorePlan, options: SnapshotRestoreOptions): Promise<SnapshotsRestored> {
  const set = await verifyCurrentSet(plan, options);
  if (options.fencedBy === undefined) throw new FenceMissing(plan.node);
  const endpoints = await provisionInstances(plan, options);
  const dropped: string[] = [];
  for (const [, target] of listDistinctRdsTargets(plan)) {
    const found = await options.copies.find(target);
    dropped.push(...describeSettingsNotRestored(target.snapshot), ...describeSettingsRefusedByRds(target, found));
    // Keep a storage limit that somebody has set meanwhile.
    if (found?.maxStorageGibibytes === undefined) dropped.push(...(await tryEnableStorageAutoscaling(target, options)));
  }
  const copies = listRdsTargets(plan).flatMap(([component, { snapshot, log, beside, replaces }]) => {
    const endpoint = endpoints.get(beside);
    const old = replaces?.id ?? log?.source ?? snapshot.source;
    return endpoint === undefined ? [] : [{ component, kind: snapshot.kind, identifier: beside, old, endpoint }];
  });
  return { copies, dropped, ...(await checkRestoredPositions(plan, copies, set, options)) };
}

/** The state of each copy. Does all checks of a restore, and changes nothing. */
export async function previewSnapshotRestores(
  plan: RestorePlan,
  options: Omit<SnapshotRestoreOptions, 'pause' | 'queryPositions'>,
): Promise<CopyPreview[]> {
  await verifyCurrentSet(plan, options);
  return checkTargets(listRdsTargets(plan), withPlanTags(plan, options));
}

interface Tagging {
  /** What marks a new database as this restore's own. */
  readonly getTags: (target: RdsTarget) => Readonly<Record<string, string>>;
}

const withPlanTags = <Options extends Pick<SnapshotRestoreOptions, 'tags'>>(
  plan: RestorePlan,
  options: Options,
): Options & Tagging => ({ ...options, getTags: (target) => options.tags ?? buildRestoreTags(plan, target) });

async function checkTargets(
  targets: readonly [string, RdsTarget][],
  options: Sources & Tagging & Pick<SnapshotRestoreOptions, 'assertNoFork'>,
): Promise<CopyPreview[]> {
  const previews: CopyPreview[] = [];
  for (const [component, target] of targets) {
    await assertSourceAvailable(target, options);
    const step = await queryNextCopyStepOrThrow(component, target, options);
    previews.push({ component, identifier: target.beside, step });
  }
  // Once every instance exists, the node may be running again.
  if (previews.some(({ step }) => step.next === 'restore')) await options.assertNoFork?.();
  return previews;
}

/** The instances and clusters that a plan creates, each with its first component. */
const listDistinctRdsTargets = (plan: RestorePlan): [component: string, RdsTarget][] =>
  listRdsTargets(plan).filter(([, target], index, all) => all.findIndex(([, other]) => other === target) === index);

function describeSettingsRefusedByRds(
  { beside, snapshot }: RdsTarget,
  restoredInstance: FoundCopy | undefined,
): string[] {
  const code = restoredInstance?.tags[REFUSED_SETTINGS_TAG];
  if (code === undefined) return [];
  const refused = describeRequestedSettings(snapshot).join('; ');
  return [`${beside} has the defaults of RDS, which refused these settings (${code}), so set them by hand: ${refused}`];
}

/** Resolves to a message for the user if RDS refuses the limit. */
async function tryEnableStorageAutoscaling(target: RdsTarget, { copies }: SnapshotRestoreOptions): Promise<string[]> {
  const limit = target.snapshot.settings.maxStorageGibibytes;
  if (limit === undefined) return [];
  const refusal = await copies.enableAutoscaling(target);
  if (refusal === undefined) return [];
  // RDS requires a limit at least 10 % above the size. A source that has grown may have a lower one.
  const accepted = Math.max(limit, Math.ceil((target.snapshot.allocatedGibibytes * 11) / 10));
  const id = target.replaces?.id ?? target.beside;
  const command = `aws rds modify-db-instance --db-instance-identifier ${id} --max-allocated-storage ${accepted}`;
  return [`${target.beside} has no storage autoscaling (${refusal}), so set it by hand: ${command}`];
}

type Sources = Pick<SnapshotRestoreOptions, 'copies' | 'readLogWindow'>;

async function assertSourceAvailable(target: RdsTarget, { copies, readLogWindow }: Sources): Promise<void> {
  if (target.log !== undefined) {
    // A restore that has begun no longer needs the log.
    if ((await copies.find(target)) === undefined) await assertTimeWithinLogWindow(target, target.log, readLogWindow);
    return;
  }
  const fault = findSnapshotFault(target, await copies.snapshot(target));
  if (fault !== undefined) throw new SnapshotGone(target.snapshot.id, fault);
}

async function assertTimeWithinLogWindow(
  { snapshot: { kind, arn } }: RdsTarget,
  { source, to }: NonNullable<RdsTarget['log']>,
  readLogWindow: ReadLogWindow,
): Promise<void> {
  const window = await readLogWindow({ kind, id: source, region: arn.split(':')[3] });
  if (window !== undefined && window.from <= Date.parse(to) && Date.parse(to) < window.to) return;
  const reach = window && `from ${formatIsoSeconds(window.from)} to ${formatIsoSeconds(window.to)}`;
  throw new OutsideLog(
    `${source} cannot be restored to ${to}: ${reach === undefined ? 'RDS keeps no log of it' : `its log reaches ${reach}`}`,
    'Make a new plan with `ledgerhold restore plan --at`.',
  );
}

async function queryNextCopyStepOrThrow(
  component: string,
  target: RdsTarget,
  { copies, getTags }: Pick<ProvisionOptions, 'copies'> & Tagging,
): Promise<CopyStep> {
  const step = getNextRdsRestoreStep(target, getTags(target), await copies.find(target));
  if (step.next === 'taken') throw new InstanceNameTaken(target.beside);
  if (step.next === 'failed') throw new CopyFailed(component, target.beside, step.status);
  return step;
}

type ProvisionOptions = Omit<SnapshotRestoreOptions, 'vault' | 'publicKeys' | 'lookupProtocol' | 'queryPositions'>;

/** Like `provisionTargets`, for the databases of a plan. */
export const provisionInstances = (
  plan: RestorePlan,
  options: ProvisionOptions,
): Promise<ReadonlyMap<string, RdsEndpoint>> =>
  provisionTargets(listDistinctRdsTargets(plan), withPlanTags(plan, options));

/** Checks all targets before it creates the first. Resolves to the endpoints, by the names of the new instances. */
export async function provisionTargets(
  targets: readonly [component: string, RdsTarget][],
  options: ProvisionOptions & Tagging,
): Promise<ReadonlyMap<string, RdsEndpoint>> {
  await checkTargets(targets, options);
  await options.onBegin?.();
  const began = getWaitStart(options, 'restore');
  let maxHours = options.invocation === undefined ? MAX_WAIT_HOURS : MAX_LONG_WAIT_HOURS;
  const memory = getStepMemory(options);
  for (;;) {
    const done = new Map<string, RdsEndpoint>();
    for (const [component, target] of targets) {
      options.signal?.throwIfAborted();
      let step = await queryNextCopyStepOrThrow(component, target, options);
      if (step.next === 'done' && target.secret !== undefined && !memory.has(PASSWORD_SET, target.beside)) {
        if (!(await setMasterPassword(target, target.secret, options))) {
          options.onStep?.(component, `RDS takes no password for ${target.beside} yet, as during its first backup`);
          maxHours = MAX_LONG_WAIT_HOURS;
          continue;
        }
        memory.set(PASSWORD_SET, target.beside, true);
        step = await queryNextCopyStepOrThrow(component, target, options);
      }
      const text = await runCopyStep(target, step, options);
      options.onStep?.(component, text);
      if (step.next === 'done') done.set(target.beside, step.endpoint);
    }
    if (done.size === targets.length) return done;
    const open = targets.filter(([, { beside }]) => !done.has(beside));
    const waited = options.clock.now().getTime() - began;
    if (waited > maxHours * 3_600_000) {
      throw new RestoreTooSlow(
        open.map(([, { beside }]) => beside),
        maxHours,
      );
    }
    await options.pause(getPollSeconds(waited), options.signal);
  }
}

/** Resolves to false if RDS is not ready for it. */
async function setMasterPassword(
  target: RdsTarget,
  secret: string,
  { copies, readPassword }: ProvisionOptions,
): Promise<boolean> {
  const { id = target.beside, masterUser } = (await copies.find(target)) ?? {};
  const password = await readPassword?.(secret, masterUser);
  return password === undefined || copies.modify(target.snapshot.kind, id, { password });
}

/** Resolves to a line of progress. */
async function runCopyStep(
  target: RdsTarget,
  step: CopyStep,
  { copies, getTags }: ProvisionOptions & Tagging,
): Promise<string> {
  const tags = getTags(target);
  const { snapshot, log, beside } = target;
  switch (step.next) {
    case 'restore':
      if (log === undefined && (await copies.snapshot(target))?.status === COPYING)
        return `waiting until RDS has copied ${snapshot.id}`;

      await copies.restore(target, tags);
      return `restoring ${log === undefined ? snapshot.id : `${log.source} to ${log.to}`} as ${beside}`;
    case 'add-instance':
      await copies.addInstance(target, tags);
      return `adding an instance to ${beside}`;
    case 'done':
      return `${beside} is available${step.loadedPercent === undefined ? '' : `, with ${step.loadedPercent} % of its storage loaded`}`;
    default:
      return `${beside} is ${'status' in step ? step.status : step.next}`;
  }
}

/** Checks the readings of the restored databases against the ledger's invariants. Returns the components without a reading. */
async function checkRestoredPositions(
  plan: RestorePlan,
  copies: readonly RestoredCopy[],
  { protocol, proof }: RestorableSet,
  { queryPositions, vault }: SnapshotRestoreOptions,
): Promise<Pick<SnapshotsRestored, 'positionsUnknown' | 'readings'>> {
  const restored: RestoredReading[] = [];
  const positionsUnknown: string[] = [];
  const lostInLog: LostInLog[] = [];
  const readings = new Map<string, Reading>();
  for (const { component, role, target } of plan.components) {
    // A point-in-time restore has no positions recorded at capture to compare the restored database with.
    const to = target.kind === 'rds' ? target.log?.to : undefined;
    const attested = to === undefined ? proof.receipts.get(component)?.end?.value.reading : undefined;
    const copy = copies.find((each) => each.component === component);
    const facts = copy && (await queryPositions(component));
    if (copy !== undefined && facts === undefined) positionsUnknown.push(component);

    const found = facts && protocol.positions.read(role, facts);
    const lost = findLossInLog(component, to, found);
    if (lost?.status === 'refused') throw await createLostInLogError(plan, vault, [lost]);
    if (lost !== undefined) lostInLog.push(lost);

    const reading = found && requireReading(component, found);
    if (reading !== undefined) readings.set(component, reading);
    restored.push({ component, role, attested, reading: reading ?? attested });
  }

  // Missing readings are reported in `positionsUnknown`, so an unknown verdict is not an error then.
  try {
    assertRestoredPositions(plan.set, restored, protocol, positionsUnknown.length > 0);
  } catch (error) {
    if (error instanceof SetNotProven && lostInLog.length > 0) throw await createLostInLogError(plan, vault, lostInLog);
    throw error;
  }
  return { positionsUnknown, readings };
}

type LostInLog = Record<'component' | 'to' | 'status' | 'reason', string>;

/** `to`: the time to which the log was restored. Undefined for a snapshot. */
const findLossInLog = (component: string, to: string | undefined, found: ReadingResult | undefined) =>
  to === undefined || found === undefined || found.status === 'known' ? undefined : { ...found, component, to };

async function createLostInLogError({ node, set }: RestorePlan, vault: Vault, lost: readonly LostInLog[]) {
  const seen = await mapConcurrent(lost, ({ component, to }) =>
    findLastSeen(vault, { node, component }, Date.parse(to)),
  );
  const [earliest] = seen.flatMap((each) => each ?? []).toSorted((a, b) => a.at - b.at);
  const advice = adviseTimeAfterReplay(earliest).replace(/\.$/, '');

  const findings = lost.map(({ component, reason }) => `${component} after its log: ${reason}`);
  const cause = 'The log may have repeated a mistake, such as a dropped table. The node’s databases have not changed.';
  return new SetNotProven(set, findings, `${cause} ${advice}`, false);
}
