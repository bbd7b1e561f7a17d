import { ignoreError } from '#core/errors.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { RetentionSummary } from '#core/sets/summary.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { memoize } from '#io/async/memoize.ts';
import { getAttemptPrefix, getChunksPrefix } from '../layout/layout.ts';
import { parseKey } from '../layout/parse-key.ts';
import { listManifestSeqsNewestFirst, readManifestIfIntact, type StoredManifest } from '../logs/manifests.ts';
import {
  findTombstonesAfter,
  type LogEntry,
  type VerifiedLog,
  type VerifyContext,
  verifyLogEntry,
  verifyManifestLink,
  verifyManifestLog,
  withoutAcceptedGaps,
} from '../logs/verify-log.ts';
import { listOpenSeqs } from './kept.ts';
import { readHeadAtFirstLease, type TwinFinder } from './repeated-slots.ts';
import { EXPIRED_PER_SUMMARY } from './summary.ts';

/**
 * Verifies a node's manifest log like `verifyManifestLog`, but leaves out the backups that the summary shows as expired.
 * Each remaining one gets the findings that it has in the whole log.
 */
export async function verifyOpenLog(
  context: VerifyContext,
  summary: RetentionSummary | undefined,
): Promise<VerifiedLog> {
  const { vault, node } = context;
  if (summary === undefined) return verifyManifestLog(context);

  const seqs = await listLogSeqs(vault, node, summary);
  const { entries, findings } = await verifyLogPart(context, seqs);
  const head = Math.max(summary.seq, seqs.at(-1) ?? 0);
  return { entries, findings: [...(await findTombstonesAfter(vault, node, head)), ...findings] };
}

/** The numbers that a summary does not show as expired, ascending. A gap has its first missing number. */
export async function listLogSeqs(
  vault: Vault,
  node: string,
  summary: RetentionSummary | undefined,
): Promise<number[]> {
  const listed = (await listOpenSeqs(vault, node, summary)).filter((seq) => seq > 0);
  const summarized = summary?.seq ?? 0;
  const head = listed.at(-1) ?? 0;
  const successors = [summarized, ...listed].filter((seq) => seq >= summarized && seq < head).map((seq) => seq + 1);

  return [...new Set([...listed, ...successors])].sort((a, b) => a - b);
}

/**
 * Verifies some entries of a node's manifest log, given in ascending order, with their links to the others. Give
 * `findTwins` if they are not all that the summary leaves open.
 */
export async function verifyLogPart(
  context: VerifyContext,
  seqs: readonly number[],
  findTwins?: TwinFinder,
): Promise<VerifiedLog> {
  const unlinked = await mapConcurrent(seqs, (seq) => verifyLogEntry(context, seq));
  const entries = await addLinkFindings(context, unlinked, await findTwins?.(unlinked));
  return withoutAcceptedGaps(context, { entries, findings: [] });
}

type ManifestReader = (seq: number) => Promise<StoredManifest | undefined>;

async function addLinkFindings(
  context: VerifyContext,
  entries: readonly LogEntry[],
  knownTwins: ReadonlyMap<number, number> = new Map(),
): Promise<LogEntry[]> {
  const { vault, node } = context;
  const given = new Map(entries.map(({ seq, manifest }) => [seq, manifest]));
  const read: ManifestReader = memoize(async (seq) =>
    given.has(seq) ? given.get(seq) : readManifestIfIntact(vault, node, seq).catch(ignoreError(ColdObject)),
  );

  // The first manifest has no predecessor, so its link is verified already.
  const hasLink = ({ seq, manifest }: LogEntry) => seq > 1 && manifest !== undefined;
  const predecessors = await mapConcurrent(entries, async (entry) =>
    hasLink(entry) ? read(entry.seq - 1) : undefined,
  );

  const slots = new Map<string, number>();
  const twins = new Set<number>();
  const linked: LogEntry[] = [];
  for (const [index, entry] of entries.entries()) {
    const { seq, manifest } = entry;
    if (manifest !== undefined && hasLink(entry)) {
      const { slot } = manifest.value;
      const known = slots.get(slot) ?? knownTwins.get(seq);
      const twin = known ?? (await findEarlierSeal(context, seq, manifest.value, read, twins));
      if (twin !== undefined) {
        slots.set(slot, twin);
        twins.add(seq);
      }
    }

    const found = verifyManifestLink(slots, manifest, seq, predecessors[index]);
    linked.push(hasLink(entry) ? { ...entry, findings: [...entry.findings, ...found] } : entry);
  }
  return linked;
}

/**
 * Finds an earlier backup of the same slot. It would have been sealed after the slot's first lease was taken, and after
 * the backups of earlier slots, so the search usually ends at the manifest before this one. `twins` repeat
 * a slot themselves, so theirs do not show where the log has come to.
 */
async function findEarlierSeal(
  { vault, node }: VerifyContext,
  ownSeq: number,
  { slot, fence }: Manifest,
  read: ManifestReader,
  twins: ReadonlySet<number>,
): Promise<number | undefined> {
  const headAtFirstLease = fence === 1 ? ownSeq : ((await readHeadAtFirstLease(vault, node, slot)) ?? 0);
  const findAmong = async (seqs: AsyncIterable<number> | number[]): Promise<number | 'none' | undefined> => {
    for await (const seq of seqs) {
      const other = seq < ownSeq ? (await read(seq))?.value.slot : undefined;
      if (other === slot) return seq;
      if (other !== undefined && other < slot && seq <= headAtFirstLease && !twins.has(seq)) return 'none';
    }
    return undefined;
  };

  // A stray manifest may have an arbitrarily high number, so a longer search follows a listing.
  const nearest = Array.from({ length: Math.min(UNLISTED_PREDECESSORS, ownSeq - 1) }, (_, n) => ownSeq - 1 - n);
  const found = (await findAmong(nearest)) ?? (await findAmong(listManifestSeqsNewestFirst(vault, node)));
  return found === 'none' ? undefined : found;
}

const UNLISTED_PREDECESSORS = 8;

/** What a listing shows of a node's objects. */
export interface SetObjects {
  readonly sizes: ReadonlyMap<string, number>;
  /** The keys of those in an archive class. */
  readonly archived: ReadonlySet<string>;
}

export async function listObjects(vault: Vault, prefixes: readonly string[]): Promise<SetObjects> {
  const objects = (await mapConcurrent(prefixes, (prefix) => Array.fromAsync(vault.list(prefix)))).flat();
  return {
    sizes: new Map(objects.map(({ key, size }) => [key, size])),
    archived: new Set(objects.flatMap(({ key, isArchived }) => (isArchived === true ? key : []))),
  };
}

/** The slots that have an artifact or a chunk. Keeps no other key in memory. */
export async function listSlotsWithFiles(vault: Vault, node: string): Promise<Set<string>> {
  const slots = new Set<string>();

  for (const prefix of [`sets/${node}/runs/`, getChunksPrefix(node)]) {
    for await (const { key } of vault.list(prefix)) {
      const parsed = parseKey(key);
      if (parsed.kind === 'artifact' || parsed.kind === 'chunk') slots.add(parsed.attempt.slot);
    }
  }

  return slots;
}

/** Lists all objects that these backups of a node may have. `head`: the node's newest number, if it is higher. */
export function listSetObjects(
  vault: Vault,
  node: string,
  entries: readonly Pick<LogEntry, 'seq' | 'manifest'>[],
  head = 0,
): Promise<SetObjects> {
  const newest = entries.at(-1);
  if (newest === undefined) return listObjects(vault, []);
  const isMostOfLog = entries.length > 1 && Math.max(head, newest.seq) - entries.length < EXPIRED_PER_SUMMARY;
  const runs = isMostOfLog
    ? [`sets/${node}/runs/`]
    : entries.flatMap(({ manifest }) =>
        manifest ? getAttemptPrefix(node, manifest.value.slot, manifest.value.fence) : [],
      );
  return listObjects(vault, [...runs, getChunksPrefix(node)]);
}
