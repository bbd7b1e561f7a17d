import type { Recovery } from '#core/checks/findings.ts';
import type { CheckFinding, CheckInfo } from '#core/checks/results.ts';
import { readOrElse } from '#core/errors.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { findArchivedNode } from '#core/sets/archive.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { ObservedCapture } from '#core/sets/probed.ts';
import { isProvisional, type Rollback } from '#core/sets/rollback.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { getLossLimitSeconds } from '#core/time/loss-limit.ts';
import { DAY_SECONDS, toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { createUnknownFinding, type Finding } from '#core/verify/proof.ts';
import { memoize, memoizeFirstCall } from '#io/async/memoize.ts';
import { mapNodes } from '../access/concurrency.ts';
import { readNewestStoredSettings } from '../chain/settings.ts';
import { readCopyDrillsNewestFirst } from '../copies/copy-drills.ts';
import { getRollbacksPrefix } from '../layout/layout.ts';
import { listKeyFingerprints, resolveTrustedKeys } from '../logs/trust.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { type ReadCoverage, readCoverage } from '../read-back/coverage.ts';
import { readEvidence, type StoredEvidence } from '../records/evidence.ts';
import { findSeqBeforeFall } from '../sets/before-fall.ts';
import { CHECKED_ELSEWHERE } from '../sets/catalogue.ts';
import { readDecidingDrill, type StoredDrill } from '../sets/drills.ts';
import { listFailedTests } from '../sets/failed-tests.ts';
import { findNewestAttemptSinceSlot, type NewestAttempt } from '../sets/newest-attempt.ts';
import { omitOlderFailures } from '../sets/older-tests.ts';
import { readOpenRollbacks } from '../sets/rollbacks.ts';
import type { SetStatus } from '../sets/status.ts';
import { readChainBackups } from './chain.ts';
import { addConfirmations, addDrill, addFailedTest, addOwnFailedTest } from './confirmations.ts';
import { countAnswersAfterRecovery } from './counterparties.ts';
import { createSourceComparison, describeSources, listReaderInvariants, type SourceSet } from './fit.ts';
import { addMissingGenerations, checkLiveGenerations, readRelatedCaptures } from './generations.ts';
import { addFailedRebuild, addLedgerCopies, type JudgedCopy, judgeLedgerCopies } from './ledger-copies.ts';
import type {
  CheckedNode,
  ConfiguredSchedule,
  InspectorPorts,
  NodeBackups,
  NodeSchedule,
  Rejection,
  UsableBackup,
  VaultCheckPorts,
} from './ports.ts';
import { readNextRun } from './schedule.ts';
import { readRecordedSchedule } from './schedules.ts';
import { omitBackupsTooFarApart } from './sequencers.ts';
import {
  type Candidates,
  findUsableUpTo,
  getOldestTime,
  type JudgedSet,
  openCandidates,
  toUsableBackup,
} from './sets.ts';

/** Reads what the checks need of each node, and each thing once. Make a new one for each pass over the checks. */
export interface Inspector extends InspectorPorts {
  /** All nodes that the caller knows. */
  readonly nodes: readonly CheckedNode[];
  readSchedule(node: CheckedNode): Promise<NodeSchedule | undefined>;
  readBackups(node: CheckedNode): Promise<NodeBackups>;
  /** The node's kept sets, newest first, each judged without regard to other nodes. */
  listSets(node: CheckedNode): Candidates;
  /** The newest attempt at a scheduled run in the last two intervals. */
  readAttempt(node: CheckedNode): Promise<NewestAttempt | undefined>;
  readRestoreLog(node: CheckedNode): Promise<RestoreEntry[]>;
  readOpenRollbacks(node: CheckedNode): Promise<readonly Rollback[]>;
  readDrill(node: CheckedNode): Promise<StoredDrill | undefined>;
  /** The evidence by which DRILL_FAILED and DRILL_OVERDUE are judged. The test of an older backup does not change them. */
  readNewestTests(node: CheckedNode): Promise<StoredEvidence>;
  readCopies(node: CheckedNode): Promise<readonly JudgedCopy[]>;
  readCoverage(node: CheckedNode): Promise<ReadCoverage>;
  /** A finding for each synchronizer of the node whose live generation is in no backup. */
  readMissingGenerations(node: CheckedNode): Promise<CheckFinding[]>;
  /** The captures of other nodes that show whether the generation of this backup is in service. */
  readRelatedCaptures(node: CheckedNode, set: SetStatus): Promise<ObservedCapture[]>;
  /** Can the node be restored now, and how much would be lost? */
  readRecovery(node: CheckedNode): Promise<Recovery>;
  /** The same, but for a node that has gone back it answers for the last backup from before, if that is usable. */
  readRecoveryBeforeFall(node: CheckedNode): Promise<Recovery>;
}

/** A check of one node that needs no config, so that the watchdog on AWS runs it too. */
export interface VaultCheck extends CheckInfo {
  appliesTo?(node: CheckedNode): boolean;
  run(node: CheckedNode, inspector: Inspector): Promise<readonly CheckFinding[]>;
}

export const NO_PUBLIC_KEY = 'its signature cannot be verified without a public key: give one with --public-key';

/** Raises no alarm: the machine that takes such backups looks for them, and its retention records a loss. */
export const createNotSeenFromAwsFinding = (about: string): Finding =>
  createUnknownFinding(
    CHECKED_ELSEWHERE,
    about,
    'the watchdog cannot look for volume snapshots and pgBackRest backups',
  );

/** `nodes`: all nodes that the caller knows, because a node's backup must fit those of its sources. */
export function createInspector(nodes: readonly CheckedNode[], given: VaultCheckPorts): Inspector {
  const { vault, now } = given;
  const readGivenTrust = memoizeFirstCall(given.readTrust);
  // Without a key, the vault's own keys still show damage and age. The answer is then at best `unknown`.
  const readTrust = memoizeFirstCall(async () => {
    const trust = await readGivenTrust();
    return trust.size > 0 ? trust : resolveTrustedKeys(vault, await listKeyFingerprints(vault));
  });
  const readStoredEvidence = memoize(async (name: string) =>
    readEvidence({ vault, network: undefined, trust: await readTrust() }, name, now),
  );
  // These records are not signed, so they never count for a first vault, or for one that records its own tests.
  const readCopyDrill = memoize(async (name: string) => {
    const own = await given.readOwnDrill?.(name);
    if (own !== undefined) return own;
    const isConfigured = nodes.some(({ schedule }) => schedule !== undefined);
    if ((isConfigured && given.movedTo === undefined) || (await readStoredEvidence(name)).restores.length > 0)
      return undefined;
    const newest = (await readCopyDrillsNewestFirst(vault, name).next()).value ?? undefined;
    const signed = isConfigured ? await readDecidingDrill(vault, name, await readTrust()) : undefined;
    return Date.parse(signed?.record?.endedAt ?? '') > Date.parse(newest?.record?.endedAt ?? '') ? undefined : newest;
  });
  const readDrill = memoize(
    async (name: string) => (await readCopyDrill(name)) ?? readDecidingDrill(vault, name, await readTrust()),
  );
  const readNodeEvidence = memoize(async (name: string) => {
    const { record } = (await readDrill(name)) ?? {};
    const counts = record?.outcome === 'passed' || (await readCopyDrill(name)) !== undefined;
    return addDrill(await readStoredEvidence(name), counts ? record : undefined, now);
  });
  const ports: InspectorPorts = { ...given, readTrust, readEvidence: ({ name }) => readNodeEvidence(name) };
  const getSets = memoize((node: CheckedNode) => openCandidates(node, ports));
  const readSchedule = memoize(async ({ name, schedule }: CheckedNode) => {
    if (schedule !== undefined) return applyChainSettings(vault, schedule);
    const recorded = await readRecordedSchedule({ ...given, trust: await readTrust() }, name, now);
    return recorded && applyChainSettings(vault, { ...recorded.schedule, isOnAws: false });
  });
  const readSources = async (reader: CheckedNode, manifest: Manifest, doubts: string[]) => {
    const { roles, mayBeSource } = describeSources(manifest, ports);
    const others = nodes.filter((node) => node !== reader && node.kind === 'sets' && mayBeSource(node));
    const found = await mapNodes(others, (node) =>
      readOrElse(
        () => findSourceSet(node.name, getSets(node), roles),
        (failure) =>
          void doubts.push(`it was not compared with ${node.name}, which could not be read: ${failure.message}`),
      ),
    );
    // An archive is the same ledger node as the one in RDS, only older.
    return found.flatMap((source) =>
      source && findArchivedNode(source.newest.status.manifest ?? { facts: {} }) === undefined ? source : [],
    );
  };
  const readRelated: Inspector['readRelatedCaptures'] = (node, set) => {
    const others = nodes.filter(({ name, kind }) => name !== node.name && kind === 'sets');
    return readRelatedCaptures(
      set,
      others.map((each) => getSets(each)),
    );
  };
  const readBackups = memoize(async (node: CheckedNode): Promise<NodeBackups> => {
    // One unreadable node must not stop the checks of all others.
    const doubts: string[] = [];
    const backups = await (node.kind === 'chain'
      ? readChainBackups(node.name, ports)
      : chooseSets(
          node.name,
          getSets(node),
          (manifest) => readSources(node, manifest, doubts),
          (set) => readRelated(node, set),
          ports,
        ));
    if ((await readGivenTrust()).size === 0) return { ...backups, doubt: NO_PUBLIC_KEY, isCheckedElsewhere: false };

    const [doubt] = doubts.toSorted();
    return doubt === undefined ? backups : { ...backups, doubt, isCheckedElsewhere: false };
  });
  const inspector: Inspector = {
    ...ports,
    nodes,
    readSchedule,
    readBackups,
    listSets: (node) => getSets(node),
    readMissingGenerations: memoize((node: CheckedNode) => checkLiveGenerations(node, inspector)),
    readRelatedCaptures: readRelated,
    readAttempt: memoize(async (node: CheckedNode) => {
      const schedule = await readSchedule(node);
      if (schedule === undefined) return undefined;
      const since = new Date(now.getTime() - 2 * schedule.everySeconds * 1000);
      return findNewestAttemptSinceSlot(vault, node.name, toSlot(since), now);
    }),
    readRestoreLog: (node) => getSets(node).readRestoreLog(),
    readOpenRollbacks: memoize(({ name }: CheckedNode) => readOpenRollbacks(vault, name)),
    readDrill: ({ name }) => readDrill(name),
    readNewestTests: memoize(async ({ name }: CheckedNode) =>
      omitOlderFailures(await readNodeEvidence(name), vault, name, await readTrust()),
    ),
    readCopies: memoize(async (node: CheckedNode) => judgeLedgerCopies(node, await readBackups(node), ports)),
    readCoverage: memoize(async (node: CheckedNode) => {
      const { name, hasSecondVault, isReadBackOff, schedule } = node;
      // A chain's schedule may be turned on in the vault.
      const isNodeEnabled = schedule && (await readSchedule(node))?.enabled;
      const known = { hasSecondVault, isReadBackOff, isNodeEnabled };
      return readCoverage({
        vault,
        now,
        node: name,
        trust: await readTrust(),
        evidence: readNodeEvidence(name),
        ...known,
      });
    }),
    readRecovery: async (node) => describeRecovery(node, await omitBackupsTooFarApart(node, inspector), inspector),
    readRecoveryBeforeFall: async (node) => {
      const backups = await omitBackupsTooFarApart(node, inspector);
      return describeRecovery(node, await chooseBackupBeforeFall(node, backups, inspector), inspector);
    },
  };
  return inspector;
}

/** Shares its requests with the `rollback` check, which reports a record that cannot be read. */
export async function hasGoneBack(node: CheckedNode, inspector: Inspector): Promise<boolean> {
  if (node.kind !== 'sets') return false;
  const open = await readOrAddFinding([], getRollbacksPrefix(node.name), () => inspector.readOpenRollbacks(node));
  return open?.some((each) => !isProvisional(each)) === true;
}

async function describeRecovery(node: CheckedNode, backups: NodeBackups, inspector: Inspector): Promise<Recovery> {
  const { nodes, now } = inspector;
  const sources = nodes.filter(({ name }) => backups.fitting?.sourceNodes.includes(name));
  const sourceSchedules = await Promise.all(sources.map((source) => inspector.readSchedule(source)));
  const waitSeconds = Math.max(0, ...sourceSchedules.map((each) => each?.everySeconds ?? 0));
  const recovery = toRecovery(node.name, backups, await inspector.readSchedule(node), waitSeconds, now);
  const backup = backups.fitting ?? backups.usable;
  const answer = { ...recovery, ...(await readNextRun(node, inspector)) };
  if (backup === undefined) return answer;

  const confirmed = addConfirmations(answer, node, backup, await inspector.readNewestTests(node), now);
  const drill = (await inspector.readDrill(node))?.record;
  const tested = addFailedTest(addFailedRebuild(confirmed, drill), drill, now);
  const offered = addOwnFailedTest(
    tested,
    await listFailedTestsOfFallback(node, backups, inspector),
    await inspector.readEvidence(node),
  );
  const whole = addMissingGenerations(offered, await inspector.readMissingGenerations(node));
  const counterparties = await countAnswersAfterRecovery(node, inspector, () => inspector.readRestoreLog(node));
  const { figures } = await inspector.readCoverage(node);
  return {
    ...addLedgerCopies(whole, await inspector.readCopies(node)),
    ...(counterparties && { counterparties }),
    ...(figures.length > 0 && { readBack: figures }),
  };
}

/** Makes no request while the newest backup is usable, because the deciding drill answers for that one. */
async function listFailedTestsOfFallback(node: CheckedNode, { newest, usable }: NodeBackups, inspector: Inspector) {
  if (usable?.set === undefined || usable.id === newest?.id) return [];
  return listFailedTests(inspector.vault, node.name, await inspector.readTrust(), usable.set.seq);
}

async function chooseBackupBeforeFall(
  node: CheckedNode,
  backups: NodeBackups,
  inspector: Inspector,
): Promise<NodeBackups> {
  if (!(await hasGoneBack(node, inspector))) return backups;

  const { fitting, ...others } = backups;
  const newer = fitting ?? others.usable;
  const seq = await findSeqBeforeFall(inspector.vault, newer?.set?.manifest);
  const sets = inspector.listSets(node);
  const kept = seq === undefined ? undefined : await findUsableUpTo(sets, seq);
  if (kept === undefined) return backups;

  const related = await inspector.readRelatedCaptures(node, kept.status);
  const text = `${newer?.id} was taken after ${node.name} went back, and lacks what only ${kept.id} has`;
  return {
    ...others,
    usable: await toUsableBackup(kept, sets, inspector.now, related),
    rejections: [{ cause: 'conflict', text }, ...others.rejections],
  };
}

async function applyChainSettings(vault: Vault, schedule: ConfiguredSchedule): Promise<NodeSchedule> {
  const stored = schedule.chain === undefined ? undefined : await readNewestStoredSettings(vault, schedule.chain);
  if (stored === undefined) return schedule;
  const { enabled, timesADay, at } = stored.value;
  return { ...schedule, enabled, everySeconds: DAY_SECONDS / timesADay, changedAt: new Date(at) };
}

async function findSourceSet(
  node: string,
  sets: Candidates,
  wanted: readonly string[],
): Promise<SourceSet | undefined> {
  for await (const newest of sets) {
    const roles = newest.status.manifest?.components.map(({ role }) => role);
    if (roles !== undefined && !wanted.some((role) => roles.includes(role))) return undefined;
    if (newest.rejection === undefined) return { node, newest, sets };
  }
  return undefined;
}

/** Finds a node's newest usable set, and the newest one that also fits the newest sets of its sources. */
async function chooseSets(
  node: string,
  sets: Candidates,
  readSources: (manifest: Manifest) => Promise<SourceSet[]>,
  readRelated: (set: SetStatus) => Promise<ObservedCapture[]>,
  ports: VaultCheckPorts,
): Promise<NodeBackups> {
  const rejections: Rejection[] = [];
  let found: Omit<NodeBackups, 'rejections'> = {};
  let sources: SourceSet[] | undefined;
  let compare: ((candidate: JudgedSet) => Rejection | undefined) | undefined;
  for await (const candidate of sets) {
    const { id, status, doubt, isCheckedElsewhere } = candidate;
    found = { newest: { id, sealedAt: status.sealedAt, findings: status.findings, set: status }, ...found };
    if (sources === undefined && candidate.rejection === undefined && status.manifest !== undefined) {
      const invariants = listReaderInvariants(status.manifest, ports);
      sources = await readSources(status.manifest);
      if (sources.length > 0) compare = await createSourceComparison(node, sources, invariants, ports);
    }
    const rejection = candidate.rejection ?? compare?.(candidate);
    if (rejection !== undefined) rejections.push(rejection);
    // Older sets are older still.
    if (rejection?.cause === 'too-old') break;
    if (rejection !== undefined && rejection.cause !== 'not-fitting') continue;
    const backup = await toUsableBackup(candidate, sets, ports.now, await readRelated(status));
    if (found.usable === undefined)
      found = { ...found, usable: backup, ...(doubt !== undefined && { doubt, isCheckedElsewhere }) };
    else if (rejection === undefined)
      found = { ...found, fitting: { ...backup, sourceNodes: (sources ?? []).map((source) => source.node) } };
    if (rejection === undefined) break;
  }
  return { ...found, rejections };
}

export const getLossSeconds = (backup: UsableBackup | undefined, now: Date): number | undefined => {
  const oldest = backup && getOldestTime(backup.capturedAt);
  return oldest && Math.max(0, Math.round(getAgeSeconds(oldest, now)));
};

/** `waitSeconds`: how much longer a backup may have to wait for a backup of its source that it fits. */
export function toRecovery(
  node: string,
  { usable, fitting, rejections, doubt }: NodeBackups,
  schedule: NodeSchedule | undefined,
  waitSeconds: number,
  now: Date,
): Recovery {
  const backup = fitting ?? usable;
  const lossSeconds = getLossSeconds(backup, now);
  const reason = (usable && doubt) ?? rejections[0]?.text ?? (usable ? undefined : 'there is no backup yet');
  const isUndecided =
    usable === undefined ? rejections.some(({ cause }) => cause === 'unverified') : doubt !== undefined;
  return {
    node,
    restorable: isUndecided ? 'unknown' : usable === undefined ? 'no' : 'yes',
    ...(backup && { backup: backup.id }),
    ...(lossSeconds !== undefined && { lossSeconds }),
    ...(reason !== undefined && { reason }),
    ...(schedule?.enabled === true && {
      maxLossSeconds: getLossLimitSeconds(schedule.everySeconds, backup?.runSeconds) + waitSeconds,
    }),
  };
}
