import { ignoreError } from '#core/errors.ts';
import { FILE } from '#core/kinds/file.ts';
import { listData } from '#core/kinds/kinds.ts';
import { formatIsoSeconds, formatSetId } from '#core/names.ts';
import { SYSTEM_ID_NOTE } from '#core/restore/server-lineage.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { findPgBackRestReference } from '#core/sets/pgbackrest.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import { BASELINE_SEARCH_BUDGET, getBaselineSearchCost, PROBE_NOTE } from '#core/sets/probed.ts';
import { type GenerationPosition, getRollbackKind, type Rollback } from '#core/sets/rollback.ts';
import { ColdObject, type Vault } from '#core/vault.ts';
import type { Protocol } from '#protocols/protocol.ts';
import { readManifestIfIntact } from '../logs/manifests.ts';
import { readTimelines } from './discarded.ts';
import { readManifestsNewestFirst } from './newest.ts';
import { readPositions } from './rollbacks.ts';

// A transaction log also replays a mistake. Pages and refusals take the time from before that mistake from here.

/** A database as a backup saw it. Times are in milliseconds since 1970. */
export interface SeenDatabase extends GenerationPosition {
  readonly backup: Manifest;
  readonly component: string;
  readonly reading: KnownReading;
  /** The whole second to which a log restores this state. */
  readonly at: number;
  readonly startedAt: number;
  readonly endedAt: number;
}

export interface AdvicePorts {
  readonly vault: Vault;
  readonly lookupProtocol: (name: string) => Protocol;
}

/** Those of these components whose position the backup has read from the running database, the earliest first. */
export async function readSeenDatabases(
  vault: Vault,
  backup: Manifest,
  components: readonly string[],
): Promise<SeenDatabase[]> {
  const cited = backup.components.filter(({ component }) => components.includes(component));
  const positions = (await readPositions(vault, cited, backup.components)).filter(({ isImported }) => !isImported);

  const seen = positions.map(({ component, reading, generations, startedAt, endedAt }) => {
    // A dump or a snapshot may end long after its reading, and after the mistake. A base backup restores no earlier time
    // than its end, at which the position is read again.
    const ownTime = findPgBackRestReference(backup, component) === undefined ? startedAt : endedAt;
    const readAt = Date.parse(backup.facts[`${component}.${PROBE_NOTE.readAt}`] ?? ownTime);
    const times = { at: roundUpToSecond(readAt), startedAt: Date.parse(startedAt), endedAt: Date.parse(endedAt) };
    return { backup, component, reading, generations, ...times };
  });
  return seen.toSorted((a, b) => a.at - b.at);
}

export const roundUpToSecond = (time: number): number => Math.ceil(time / 1000) * 1000;

/** The last state of a database that a backup saw before `time`, and that no recorded restore has given up. */
export async function findLastSeen(
  vault: Vault,
  { node, component }: Record<'node' | 'component', string>,
  time: number,
): Promise<SeenDatabase | undefined> {
  const timeline = (await readTimelines(vault, node)).get(component);
  let budget = BASELINE_SEARCH_BUDGET;

  for await (const backup of readBackupsBegunBefore(vault, node, time)) {
    const [seen] = await readSeenDatabases(vault, backup, [component]);
    // The advised time itself is not compared with its backup, because the server's clock may differ from ours.
    const isBefore = seen !== undefined && seen.endedAt <= time && seen.at !== time;
    if (isBefore && timeline?.findDivergence(seen.startedAt, time) === undefined) return seen;

    budget -= getBaselineSearchCost(backup);
    if (budget <= 0) break;
  }
  return undefined;
}

/** Newest first. A backup is sealed after its last capture, so the first one that is sealed later may have begun. */
async function* readBackupsBegunBefore(vault: Vault, node: string, time: number): AsyncGenerator<Manifest> {
  let sealedLater: Manifest[] = [];
  for await (const { value } of readManifestsNewestFirst(vault, node)) {
    if (Date.parse(value.sealedAt) > time) sealedLater = [value];
    else yield* [...sealedLater.splice(0), value];
  }
  yield* sealedLater;
}

/** Whether RDS or pgBackRest had the component's log when the backup was taken. */
function hasLog(backup: Manifest, component: string): boolean {
  const isInRds = listData(backup, 'aws').some((each) => each.component === component);
  const isArchived = `${component}.${SYSTEM_ID_NOTE}` in backup.facts;
  return isInRds || isArchived || findPgBackRestReference(backup, component) !== undefined;
}

/** The command that restores a database to the time at which it was seen. `lost`: what else the recovery must restore. */
export function adviseTime(seen: SeenDatabase | undefined, lost: readonly string[] = []): string {
  if (seen === undefined)
    return 'No backup has read the database, so give --at with a time before the loss, or --set with a backup from before it.';

  const { backup, at } = seen;
  const { node, seq } = backup;
  const others = lost.filter((id) => id.split('/')[0] !== node);
  // Only a network's plan can take some databases from their logs, and others from backups.
  const isMixed = listData(backup).some(({ kind, component }) => kind !== FILE && !hasLog(backup, component));
  const names = isMixed || others.length > 0 ? `--lost ${[node, ...others].join(' ')}` : `--node ${node}`;

  return [
    `Run \`ledgerhold restore run ${names} --at ${formatIsoSeconds(at)}\`.`,
    'The database was last seen whole at that time, and a later time before the loss keeps more.',
    `If the log does not reach that time, restore with only \`--set ${formatSetId(node, seq)}\`.`,
  ].join(' ');
}

/** The same for a recovery that has already replayed the log. */
export const adviseTimeAfterReplay = (seen: SeenDatabase | undefined, lost?: readonly string[]): string =>
  `Give up this recovery with \`ledgerhold restore run --abandon\`. ${adviseTime(seen, lost)}`;

/** The same for components that have lost data since a backup. Undefined if no log can restore them. */
export async function adviseTimeIfLogged(
  { vault, lookupProtocol }: AdvicePorts,
  backup: Manifest,
  components: readonly string[],
  lost?: readonly string[],
): Promise<string | undefined> {
  const logged = components.filter((component) => hasLog(backup, component));
  // Only a ledger that compares positions is restored to points in time.
  if (logged.length === 0 || lookupProtocol(backup.protocol).laws.length === 0) return undefined;

  const [earliest] = await readSeenDatabases(vault, backup, components);
  return earliest && adviseTime(earliest, lost);
}

/** The same for a recorded fall. The log of a source that has replaced another has nothing from before. */
export async function adviseTimeBeforeFall(
  ports: AdvicePorts,
  rollback: Rollback,
  lost?: readonly string[],
): Promise<string | undefined> {
  if (getRollbackKind(rollback) !== 'position') return undefined;

  const kept = await readManifestIfIntact(ports.vault, rollback.node, rollback.seq).catch(ignoreError(ColdObject));
  const fallen = rollback.drops.map(({ component }) => component);
  return kept && adviseTimeIfLogged(ports, kept.value, fallen, lost);
}
