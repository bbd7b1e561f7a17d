import { dropFailure } from '#core/errors.ts';
import { countDaysSince } from '#core/evidence/due.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import { listData } from '#core/kinds/kinds.ts';
import { type Instant, toInstant } from '#core/names.ts';
import { getChainRereadDays } from '#core/read-back/charged.ts';
import {
  addRecordedRead,
  formatUtcDay,
  listTrackedBackups,
  type ReadRegister,
  type Storage,
  type TrackedBackup,
} from '#core/read-back/register.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { ChargedFiles } from '#core/storage/storage-classes.ts';
import { isInFuture } from '#core/time/future.ts';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { withResolvedTiers } from '../access/cold.ts';
import { createSeqRange, filterConcurrent } from '../access/concurrency.ts';
import { listCitedObjects } from '../files/cited-objects.ts';
import { getChainPrefix, getChunksPrefix, getManifestKey, parseBlockRange } from '../layout/layout.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { listKeptSeqs } from '../sets/kept.ts';
import { hasCopy, listCopiedSeqs } from '../sets/stored.ts';
import { type ListedClasses, listClasses, recordClasses } from './classes.ts';
import type { ChainUnit, UnitSource } from './units.ts';

export interface SurveySource extends UnitSource {
  readonly register: ReadRegister | null;
}

/** What one vault has of a node now. */
export interface VaultSurvey {
  readonly listedAt: Instant;
  readonly backups: readonly TrackedBackup[];
  /** Those that have expired since the last pass. */
  readonly gone: readonly TrackedBackup[];
  readonly charged: ChargedFiles | undefined;
}

/** A vault that is not configured, or cannot be read, has none. */
export interface Surveys {
  readonly first: VaultSurvey;
  readonly second: VaultSurvey | undefined;
}

/** Listing all files takes long, so only a day's first pass does it. */
export const isListingDue = ({ register, now }: Pick<SurveySource, 'register' | 'now'>, role: VaultRole): boolean =>
  register?.[role]?.listedAt.startsWith(formatUtcDay(now.getTime())) !== true;

function getListingTime(source: SurveySource, role: VaultRole): Instant {
  const last = source.register?.[role]?.listedAt;
  return last === undefined || isListingDue(source, role) ? toInstant(source.now) : last;
}

async function listClassesIfDue(
  source: SurveySource,
  role: VaultRole,
  vault: Vault,
  prefix: string,
): Promise<ListedClasses | undefined> {
  return isListingDue(source, role) ? listClasses(withResolvedTiers(vault), prefix) : undefined;
}

const getChargedFiles = (
  source: SurveySource,
  role: VaultRole,
  classes: ListedClasses | undefined,
): ChargedFiles | undefined => (classes ?? source.register?.[role])?.charged;

/** The backups of the last pass. Dates in the future would postpone their reads, and are discarded. */
function listKnownBackups({ register, evidence, now }: SurveySource, role: VaultRole): TrackedBackup[] {
  return listTrackedBackups(register, role).map((backup) => {
    const readMs = isInFuture(new Date(backup.readMs ?? 0), now) ? undefined : backup.readMs;
    const createdMs = Math.min(backup.createdMs, now.getTime());
    const sinceMs = Math.min(backup.sinceMs, now.getTime());
    return addRecordedRead({ ...backup, createdMs, sinceMs, readMs }, evidence, role);
  });
}

/** An old backup that is new to the read-back, as after an upgrade or in a new second vault, gets the full time. */
function startTracking(
  { register, evidence, now }: SurveySource,
  role: VaultRole,
  found: Omit<TrackedBackup, 'sinceMs' | 'readMs'>,
): TrackedBackup {
  const lastListingMs = Date.parse(register?.[role]?.listedAt ?? now.toISOString());
  const sinceMs = Math.min(Math.max(found.createdMs, lastListingMs), now.getTime());
  return addRecordedRead({ ...found, sinceMs, readMs: undefined }, evidence, role);
}

/** Reads the manifests only of new backups, and once a day of those that may have changed their storage class. */
export async function surveyKeptSets(source: SurveySource): Promise<VaultSurvey> {
  const { vault, node, trust } = source;
  const kept = await listKeptSeqs(vault, node, { trust });
  const classes = await listClassesIfDue(source, 'first', vault, `sets/${node}/`);
  const survey = await surveySets(source, 'first', kept, classes);

  // Backups may have been taken and deleted between two passes.
  const head = kept.at(-1) ?? 0;
  const lastSeen = source.register?.first?.groups.at(-1)?.to ?? head;
  const missed = Array.from({ length: head - lastSeen }, (_, n) => head - n).filter((seq) => !kept.includes(seq));
  const gone = await mapConcurrent(missed, (seq) => describeSet(source, 'first', seq, undefined));
  return { ...survey, gone: [...survey.gone, ...gone] };
}

const listCopiedKeptSeqs = ({ second }: SurveySource, first: VaultSurvey): number[] =>
  first.backups.map(({ from }) => from).filter((seq) => seq <= (second?.head ?? 0));

/** Lists the second vault's copies of the kept backups, and the backups that only it keeps. Undefined unless that is due. */
export async function surveyCopiesIfDue(source: SurveySource, first: VaultSurvey): Promise<VaultSurvey | undefined> {
  const { second, node, evidence } = source;
  const isDue = isListingDue(source, 'second') || evidence.damage.some(({ vault }) => vault === 'second');
  if (second === undefined || !isDue) return undefined;

  const recorder = recordClasses(withResolvedTiers(second.vault));
  const listed = await listCopiedSeqs(
    { first: source.vault, second: recorder.vault, evidence, trust: source.trust },
    node,
  );
  const classes = await recorder.finish(getChunksPrefix(node));
  const seqs = new Set([...listCopiedKeptSeqs(source, first), ...listed.seqs]);
  const survey = await surveySets(source, 'second', [...seqs], classes);
  if (listed.coldKeys.size === 0) return survey;

  // Years of cold backups take many requests, so they are counted again only once a month.
  const isCountDue = source.register?.second?.listedAt.slice(0, 7) !== survey.listedAt.slice(0, 7);
  const unlisted = new Map(survey.gone.map((backup) => [backup.from, backup]));
  const candidates = isCountDue ? createSeqRange(second.head).filter((seq) => !seqs.has(seq)) : [...unlisted.keys()];
  const cold = await mapConcurrent(candidates, async (seq) => {
    const before = unlisted.get(seq);
    const isSettled = before?.storage === 'cold' && !isCountDue;
    const found = isSettled ? before : await describeSet(source, 'second', seq, classes);
    if (found.storage !== 'cold') return [];

    unlisted.delete(seq);
    return [{ ...found, readMs: before?.readMs }];
  });

  const backups = [...cold.flat(), ...survey.backups].sort((a, b) => a.from - b.from);
  return { ...survey, backups, gone: [...unlisted.values()] };
}

/** Like `surveyCopiesIfDue`, from the last listing and the changes in the first vault. */
export async function updateCopies(source: SurveySource, first: VaultSurvey): Promise<VaultSurvey | undefined> {
  const { second, node, evidence, register } = source;
  if (second === undefined) return undefined;

  const pair = { first: source.vault, second: second.vault, evidence, trust: source.trust };
  const justExpired = new Set(first.gone.map(({ from }) => from));
  const known = listTrackedBackups(register, 'second').map(({ from }) => from);
  const remaining = await filterConcurrent(known, async (seq) => !justExpired.has(seq) || hasCopy(pair, node, seq));
  return surveySets(source, 'second', [...listCopiedKeptSeqs(source, first), ...remaining], undefined);
}

/** `classes` is undefined if the vault was not listed. */
async function surveySets(
  source: SurveySource,
  role: VaultRole,
  seqs: readonly number[],
  classes: ListedClasses | undefined,
): Promise<VaultSurvey> {
  const known = new Map(listKnownBackups(source, role).map((backup) => [backup.from, backup]));
  const present = new Set(seqs.toSorted((a, b) => a - b));

  const backups = await mapConcurrent(present, async (seq) => {
    const before = known.get(seq);
    if (before !== undefined && before.storage !== 'unknown' && !mayHaveMoved(before, classes)) return before;

    const found = await describeSet(source, role, seq, classes);
    if (before === undefined) return found;
    if (found.storage === 'unknown') return before;

    // A fee does not restart the time until the backup is overdue.
    const hasMoved = found.storage !== before.storage;
    return hasMoved ? { ...found, readMs: before.readMs } : { ...before, isCharged: found.isCharged };
  });

  const gone = [...known.values()].filter(({ from }) => !present.has(from));
  return { listedAt: getListingTime(source, role), backups, gone, charged: getChargedFiles(source, role, classes) };
}

function mayHaveMoved({ storage, isCharged }: TrackedBackup, classes: ListedClasses | undefined): boolean {
  if (classes === undefined) return false;

  const hasChargedFiles = classes.chargedKeys.size > 0;
  const mayFeeHaveChanged = isCharged ? !hasChargedFiles : hasChargedFiles;
  return classes.coldKeys.size > 0 || storage === 'cold' || mayFeeHaveChanged;
}

async function describeSet(
  source: SurveySource,
  role: VaultRole,
  seq: number,
  classes: ListedClasses | undefined,
): Promise<TrackedBackup> {
  const { node, second, now } = source;
  const track = (storage: Storage, bytes = 0, createdMs = now.getTime()) =>
    startTracking(source, role, { from: seq, to: seq, storage, bytes, createdMs });
  const isCold = ({ key }: { readonly key: string }) => classes?.coldKeys.has(key) === true;

  if (isCold({ key: getManifestKey(node, seq) })) return track('cold');

  // The read of the backup reports an error, and the other backups must still be read.
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the backup is tracked as `unknown`
  const manifest = (await readManifestIfIntact(source.vault, node, seq).catch(dropFailure(VaultUnavailable)))?.value;
  if (manifest === undefined) return track('unknown');

  // A cold list of chunks cannot be read.
  const artifacts = manifest.components.flatMap((component) => component.artifacts);
  const vault = role === 'second' && second !== undefined ? second.vault : source.vault;
  const files = artifacts.some(isCold)
    ? artifacts
    : // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the backup is tracked as `unknown`
      await listCitedObjects(vault, manifest).catch(dropFailure(VaultUnavailable));
  if (files === undefined) return track('unknown');

  const bytes = files.reduce((sum, { size = 0 }) => sum + size, 0);
  const backup = track(files.some(isCold) ? 'cold' : findStorage(manifest, role), bytes, Date.parse(manifest.sealedAt));
  const isCharged = backup.storage === 'vault' && files.some(({ key }) => classes?.chargedKeys.has(key) === true);
  return isCharged ? { ...backup, isCharged } : backup;
}

function findStorage(manifest: Manifest, role: VaultRole): Storage {
  const readers = listData(manifest).map(({ kind }) => kind.readBy);
  if (readers.includes('nobody')) return 'snapshot';

  // The second vault has only the reference, and may keep it after pgBackRest has expired the data.
  return role === 'first' && readers.includes('repository') ? 'repository' : 'vault';
}

/** The storage classes of a chain's files in one vault. */
export interface ChainStorage {
  /** Undefined if the vault was not listed in this pass. */
  readonly coldKeys: ReadonlySet<string> | undefined;
  readonly charged: ChargedFiles | undefined;
  readonly rereadDays: number;
}

export async function findChainStorage(
  source: SurveySource,
  role: VaultRole,
  vault: Vault,
  bytesPerDay: number,
): Promise<ChainStorage> {
  const classes = await listClassesIfDue(source, role, vault, getChainPrefix(source.node));
  const charged = getChargedFiles(source, role, classes);
  return { coldKeys: classes?.coldKeys, charged, rereadDays: getChainRereadDays(charged, bytesPerDay) };
}

/** A chain has an entry for each due file, and one for each range of blocks that was read lately. */
export function surveyChain(
  source: SurveySource,
  role: VaultRole,
  { coldKeys, charged, rereadDays }: ChainStorage,
  due: readonly ChainUnit[],
): VaultSurvey {
  const { evidence, now } = source;
  const known = listKnownBackups(source, role);
  const units = due.filter((unit) => unit.role === role);
  const coldStarts = coldKeys && new Set([...coldKeys].map((key) => parseBlockRange(key)?.[0]));

  const files = units.map(({ extent, createdMs }): TrackedBackup => {
    const [from, to] = extent.blocks;
    const before = known.findLast((each) => each.from <= from && to <= each.to);
    const isCold = coldStarts?.has(from) ?? before?.storage === 'cold';
    const found = { from, to, storage: isCold ? 'cold' : 'vault', bytes: 0, createdMs } as const;
    if (before?.storage !== found.storage) return startTracking(source, role, found);
    return addRecordedRead({ ...before, ...found }, evidence, role);
  });

  const ranges = evidence.read[role].flatMap(({ from, to, at }): TrackedBackup[] => {
    const readMs = Date.parse(at);
    if (countDaysSince(readMs, now) >= rereadDays) return [];
    return [{ from, to, storage: 'vault', bytes: 0, createdMs: readMs, sinceMs: readMs, readMs }];
  });
  return { listedAt: getListingTime(source, role), backups: [...ranges, ...files], gone: [], charged };
}
