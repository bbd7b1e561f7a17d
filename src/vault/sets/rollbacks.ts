import { ignoreError } from '#core/errors.ts';
import { formatSetId, Instant, toInstant } from '#core/names.ts';
import { areAddressesKnownToDiffer } from '#core/restore/backup-guard.ts';
import { findOrigin } from '#core/restore/rds.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { getSourceIds, isReplacementRecorded } from '#core/restore/source-ids.ts';
import { listGenerations } from '#core/sets/generations.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { listEarlierIdentities, listIdentities } from '#core/sets/node-identities.ts';
import { getReadingIfKnown, type Reading } from '#core/sets/positions.ts';
import {
  BASELINE_SEARCH_BUDGET,
  getBaselineSearchCost,
  getObservedReading,
  getProbeFailures,
  isObservedLater,
  PROBE_NOTE,
} from '#core/sets/probed.ts';
import { EndReceipt, StartReceipt } from '#core/sets/receipts.ts';
import { type Continuity, combineContinuity, judgeContinuity } from '#core/sets/replacement.ts';
import {
  findAcceptance,
  findAcceptor,
  type GenerationPosition,
  getRollbackKind,
  hasMigrated,
  isProvisional,
  isSucceeded,
  listDropsAcrossGenerations,
  listPositionDrops,
  markAccepted,
  type PositionDrop,
  Rollback,
  SOURCE_COUNTER,
} from '#core/sets/rollback.ts';
import { isInFuture } from '#core/time/future.ts';
import { ColdObject, type Vault, type VaultPorts } from '#core/vault.ts';
import { getRollbacksPrefix } from '../layout/layout.ts';
import { readDocument, readIfIntact } from '../logs/documents.ts';
import { findNewestSetSeq, readManifestIfIntact, readReceipts, type StoredManifest } from '../logs/manifests.ts';
import { appendRecord, toLog } from '../logs/numbered.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readRestoresNewestFirst } from '../records/restores.ts';
import { readNewestTakeover } from '../records/takeovers.ts';
import { findNewestManifest } from './newest.ts';

/** The rollbacks of a node that nobody has accepted, oldest first. Rejects with `NotADocument`. */
export async function readOpenRollbacks(vault: Vault, node: string): Promise<Rollback[]> {
  return (await readNewestRecords(vault, node)).filter(({ acceptedBy }) => acceptedBy === undefined);
}

/** The open records of replaced sources. One that is unreadable must not stop a restore; the checks report it. */
export async function readOpenReplacements(vault: Vault, node: string): Promise<Rollback[]> {
  const open = await readOrAddFinding([], getRollbacksPrefix(node), () => readOpenRollbacks(vault, node));
  return (open ?? []).filter((each) => getRollbackKind(each) === 'source');
}

/** The records that give up identities of one node's backups. Makes no request if all have the same identities. */
export async function readGivenUpIdentities(vault: Vault, backups: readonly Manifest[]): Promise<Rollback[]> {
  const [first] = backups;
  if (first === undefined || new Set(backups.map((each) => listIdentities(each).join())).size === 1) return [];
  return (await readNewestRecords(vault, first.node)).filter((each) => getRollbackKind(each) === 'identity');
}

/** Lets the last backup of earlier identities expire. Resolves to false if the node's newest backup has all of them. */
export async function giveUpIdentities(
  ports: VaultPorts,
  { value, sha256 }: StoredManifest,
  by: string,
): Promise<boolean> {
  const { node, seq } = value;
  const drops = listEarlierIdentities(value, (await findNewestManifest(ports.vault, node)) ?? value);
  if (drops.length > 0) await appendRollback(ports, { node, seq, manifest: sha256, drops, acceptedBy: by });
  return drops.length > 0;
}

/** Oldest first. */
async function readRecords(vault: Vault, node: string): Promise<Rollback[]> {
  const records: Rollback[] = [];
  for await (const { key } of vault.list(getRollbacksPrefix(node))) {
    const rollback = (await readDocument(vault, key, Rollback))?.value;
    if (rollback !== undefined) records.push(rollback);
  }
  return records;
}

async function readNewestRecords(vault: Vault, node: string): Promise<Rollback[]> {
  const records = await readRecords(vault, node);
  return [...new Map(records.map((each) => [`${getRollbackKind(each)} ${each.manifest}`, each])).values()];
}

/** What the vault knows of the time at which a source replaced another. Times in milliseconds since 1970. */
export interface ReplacementTime {
  /** The ids of the earlier source and of its replacement. */
  readonly from: string;
  readonly to: string;
  /** The last backup of the earlier source. */
  readonly seq: number;
  /** When that backup began. Undefined if it has expired. */
  readonly after: number | undefined;
  /** When the replacement was first recorded. */
  readonly before: number;
}

/** The replacements of a component's source, accepted or not, that were first recorded after `time`. */
export async function readReplacementsAfter(
  vault: Vault,
  node: string,
  component: string,
  time: number,
): Promise<ReplacementTime[]> {
  const records = (await readOrAddFinding([], getRollbacksPrefix(node), () => readRecords(vault, node))) ?? [];
  const seen = new Set<string>();
  const found: ReplacementTime[] = [];

  for (const { seq, at, drops } of records) {
    const drop = drops.find((each) => each.counter === SOURCE_COUNTER && each.component === component);
    if (drop === undefined || seen.has(drop.to)) continue;

    seen.add(drop.to);
    const before = Date.parse(at);
    if (before <= time) continue;

    const last = await readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject));
    const start = last && (await readStartReceipt(vault, last.value, component).catch(ignoreError(ColdObject)));
    found.push({ from: drop.from, to: drop.to, seq, after: start && Date.parse(start.startedAt), before });
  }
  return found;
}

/** Ends the alarm for all of a node's open rollbacks, and lets their backups expire. Resolves to those rollbacks. */
export async function acceptOpenRollbacks(ports: VaultPorts, node: string, by: string): Promise<Rollback[]> {
  const open = await readOpenRollbacks(ports.vault, node);
  // A replacement that no backup has yet must not let the earlier ones go, however often it is accepted.
  const newestSeq = open.some(isProvisional) ? await findNewestSetSeq(ports.vault, node) : 0;
  const due = open.filter((rollback) => !isProvisional(rollback) || rollback.seq < newestSeq);

  for (const rollback of due) await appendRollback(ports, { ...rollback, acceptedBy: by });
  return due;
}

/** Accepts replacements since the node's newest backup. Their logs and backups count, and the earlier backups stay. */
export async function acceptReplacements(
  ports: VaultPorts,
  { value: { node, seq }, sha256 }: StoredManifest,
  drops: readonly PositionDrop[],
  by: string,
): Promise<void> {
  const open = await readOpenReplacements(ports.vault, node);
  if (drops.every((drop) => findAcceptance(open, drop) !== undefined)) return;

  await appendRollback(ports, { node, seq, manifest: sha256, drops: drops.map((drop) => markAccepted(drop, by)) });
}

async function appendRollback({ vault, clock }: VaultPorts, fields: Omit<Rollback, 'format' | 'n' | 'at'>) {
  const at = toInstant(clock.now());
  const build = (n: number) => Rollback.parse({ ...fields, format: 'ledgerhold/rollback/1', n, at });
  await appendRecord(vault, toLog(getRollbacksPrefix(fields.node)), build);
}

/**
 * Compares each component of a backup with its last known source and position, and records what was lost. Call it
 * before the manifest is written, so that retention never sees the backup without the record. `newestSeqBefore` is the
 * newest backup when the captures began: a run that overlapped with them may rightly be further.
 */
export async function recordRollbacks(ports: VaultPorts, backup: NewBackup, newestSeqBefore: number): Promise<void> {
  if (backup.reason === 'config-change' || newestSeqBefore === 0) return;
  await recordReplacedSources(ports, backup, newestSeqBefore);
  await recordFallenPositions(ports, backup, newestSeqBefore);
}

type NewBackup = Pick<Manifest, 'node' | 'reason' | 'components' | 'facts'>;

/** Yields the readable backups that a new one is compared with, newest first. */
async function* readEarlierBackups(vault: Vault, node: string, newestSeq: number): AsyncGenerator<StoredManifest> {
  let budget = BASELINE_SEARCH_BUDGET;
  for (let seq = newestSeq; seq > 0 && budget > 0; seq -= 1) {
    const earlier = await readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject));
    budget -= getBaselineSearchCost(earlier?.value);
    if (earlier !== undefined) yield earlier;
    if (earlier?.value.reason === 'config-change') return;
  }
}

async function recordReplacedSources(ports: VaultPorts, backup: NewBackup, newestSeqBefore: number): Promise<void> {
  const { node } = backup;
  const ids = getSourceIds(backup);
  if (ids.size === 0) return;
  for await (const { value: earlier, sha256 } of readEarlierBackups(ports.vault, node, newestSeqBefore)) {
    const before = getSourceIds(earlier);
    if (before.size === 0) continue;
    const drops: PositionDrop[] = [];
    for (const [component, to] of ids) {
      const drop = { component, counter: SOURCE_COUNTER, from: before.get(component) ?? to, to };
      if (drop.from !== to && !(await isReplacementExplained(ports, drop, earlier, backup))) drops.push(drop);
    }
    if (drops.length > 0) await recordReplacement(ports, { node, seq: earlier.seq, manifest: sha256, drops });
    if (drops.length > 0 || isFirstRead(backup, earlier)) await settleAcceptedReplacements(ports, backup);
    return;
  }
}

/** Keeps what a person has accepted of it. */
async function recordReplacement(
  ports: VaultPorts,
  found: Pick<Rollback, 'node' | 'seq' | 'manifest' | 'drops'>,
): Promise<void> {
  const open = await readOpenReplacements(ports.vault, found.node);
  const drops = found.drops.map((drop) => ({ ...drop, ...findAcceptance(open, drop), from: drop.from }));
  const isRecorded = open.some((each) => each.manifest === found.manifest && isProvisional(each));

  if (!isRecorded || !isProvisional({ drops })) await appendRollback(ports, { ...found, drops });
}

/** Whether the backup has read a database that the one before could not. Other backups need not look for open records. */
const isFirstRead = (backup: NewBackup, earlier: Manifest): boolean =>
  [...getProbeFailures(earlier).keys()].some((component) => !getProbeFailures(backup).has(component));

/** Closes the record of an accepted replacement that continues the node's history, and withdraws the acceptance of one that does not. */
async function settleAcceptedReplacements(ports: VaultPorts, backup: NewBackup): Promise<void> {
  for (const rollback of (await readOpenReplacements(ports.vault, backup.node)).filter(isProvisional)) {
    const verdicts: Continuity[] = [];
    for (const ofServer of Map.groupBy(rollback.drops, ({ to }) => to).values()) {
      const each = await Promise.all(ofServer.map((drop) => judgeReplacement(ports.vault, backup, drop, rollback.seq)));
      verdicts.push(combineContinuity(each));
    }

    const [acceptedBy] = rollback.drops.flatMap((drop) => findAcceptor(drop) ?? []);
    const unaccepted = rollback.drops.map(({ scope: _, ...drop }) => drop);
    if (verdicts.includes('differs')) await appendRollback(ports, { ...rollback, drops: unaccepted });
    else if (!verdicts.includes('unknown')) await appendRollback(ports, { ...rollback, acceptedBy });
  }
}

/** Compares with the newest backup up to `seq` that has read the component. */
async function judgeReplacement(
  vault: Vault,
  backup: NewBackup,
  { component, to }: PositionDrop,
  seq: number,
): Promise<Continuity> {
  const now = getSourceIds(backup).get(component) === to ? await readObserved(vault, backup, component) : undefined;
  if (now === undefined) return 'unknown';

  for await (const { value } of readEarlierBackups(vault, backup.node, seq)) {
    const before = getReadingIfKnown(await readObserved(vault, value, component));
    if (before !== undefined) return judgeContinuity(before, now);
  }
  return 'unknown';
}

/** Undefined if the backup has not looked into the component's database. */
async function readObserved(vault: Vault, backup: NewBackup, name: string): Promise<Reading | undefined> {
  const key = backup.components.find(({ component }) => component === name)?.end.key;
  const end = key === undefined ? undefined : await readIfIntact(vault, key, EndReceipt);
  return end && getObservedReading(end.value);
}

/** A restore, failover or upgrade explains a new source, and so does the return to one that was replaced by mistake. */
async function isReplacementExplained(
  ports: VaultPorts,
  { component, to }: PositionDrop,
  earlier: Manifest,
  backup: NewBackup,
): Promise<boolean> {
  const { vault } = ports;
  const open = await readOpenReplacements(vault, backup.node);
  if (open.some(({ drops }) => drops.some((each) => each.component === component && each.from === to))) return true;

  const readPosition = async ({ components }: NewBackup) =>
    (await readPositions(vault, components)).find((each) => each.component === component);
  if (isSucceeded(await readPosition(earlier), await readPosition(backup))) return true;

  const [was, is] = await Promise.all([earlier, backup].map((each) => readStartReceipt(vault, each, component)));
  const since = Date.parse(was?.startedAt ?? earlier.sealedAt);
  return isReplacementRecorded(component, is?.source.at ?? '', await listMovesSince(ports, backup, since, earlier.seq));
}

type MovingEntry = Pick<RestoreEntry, 'act' | 'node' | 'at' | 'set' | 'manifest' | 'databases' | 'sources'>;

/** The restores, undos and failovers since `time`, newest first. `seq`: the newest backup that one can be from. */
async function listMovesSince(
  { vault, clock }: VaultPorts,
  backup: NewBackup,
  time: number,
  seq: number,
): Promise<MovingEntry[]> {
  const logged: MovingEntry[] = [];
  for await (const { value } of readRestoresNewestFirst(vault, backup.node))
    if (MOVING_ACTS.includes(value.act) && isSince(value.at, time, clock.now())) logged.push(value);
  const unlogged = await listUnloggedRestores(vault, backup, logged, { time, seq });
  return [...unlogged, ...logged];
}

/**
 * A restore without the signing key or the right to write, as after the loss of an account, leaves no entry. But the
 * tags of a database in RDS name the backup that it was made from. Whatever the log says of it since goes first.
 */
async function listUnloggedRestores(
  vault: Vault,
  { node, components, facts }: NewBackup,
  logged: readonly MovingEntry[],
  since: { readonly time: number; readonly seq: number },
): Promise<MovingEntry[]> {
  const found = new Map<string, MovingEntry>();
  for (const { component } of components) {
    const origin = findOrigin(facts, component);
    if (origin === undefined || Date.parse(origin.at) < since.time) continue;
    const later = logged.filter(({ at }) => Date.parse(at) >= Date.parse(origin.at));
    const moved = later.flatMap(({ databases = [], sources = [] }) => [...databases, ...sources]);
    if (moved.some((each) => each.component === component)) continue;
    for await (const { value, sha256: manifest } of readEarlierBackups(vault, node, since.seq)) {
      if (manifest !== origin.manifest) continue;
      // Components that share an instance have the tag of the first.
      const ids = getSourceIds(value);
      if (ids.get(origin.of) !== ids.get(component)) break;
      const database = { component, database: component, keptAs: null, to: Instant.safeParse(origin.to).data };
      const databases = [...(found.get(manifest)?.databases ?? []), database];
      const at = toInstant(new Date(origin.at));
      found.set(manifest, { act: 'restored', node, at, set: formatSetId(node, value.seq), manifest, databases });
      break;
    }
  }
  return [...found.values()];
}

async function readStartReceipt(
  vault: Vault,
  { components }: NewBackup,
  name: string,
): Promise<StartReceipt | undefined> {
  const key = components.find(({ component }) => component === name)?.start.key;
  return key === undefined ? undefined : (await readIfIntact(vault, key, StartReceipt))?.value;
}

const MOVING_ACTS: readonly RestoreEntry['act'][] = ['restored', 'undone', 'moved'];

/** An entry from a clock that was ahead does not count, because it would explain everything until its date. */
const isSince = (at: string, time: number, now: Date): boolean =>
  Date.parse(at) >= time && (!isInFuture(new Date(at), now) || isInFuture(new Date(time), now));

async function recordFallenPositions(ports: VaultPorts, backup: NewBackup, newestSeqBefore: number): Promise<void> {
  const { vault } = ports;
  const { node } = backup;
  // An imported dump may be of any age, so it says nothing about the node's present position.
  const captured = (await readPositions(vault, backup.components)).filter(({ isImported }) => !isImported);
  const unchecked = new Map(captured.map((each) => [each.component, each]));
  if (unchecked.size === 0) return;
  for await (const earlier of readEarlierBackups(vault, node, newestSeqBefore)) {
    const unread = getProbeFailures(earlier.value);
    const shared = earlier.value.components.filter(
      ({ component }) => unchecked.has(component) && !unread.has(component),
    );
    const positions = await readPositions(vault, shared, earlier.value.components);
    if (positions.some(({ component, reading }) => hasMigrated(reading, unchecked.get(component)?.reading))) return;
    const drops: PositionDrop[] = [];
    for (const { component, ...position } of positions) {
      const fallen = listDropsAcrossGenerations(component, position, unchecked.get(component));
      if (fallen.length > 0 && !(await isLeftByMigration(vault, backup, component, earlier.value.seq)))
        drops.push(...fallen);
    }
    if (drops.length > 0) {
      const capturedAt = Math.min(...positions.map(({ startedAt }) => Date.parse(startedAt)));
      const [move] = await listMovesSince(ports, backup, capturedAt, newestSeqBefore);
      // Positions below those of the restored backup mean that the node has gone back afterwards.
      if (move !== undefined && !(await isBelowRestoredBackup(vault, move, unchecked))) return;
      if (move === undefined && (await isTakenOverSince(ports, node, capturedAt))) return;
      await appendRollback(ports, { node, seq: earlier.value.seq, manifest: earlier.sha256, drops });
    }
    for (const { component, isImported } of positions) if (!isImported) unchecked.delete(component);
    if (unchecked.size === 0) return;
  }
}

/**
 * Whether the backups up to `seq` took a component from the database that a migration had left behind, as when the config
 * is edited late: it has another address now, and stood still at the old one since the node migrated.
 */
async function isLeftByMigration(vault: Vault, backup: NewBackup, name: string, seq: number): Promise<boolean> {
  const present = await readPositions(vault, backup.components);
  const readAddress = async (each: NewBackup) => (await readStartReceipt(vault, each, name))?.source.at ?? '';
  const presentAddress = await readAddress(backup);
  // A snapshot's address lacks the database's name, so there the positions alone show which one was read.
  const isProbed = `${name}.${PROBE_NOTE.readAt}` in backup.facts;
  let oldAddress: string | undefined;
  let last: Reading | undefined;
  for await (const { value } of readEarlierBackups(vault, backup.node, seq)) {
    const address = await readAddress(value);
    oldAddress ??= address;
    if (address !== oldAddress || !(isProbed || areAddressesKnownToDiffer(address, presentAddress))) return false;
    const positions = new Map<string, Reading>(
      (await readPositions(vault, value.components)).map((each) => [each.component, each.reading]),
    );
    if (present.some(({ component, reading }) => hasMigrated(positions.get(component), reading)))
      return !isProbed || listPositionDrops(name, positions.get(name), last).length === 0;
    last ??= positions.get(name);
    if (listPositionDrops(name, last, positions.get(name)).length > 0) return false;
  }
  return false;
}

/** Leaves out components without counters, and those with damaged receipts: `verify` reports these. */
export async function readPositions(vault: Vault, components: Manifest['components'], ofBackup = components) {
  const positions = await Promise.all(
    components.map(async ({ component, role, reads, start, end }) => {
      const keys = { start: start.key, end: end.key };
      const receipts = await readOrAddFinding([], end.key, () => readReceipts(vault, keys));
      const reading = getReadingIfKnown(receipts?.end && getObservedReading(receipts.end.value));
      if (receipts?.end === undefined || reading === undefined) return [];
      if (reading.counters.length === 0 && !reading.orderOnly) return [];
      const isImported = receipts.start?.value.source.kind === 'import';
      const mayBeAhead = isObservedLater(receipts.end.value);
      const generations = listGenerations(role === 'cantonbft' ? await readSequencer(vault, ofBackup, reads) : reading);
      const { startedAt, endedAt } = receipts.end.value;
      return [{ component, reading, generations, isImported, mayBeAhead, startedAt, endedAt }];
    }),
  );
  return positions.flat();
}

/** The reading of an orderer's sequencer, whose generation the orderer shares. Undefined if several are possible. */
async function readSequencer(
  vault: Vault,
  components: Manifest['components'],
  name: string | undefined,
): Promise<Reading | undefined> {
  const [only, another] = components.filter(
    ({ component, role }) => role === 'sequencer' && component === (name ?? component),
  );
  if (only === undefined || another !== undefined) return undefined;

  const end = await readIfIntact(vault, only.end.key, EndReceipt);
  return end && getObservedReading(end.value);
}

async function isTakenOverSince({ vault, clock }: VaultPorts, node: string, time: number): Promise<boolean> {
  const takeover = await readOrAddFinding([], node, () => readNewestTakeover(vault, node));
  return takeover !== undefined && isSince(takeover.at, time, clock.now());
}

async function isBelowRestoredBackup(
  vault: Vault,
  { act, node, set = '', manifest, databases = [] }: MovingEntry,
  present: ReadonlyMap<string, GenerationPosition>,
): Promise<boolean> {
  const seq = Number(set.split('/')[1]);
  if (act !== 'restored' || !(seq > 0)) return false;
  const restored = await readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject));
  if (restored === undefined || restored.sha256 !== manifest) return false;
  // A restore to a point in time takes only its settings from the backup.
  const fromBackup = restored.value.components.filter(({ component }) =>
    databases.some((each) => each.component === component && each.to === undefined),
  );
  return (await readPositions(vault, fromBackup, restored.value.components)).some(
    ({ component, mayBeAhead, ...position }) =>
      !mayBeAhead && listDropsAcrossGenerations(component, position, present.get(component)).length > 0,
  );
}
