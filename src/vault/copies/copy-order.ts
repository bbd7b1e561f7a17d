import pLimit, { type LimitFunction } from 'p-limit';
import { findFolder } from '#core/storage/vault-folders.ts';
import { mapAbortable } from '#io/async/map-concurrent.ts';
import { getFolder } from '../layout/layout.ts';
import { isKeyOfKind, parseAttempt } from '../layout/parse-key.ts';

/** Enough to hide the latency of a distant bucket. */
export const OBJECTS_AT_ONCE = 16;

/** The largest object that is handled before its turn, in bytes. */
export const MAX_AHEAD_BYTES = 128 * 1024;

/** Larger objects need more memory. The largest go alone, because a store moves each on several connections. */
const SIZE_CLASSES = [
  { upTo: 2 * 2 ** 20, atOnce: OBJECTS_AT_ONCE },
  { upTo: 16 * 2 ** 20, atOnce: 4 },
  { upTo: Infinity, atOnce: 1 },
];

/** How many objects may be unfinished. The documents among them wait in memory for their turn. */
const WINDOW = 128;

interface SizedKey {
  readonly key: string;
  /** In bytes. Absent for a document. */
  readonly size?: number | undefined;
}

/** `isUrgent`: others wait for this transfer, so a small object goes before those that are queued. */
type TransferLimit = <T>(object: SizedKey, transfer: () => Promise<T>, isUrgent?: boolean) => Promise<T>;

/**
 * Creates the bound that all transfers of one copy share. `atOnce` may exceed the default if objects of up to
 * `MAX_AHEAD_BYTES` need no upload buffer.
 */
export function createTransferLimit(atOnce = OBJECTS_AT_ONCE): TransferLimit {
  const total = pLimit(atOnce);
  const tiny = pLimit(atOnce);
  const limits = SIZE_CLASSES.map((each) => pLimit(each.atOnce));

  return ({ size = 0 }, transfer, isUrgent = false) => {
    const ofClass = limits[SIZE_CLASSES.findIndex(({ upTo }) => size <= upTo)] as LimitFunction;
    if (isUrgent && ofClass === limits[0]) return total(transfer);
    return (size <= MAX_AHEAD_BYTES ? tiny : ofClass)(() => total(transfer));
  };
}

/** Whether an object means nothing until a later one cites it, so that it may arrive at any time before that one. */
export function mayArriveEarly(key: string): boolean {
  const isSignature = /-[0-9a-f]{64}\.sig$/.test(key);
  const isBackupFile = parseAttempt(key) !== undefined || isKeyOfKind(key, 'chain file');
  return isSignature || isBackupFile;
}

/** Whether `key` must wait for an object that precedes it in the list. */
function mustFollow(key: string, earlier: string): boolean {
  if (mayArriveEarly(key)) return false;
  // Without its file, a record would make that file count as lost.
  if (isKeyOfKind(key, 'chain record')) return mayArriveEarly(earlier);

  const folder = findFolder(key);
  const isSiblingLog = folder === findFolder(earlier) && getFolder(key) !== getFolder(earlier);
  const hasIndependentLogs = folder?.kind !== 'backups' && !isKeyOfKind(key, 'fork');
  return !(isSiblingLog && hasIndependentLogs);
}

/** Prepares an object's copy, as by reading a document. Resolves to the function that stores it. */
type PrepareCopy<T> = (object: T, signal: AbortSignal) => Promise<() => Promise<unknown>>;

/**
 * Copies objects side by side, and keeps the order of the list where a reader depends on it: a manifest follows all
 * that precedes it, and a record follows its signature and its log. A failure aborts the other copies, and rejects
 * once they have ended.
 */
export async function copySideBySide<T extends SizedKey>(
  objects: readonly T[],
  prepare: PrepareCopy<T>,
  signal: AbortSignal,
  atOnce?: number,
): Promise<void> {
  const limit = createTransferLimit(atOnce);
  const unfinished = new Map<T, Promise<void>>();
  let failure: { readonly error: unknown } | undefined;

  const copy = async (object: T, stop: AbortSignal): Promise<void> => {
    const predecessors = [...unfinished].filter(([earlier]) => mustFollow(object.key, earlier.key));
    const runUnlessStopped = async <R>(work: () => Promise<R>): Promise<R> => {
      // The limit starts the next transfer before a failure has reached the signal.
      if (failure !== undefined) throw failure.error;
      stop.throwIfAborted();
      return work().catch((error: unknown) => {
        failure ??= { error };
        throw error;
      });
    };

    const store = await limit({ key: object.key }, () => runUnlessStopped(() => prepare(object, stop)));
    await Promise.all(predecessors.map(([, copying]) => copying));
    await limit(object, () => runUnlessStopped(store), !mayArriveEarly(object.key));
    unfinished.delete(object);
  };

  const start = (object: T, _: number, stop: AbortSignal): Promise<void> => {
    const copying = copy(object, stop);
    unfinished.set(object, copying);
    return copying;
  };
  await mapAbortable(objects, start, WINDOW, { signal });
}
