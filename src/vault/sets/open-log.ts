import { ignoreError } from '../../core/errors.ts';
import type { RetentionSummary } from '../../core/sets/summary.ts';
import { ColdObject, type Vault } from '../../core/vault.ts';
import { mapConcurrent } from '../../io/async/map-concurrent.ts';
import { getAttemptPrefix, getChunksPrefix, getLeaseKey } from '../layout/layout.ts';
import { parseKey } from '../layout/parse-key.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import {
  findTombstonesAfter,
  type LogEntry,
  readOrAddFinding,
  type VerifiedLog,
  type VerifyContext,
  verifyLogEntry,
  verifyManifestLink,
  verifyManifestLog,
  withoutAcceptedGaps,
} from '../logs/verify-log.ts';
import { readLease } from '../records/leases.ts';
import { listOpenSeqs } from './kept.ts';
import { EXPIRED_PER_SUMMARY } from './summary.ts';

/**
 * Verifies a node's manifest log like `verifyManifestLog`, but leaves out the backups that the summary shows as expired.
 * Each remaining one gets the findings that it has in the whole log. `alsoSeqs` are verified even if they have expired.
 */
export async function verifyOpenLog(
  context: VerifyContext,
  summary: RetentionSummary | undefined,
  alsoSeqs: readonly number[] = [],
): Promise<VerifiedLog> {
  const { vault, node } = context;
  if (summary === undefined) return verifyManifestLog(context);
  const listed = await listOpenSeqs(vault, node, summary);
  const head = Math.max(summary.seq, listed.at(-1) ?? 0);
  // The successor of each newer manifest is read too, so that a gap shows.
  const successors = [summary.seq, ...listed].filter((seq) => seq >= summary.seq).map((seq) => seq + 1);
  const seqs = [...new Set([...listed, ...successors, ...alsoSeqs.filter((seq) => seq > 0 && seq <= summary.seq)])]
    .filter((seq) => seq <= head)
    .sort((a, b) => a - b);
  const unlinked = await mapConcurrent(seqs, (seq) => verifyLogEntry(context, seq));
  if ((await mapConcurrent(unlinked, (entry) => maySealExpiredSlotAgain(vault, entry, summary))).includes(true))
    return verifyManifestLog(context);
  return withoutAcceptedGaps(context, {
    entries: await addLinkFindings(context, unlinked),
    findings: await findTombstonesAfter(vault, node, head),
  });
}

async function addLinkFindings({ vault, node }: VerifyContext, entries: readonly LogEntry[]): Promise<LogEntry[]> {
  const predecessors = await mapConcurrent(entries.entries(), async ([index, { seq }]) => {
    const before = entries[index - 1];
    if (before?.seq === seq - 1) return before.manifest;
    return seq === 1 ? undefined : readManifestIfIntact(vault, node, seq - 1).catch(ignoreError(ColdObject));
  });
  const slots = new Map<string, number>();
  return entries.map((entry, index) => {
    const found = verifyManifestLink(slots, entry.manifest, entry.seq, predecessors[index]);
    // The first manifest has no predecessor, so its link is verified already.
    return entry.seq === 1 ? entry : { ...entry, findings: [...entry.findings, ...found] };
  });
}

/** Whether an earlier attempt at a new backup's slot may have been sealed as one of the backups that are left out. */
async function maySealExpiredSlotAgain(vault: Vault, { seq, manifest }: LogEntry, summary: RetentionSummary) {
  if (manifest === undefined || seq <= summary.seq || manifest.value.fence === 1) return false;
  const key = getLeaseKey(summary.node, manifest.value.slot, 1);
  const first = (await readOrAddFinding([], key, () => readLease(vault, key)))?.value;
  if (first?.fence !== 1) return true;
  return summary.open.filter((open) => open > first.head).length < summary.seq - first.head;
}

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

/** Lists all objects that these backups of a node may have. */
export function listSetObjects(
  vault: Vault,
  node: string,
  entries: readonly Pick<LogEntry, 'seq' | 'manifest'>[],
): Promise<SetObjects> {
  const newest = entries.at(-1);
  if (newest === undefined) return listObjects(vault, []);
  const isMostOfLog = entries.length > 1 && newest.seq - entries.length < EXPIRED_PER_SUMMARY;
  const runs = isMostOfLog
    ? [`sets/${node}/runs/`]
    : entries.flatMap(({ manifest }) =>
        manifest ? getAttemptPrefix(node, manifest.value.slot, manifest.value.fence) : [],
      );
  return listObjects(vault, [...runs, getChunksPrefix(node)]);
}
