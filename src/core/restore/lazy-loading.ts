import type { DrillRecord } from '../sets/drill.ts';
import type { SnapshotReference } from '../snapshots/snapshots.ts';
import type { FoundCopy } from './rds.ts';

/** A restored database fetches each block from S3 when it is first read. Aurora restores all data before it is available. */
export const isLazilyLoaded = ({ engine }: Pick<SnapshotReference, 'engine'>): boolean => !engine.startsWith('aurora');

export const HOW_TO_WARM =
  'To warm a database, read its tables and indexes once with pg_prewarm: docs/rds-recovery-cases.md#if-a-restored-database-is-slow';

type Progress = Pick<FoundCopy, 'loadedPercent'>;

/** RDS reports nothing both when it has finished and when it does not track the loading, so silence proves nothing. */
export const describeLoading = (id: string, { loadedPercent }: Progress = {}): string =>
  loadedPercent === undefined
    ? `${id} can be slow until its storage is loaded, for which RDS reports no progress`
    : `${id} is slow until its storage is loaded, of which RDS has done ${loadedPercent} %`;

/** The step of a restore test in which the Lambda functions restore RDS snapshots. */
export const RESTORE_SNAPSHOTS_STEP = 'restore the snapshots';

/** The step in which the test of a node with `objectives.recoveryTime` reads all of its tables and indexes. */
export const WARM_STEP = 'warm the databases';

/** The `data` of a passed step that has restored or warmed RDS snapshots. */
export const STORAGE_MARKS = { cold: 'cold-storage', loaded: 'loaded-storage' } as const;

/** Whether a passed test's time omits the loading of storage. Earlier releases wrote no mark, so their snapshots count as cold. */
export const hasRunOnColdStorage = ({ outcome, steps }: Pick<DrillRecord, 'outcome' | 'steps'>): boolean =>
  outcome === 'passed' &&
  !steps.some(({ name, data }) => name === WARM_STEP && data === STORAGE_MARKS.loaded) &&
  steps.some(
    ({ name, data }) => data === STORAGE_MARKS.cold || (name === RESTORE_SNAPSHOTS_STEP && data === undefined),
  );

export const COLD_TEST_CAVEAT = 'That time does not include the loading of the storage, until which RDS is slow.';
