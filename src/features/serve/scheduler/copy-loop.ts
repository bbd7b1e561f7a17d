import type { Assessment } from '#core/checks/findings.ts';
import { toSlot } from '#core/time/schedule.ts';
import { settlesWithin } from '#io/async/time-limit.ts';
import { isCopyMissing } from '../../checks/vault/copies.ts';
import { type CopyRequest, updateSecondVault } from '../slots/slot-work.ts';
import { type RunQueue } from '../slots/turns.ts';
import type { ServePorts } from './ports.ts';
import { computeBackoffSeconds, createRepeatableEvent } from './waiting.ts';

/**
 * A check that starts this close to the end of a node's copy requests no other: it may have seen the state before the copy,
 * or a backup that the copy skips. Shorter than the five minutes until the next periodic check.
 */
const QUIET_MS = 240_000;

/**
 * Copies to the second vault beside the runs, so that a slow or hanging copy delays no backup. One copy serves all nodes
 * whose slots end together.
 */
export function createCopyLoop(
  nodes: readonly string[],
  ports: ServePorts,
  queue: RunQueue,
  signal: AbortSignal,
  onCopied: (copied: readonly CopyRequest[]) => void,
) {
  const waiting = new Map<string, CopyRequest>();
  const copiedAt = new Map<string, number>();
  const requested = createRepeatableEvent();
  const request = (served: CopyRequest) => {
    waiting.set(served.node, served);
    requested.fire();
  };

  /**
   * Requests the copies that a check has found missing, such as that of a manual backup. It does not wake the loop, which
   * looks every 30 seconds unless it is backing off.
   */
  const requestMissing = ({ findings, checkedAt }: Assessment) => {
    const startedAt = new Date(checkedAt);

    for (const { subject: node } of findings.filter(isCopyMissing)) {
      const wasJustCopied = Math.abs(startedAt.getTime() - (copiedAt.get(node) ?? -Infinity)) < QUIET_MS;
      if (!nodes.includes(node) || waiting.has(node) || wasJustCopied) continue;
      waiting.set(node, { node, slot: toSlot(startedAt) });
    }
  };

  const run = async () => {
    for (let failures = 0; ;) {
      signal.throwIfAborted();
      const next = requested.next();
      if (waiting.size > 0) {
        await queue.waitUntilIdle();
        const served = [...waiting.values()];
        const errors = await updateSecondVault(served, ports, signal);
        failures = errors.size === 0 ? 0 : failures + 1;

        const copied = served.filter(({ node }) => !errors.has(node));
        for (const each of copied) if (waiting.get(each.node) === each) waiting.delete(each.node);
        for (const { node } of copied) copiedAt.set(node, ports.clock.now().getTime());
        if (ports.steps.copy !== undefined) onCopied(copied);
      }
      await settlesWithin(computeBackoffSeconds(failures), next, ports.pause, signal);
    }
  };
  return { request, requestMissing, run };
}
