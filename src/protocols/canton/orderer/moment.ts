import type { QueryFacts } from '#core/ports.ts';
import { predictRestart } from './restart.ts';
import { queryRestartState } from './state.ts';

/** A connection that can replace its snapshot. */
export interface SnapshotTaker {
  /** Takes a new snapshot, and gives up the previous one. */
  begin(): Promise<void>;
  readonly queryFacts: QueryFacts;
}

export interface MomentPorts {
  /** Reads a monotonic clock, in milliseconds. */
  elapsed(): number;
  /** Rejects if the backup is cancelled. */
  pause(milliseconds: number): Promise<void>;
  /** Called once, if the first snapshots are not good. */
  onWait(): void;
}

export interface MomentRequest {
  readonly orderer: SnapshotTaker;
  /** The same object as `orderer` if both are in one database. */
  readonly sequencer: SnapshotTaker;
  /** Whether the orderer could fetch missing blocks from another one. */
  readonly hasPeer: boolean;
  /**
   * Called after each snapshot of the orderer. Resolves to a check whether the sequencer's snapshot has all that the
   * orderer's and the members' snapshots have read from it.
   */
  readonly prepareOrderCheck?: () => Promise<() => Promise<boolean>>;
}

/**
 * - `starts`: Canton starts from the open snapshots.
 * - `late`: no such moment came in time, but the snapshots keep the order of a backup.
 * - `unusable`: the sequencer needs a later snapshot, because this one is not known to keep that order.
 */
export type Moment = 'starts' | 'late' | 'unusable';

const WAIT_LIMIT_MS = 60_000;
/** An idle network needs 5 seconds for its next block, and a busy one a few milliseconds. */
const RETRY_MS = 100;
/** How long a sequencer may take to store a block that its orderer or a member already has. */
const CATCH_UP_LIMIT_MS = 2_000;
const CATCH_UP_RETRY_MS = 5;

/**
 * Takes snapshots until Canton would start from them, for at most a minute. The orderer's always comes first, so it
 * never knows a topology that its sequencer lacks. The last snapshots stay open.
 */
export async function chooseMoment(request: MomentRequest, ports: MomentPorts): Promise<Moment> {
  const { orderer, sequencer, hasPeer } = request;
  const deadline = ports.elapsed() + WAIT_LIMIT_MS;

  for (let isFirst = true; ; isFirst = false) {
    await orderer.begin();
    if (sequencer !== orderer) await sequencer.begin();

    const ofOrderer = await queryRestartState(orderer.queryFacts);
    if (ofOrderer.orderer === undefined) return 'unusable';

    const isInOrder = await awaitSequencer(request, ports, deadline);
    const isSameSnapshot = sequencer === orderer && request.prepareOrderCheck === undefined;
    const ofSequencer = isSameSnapshot ? ofOrderer : await queryRestartState(sequencer.queryFacts);
    if (ofSequencer.sequencer === undefined) return 'unusable';

    // Waiting does not undo a pruning.
    const unpruned = { ...ofSequencer.sequencer, prunedTime: undefined };
    const rows = (sequencer === orderer ? ofSequencer.orderer : undefined) ?? ofOrderer.orderer;
    const restart = predictRestart({ orderer: rows, sequencer: unpruned, hasPeer });
    if (isInOrder && restart.kind === 'starts') return 'starts';
    if (ports.elapsed() + RETRY_MS >= deadline) return isInOrder ? 'late' : 'unusable';

    if (isFirst) ports.onWait();
    await ports.pause(RETRY_MS);
  }
}

/** Repeats only the sequencer's snapshot, because under load a sequencer is always behind its orderer. */
async function awaitSequencer(request: MomentRequest, ports: MomentPorts, deadline: number): Promise<boolean> {
  const isInOrder = await request.prepareOrderCheck?.();
  if (isInOrder === undefined) return true;

  const limit = Math.min(deadline, ports.elapsed() + CATCH_UP_LIMIT_MS);
  while (!(await isInOrder())) {
    if (ports.elapsed() >= limit) return false;
    await ports.pause(CATCH_UP_RETRY_MS);
    await request.sequencer.begin();
  }
  return true;
}
