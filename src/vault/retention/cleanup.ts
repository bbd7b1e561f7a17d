import type { KeptSet } from '#core/decision/decide.ts';
import type { Leftover } from '#core/sets/leftovers.ts';
import { DAY_MS } from '#core/time/day.ts';
import { listKeys } from '../access/listing.ts';
import { getAttemptPrefix, getChunksPrefix } from '../layout/layout.ts';
import { isKeyOfKind } from '../layout/parse-key.ts';
import type { StoredManifest } from '../logs/manifests.ts';
import {
  type AttemptContents,
  type ExternalSnapshot,
  findLeftoversOfUnsealedAttempts,
  isArtifactKey,
  type SetWithSnapshots,
} from '../sets/expire.ts';
import type { Inventory } from '../sets/inventory.ts';
import { areExpiredDocumentsUntouched, isSummaryDue } from '../sets/put-summary.ts';
import { listSlotObjectsSince } from '../sets/slots.ts';
import { isOwnSummary } from '../sets/summary.ts';
import { getChunkRunPrefix } from '../sets/sweep-chunks.ts';
import type { LiveSet } from './candidates.ts';

/** The work of a pass that needs no decision. */
export interface Cleanup {
  /** Sets that expired in an interrupted run, and still have artifacts. */
  readonly unfinished: readonly SetWithSnapshots[];
  readonly leftovers: readonly Leftover<AttemptContents>[];
  readonly hasChunks: boolean;
  /** What the next summary is made of, if one is due. */
  readonly nextSummary?: {
    readonly manifests: readonly StoredManifest[];
    /** The sets that will have nothing left to delete, once the plan is carried out. */
    readonly finishing: readonly number[];
  };
}

interface CleanupRequest {
  /** The backups that have expired and should have left this vault. */
  readonly expired: readonly LiveSet[];
  readonly decided: readonly KeptSet<LiveSet>[];
  /** All of the node's snapshots. */
  readonly snapshots: readonly ExternalSnapshot[];
}

export async function planCleanup(
  inventory: Inventory,
  { expired, decided, snapshots }: CleanupRequest,
): Promise<Cleanup> {
  const { request, rows, log, summary, objects } = inventory;
  const { vault, node, now } = request;
  const manifests = rows.map(({ stored }) => stored.manifest);
  // Later sets may share a set's chunks, and only its manifest shows that they are no leftovers of a running attempt.
  const chunkKeys = [...objects.sizes.keys()].filter((key) => key.startsWith(getChunksPrefix(node)));
  const runsWithChunks = new Set(chunkKeys.map((key) => getChunkRunPrefix(node, key)));
  const finishing = [...expired, ...decided.flatMap(({ set, keep }) => (keep ? [] : set))]
    .filter(({ stored }) => !runsWithChunks.has(getRunPrefix(stored.manifest)))
    .map(({ seq }) => seq);
  const hasMoved = summary !== undefined && !isOwnSummary(vault, summary);
  const isDue =
    hasMoved || isSummaryDue(summary, { head: log.entries.at(-1)?.seq ?? 0, expired: finishing.length }, now);
  const keys = await listPossibleLeftoverKeys(inventory, isDue);
  const cited = new Set(manifests.map(getRunPrefix));
  const hasRemains = ({ stored, snapshots: own }: LiveSet) =>
    own.size > 0 || stored.tombstone?.value.removed.some(({ key }) => objects.sizes.has(key)) === true;
  return {
    unfinished: expired.filter(hasRemains),
    leftovers: await findLeftoversOfUnsealedAttempts(vault, node, { now, cited, keys, snapshots }),
    hasChunks: chunkKeys.length > 0,
    ...(isDue && { nextSummary: { manifests, finishing } }),
  };
}

/** Whether a backup that the summary shows as expired may have come back, so that all manifests must be read. */
export async function isSummaryStale({ request, summary }: Inventory, cleanup: Cleanup): Promise<boolean> {
  if (summary === undefined) return false;
  if (cleanup.leftovers.some(mayBelongToExpiredSet)) return true;
  return cleanup.nextSummary !== undefined && !(await areExpiredDocumentsUntouched(request.vault, summary));
}

/** Files or snapshots of a sealed attempt that no kept set cites: they may have come back after their set expired. */
const mayBelongToExpiredSet = ({ run: { lease, fence, keys, snapshots } }: Leftover<AttemptContents>): boolean =>
  lease?.state === 'sealed' && lease.fence === fence && (snapshots.length > 0 || keys.some(isArtifactKey));

const getRunPrefix = ({ value }: StoredManifest): string => getAttemptPrefix(value.node, value.slot, value.fence);

/** Lists `runs/`. Slots from well before the summary were searched then, and are searched again before the next one. */
async function listPossibleLeftoverKeys({ request, summary }: Inventory, isSearchComplete: boolean): Promise<string[]> {
  const { vault, node, now } = request;
  const prefix = `sets/${node}/runs/`;
  const listAll = () => listKeys(vault, prefix);
  if (summary === undefined) return listAll();
  const since = new Date(Math.min(now.getTime(), Date.parse(summary.at)) - 2 * DAY_MS);
  const { objects, start } = await listSlotObjectsSince(vault, prefix, since);
  const skipped = isSearchComplete && start !== undefined ? (await listAll()).filter(isArtifactKey) : [];
  // Expired sets keep the records of their snapshots' copies.
  return [...new Set([...objects.map(({ key }) => key), ...skipped])].filter(
    (key) => !isKeyOfKind(key, 'snapshot copy'),
  );
}
