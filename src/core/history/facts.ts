import type { Fact } from '../restore/faults.ts';
import type { Gap } from '../sets/gap.ts';
import type { Manifest } from '../sets/manifest.ts';
import type { PruningWindows } from '../sets/pruning-windows.ts';
import { DAY_MS } from '../time/day.ts';

/** `doubtful`: its files are whole, but it has failed a restore test, or no known key opens it. */
export type ComponentState = 'good' | 'doubtful' | 'damaged';

/** A backup that a vault keeps, or should keep. */
export interface HistoryBackup {
  readonly manifest: Pick<Manifest, 'node' | 'seq' | 'sealedAt' | 'components' | 'facts'>;
  readonly getState: (component: string) => Fact<ComponentState>;
  /** Whether every byte of a component was read back lately. */
  readonly isRead: (component: string) => boolean;
  /** Whether any part of it is missing or has changed. */
  readonly hasDefect?: boolean;
  /** Whether a key is known to open backups with its recipients. */
  readonly isOpened?: boolean;
}

/** A recovery, failover or undo. Times are in milliseconds since 1970. */
export interface Recovery {
  readonly at: number;
  /** Undefined if it may concern all. */
  readonly component: string | undefined;
  /** The state that the node continued from: a backup, or a time. Undefined if that is not known. */
  readonly from: { readonly seq: number } | { readonly at: number } | undefined;
  readonly undoneAt?: number | undefined;
}

/** All that the history of one node is judged from. */
export interface HistoryFacts {
  /** In any order. */
  readonly backups: readonly HistoryBackup[];
  readonly recoveries: readonly Recovery[];
  /** `retention.history`, in seconds. Default: all of the history counts. */
  readonly period?: number | 'forever' | undefined;
  readonly pruningWindows?: PruningWindows | undefined;
  /** Backups that may be in the period, and whose manifests are missing. Their ranges are not known. */
  readonly missingManifests?: readonly Gap[];
  /** The backups that the node has under the name that it had before. */
  readonly former?: HistoryFacts | undefined;
}

/** Longer than the longest schedule. So much time between two consecutive backups may be a jump of the clock. */
const LONG_PAUSE_MS = 8 * DAY_MS;

const getElapsedMs = (older: HistoryBackup, newer: HistoryBackup): number =>
  Date.parse(newer.manifest.sealedAt) - Date.parse(older.manifest.sealedAt);

export const isLongPause = (older: HistoryBackup, newer: HistoryBackup): boolean =>
  Math.abs(getElapsedMs(older, newer)) > (newer.manifest.seq - older.manifest.seq) * LONG_PAUSE_MS;

/**
 * Newest first. Age is counted back from the newest backup, and without long pauses, so that neither failing backups
 * nor a clock that has jumped end the period.
 */
export function selectBackupsInPeriod({ backups, period = 'forever' }: HistoryFacts): HistoryBackup[] {
  const newestFirst = backups.toSorted((a, b) => b.manifest.seq - a.manifest.seq);
  if (period === 'forever') return newestFirst;
  let ageMs = 0;
  for (const [index, backup] of newestFirst.entries()) {
    const newer = newestFirst[index - 1];
    if (newer !== undefined && !isLongPause(backup, newer)) ageMs += getElapsedMs(backup, newer);
    if (ageMs > period * 1000) return newestFirst.slice(0, index);
  }
  return newestFirst;
}
