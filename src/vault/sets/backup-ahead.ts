import { listGenerations } from '#core/sets/generations.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { getReadingIfKnown, type Reading } from '#core/sets/positions.ts';
import { hasMigrated, listDropsAcrossGenerations, type PositionDrop } from '#core/sets/rollback.ts';
import type { Vault } from '#core/vault.ts';
import { readTimelines } from './discarded.ts';
import { readManifestsNewestFirst } from './newest.ts';
import { readPositions } from './rollbacks.ts';

/** A database as its transaction log has it at some time. */
export interface LoggedState {
  readonly node: string;
  readonly component: string;
  /** In milliseconds since 1970. */
  readonly at: number;
  readonly reading: Reading;
}

export interface BackupAhead {
  readonly backup: Manifest;
  readonly drops: readonly PositionDrop[];
  /** When the capture of the database ended. The backup is sealed only after those of the node's other databases. */
  readonly capturedAt: string;
}

/** Limits the requests for a database whose position no backup could read. */
const MAX_BACKUPS_WITHOUT_POSITION = 10;

/**
 * The last backup before a state, if it is further than that state. The log then repeats a fall that no backup has seen.
 * Undefined if a recorded restore or a migration explains the difference.
 */
export async function findBackupAhead(vault: Vault, state: LoggedState): Promise<BackupAhead | undefined> {
  const { node, component, at, reading } = state;
  // An orderer's positions count within the generation of its sequencer, which is compared itself.
  if ((getReadingIfKnown(reading)?.role ?? 'cantonbft') === 'cantonbft') return undefined;

  let left = MAX_BACKUPS_WITHOUT_POSITION;
  for await (const { value: backup } of readManifestsNewestFirst(vault, node)) {
    const sealedAt = Date.parse(backup.sealedAt);
    if (sealedAt > at) continue;

    const own = backup.components.filter((each) => each.component === component);
    const [earlier] = await readPositions(vault, own, backup.components);
    if (earlier === undefined || earlier.isImported) {
      left -= 1;
      if (left > 0) continue;
      return undefined;
    }

    const drops = listDropsAcrossGenerations(component, earlier, { reading, generations: listGenerations(reading) });
    if (drops.length === 0 || hasMigrated(earlier.reading, reading)) return undefined;

    const timeline = (await readTimelines(vault, node)).get(component);
    const isExplained = timeline?.findDivergence(Date.parse(earlier.startedAt), at) !== undefined;
    return isExplained ? undefined : { backup, drops, capturedAt: earlier.endedAt };
  }
  return undefined;
}
