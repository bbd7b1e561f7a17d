import { settlesWithin } from '#io/async/time-limit.ts';
import type { ServePorts } from './ports.ts';
import { createRepeatableEvent } from './waiting.ts';

/** A node that takes no backups is visited this often, because its older ones become due too. */
const VISIT_SECONDS = 6 * 3600;

/** Tests and reads backups beside the runs, so that it delays none. One node at a time, to spare disk and network. */
export function createEvidenceLoop(
  nodes: readonly string[],
  { gatherEvidence, clock, pause }: ServePorts,
  signal: AbortSignal,
  onNews: () => void,
) {
  const waiting = new Set<string>();
  const requested = createRepeatableEvent();
  const request = (node: string) => {
    waiting.add(node);
    requested.fire();
  };
  const run = async () => {
    if (gatherEvidence === undefined) return;
    for (let visitedAt = clock.now().getTime(); ;) {
      signal.throwIfAborted();
      // This also visits the nodes that are added meanwhile.
      for (const node of waiting) {
        waiting.delete(node);
        if (await gatherEvidence(node, signal)) onNews();
      }
      const wasRequested = await settlesWithin(VISIT_SECONDS, requested.next(), pause, signal);
      if (wasRequested && Math.abs(clock.now().getTime() - visitedAt) < VISIT_SECONDS * 1000) continue;
      visitedAt = clock.now().getTime();
      for (const node of nodes) waiting.add(node);
    }
  };
  return { request, run };
}
