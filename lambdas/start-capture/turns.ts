import { ignoreViolation } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import type { Lease } from '#core/sets/manifest.ts';
import { isLeaseValid } from '#core/sets/slot.ts';
import { DatabaseBusy } from '#core/snapshots/rds.ts';
import {
  formatQueueRank,
  getTurnWaitSeconds,
  MAX_QUEUE_STALL_HOURS,
  type QueuedCapture,
  type SharedServers,
  type Turn,
} from '#core/snapshots/turns.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import type { VaultPorts } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { hasSeenProgress } from '#vault/copies/seen-progress.ts';
import { getReceiptKey } from '#vault/layout/layout.ts';
import { readManifestIfIntact } from '#vault/logs/manifests.ts';
import { readLatestLease, readLease } from '#vault/records/leases.ts';
import { listNewestLeaseKeys } from '#vault/sets/slots.ts';

export interface TurnPorts extends VaultPorts {
  readonly sharedServers?: SharedServers;
}

/**
 * The captures that get the server before this one. The queue is not stored: it follows from the other nodes' leases and
 * receipts. While one of `known` still waits, the others are not read again.
 */
export async function findCapturesAhead(
  own: QueuedCapture,
  known: readonly QueuedCapture[],
  ports: TurnPorts,
): Promise<QueuedCapture[]> {
  for (const [index, capture] of known.entries()) {
    const lease = await readLatestLease(ports.vault, capture.node, capture.slot).catch(ignoreViolation);
    if (await isWaiting(capture, lease?.value, ports)) return known.slice(index);
  }

  const server = ports.sharedServers?.find((parts) =>
    parts.some(({ node, component }) => node === own.node && component === own.component),
  );
  const neighbors = server?.filter(({ node }) => node !== own.node) ?? [];
  if (neighbors.length === 0) return [];

  const ownLease = await readLatestLease(ports.vault, own.node, own.slot);
  const ownRank = await readRank(own, ownLease?.value.head ?? 0, ports);
  const waiting = await mapConcurrent(neighbors, (neighbor) => findWaitingCapture(neighbor, ports));

  return waiting
    .filter((each) => each !== undefined)
    .filter(({ rank }) => rank < ownRank)
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ capture }) => capture);
}

/** A neighbor with a damaged lease holds up nobody. */
async function findWaitingCapture({ node, component }: SharedServers[number][number], ports: TurnPorts) {
  const [key] = await listNewestLeaseKeys(ports.vault, node, ports.clock.now(), 1);
  const lease = key === undefined ? undefined : (await readLease(ports.vault, key).catch(ignoreViolation))?.value;
  if (lease === undefined) return undefined;

  const capture: QueuedCapture = { node, slot: lease.slot, fence: lease.fence, component };
  if (!(await isWaiting(capture, lease, ports))) return undefined;
  return { capture, rank: await readRank(capture, lease.head, ports) };
}

/** A run that is still busy with another server is not in this queue, and neither is one that has died. */
async function isWaiting(
  capture: QueuedCapture,
  lease: Lease | undefined,
  { vault, clock }: TurnPorts,
): Promise<boolean> {
  const isRunning = lease?.state === 'held' && lease.fence === capture.fence && isLeaseValid(lease, clock.now());
  if (!isRunning) return false;

  const hasReceipt = async (half: 'start' | 'end') =>
    (await vault.stat(getReceiptKey(capture, capture.component, half))) !== undefined;
  if (!(await hasReceipt('start')) || (await hasReceipt('end'))) return false;

  return !(await hasSeenProgress(vault, capture));
}

/** `head`: the number of the node's newest backup when the run began. */
async function readRank(capture: QueuedCapture, head: number, { vault }: TurnPorts): Promise<string> {
  const previous = head === 0 ? undefined : await readManifestIfIntact(vault, capture.node, head);
  return formatQueueRank(capture, previous?.value.sealedAt);
}

/** Throws `DatabaseBusy` if the queue is stuck. */
export function buildNextTurn(
  { node, component }: QueuedCapture,
  ahead: QueuedCapture[],
  previous: Turn | undefined,
  now: Date,
): Turn {
  const movedAt = previous?.ahead.length === ahead.length ? previous.movedAt : toInstant(now);
  const stalledSeconds = getAgeSeconds(movedAt, now);
  if (stalledSeconds > MAX_QUEUE_STALL_HOURS * 3600)
    throw new DatabaseBusy(
      `${node}/${component}`,
      `still waiting for another snapshot after ${MAX_QUEUE_STALL_HOURS} hours`,
    );

  return { ahead, movedAt, waitSeconds: getTurnWaitSeconds(ahead.length, stalledSeconds) };
}
