/** The record of the backups that retention has removed from a second vault. It is written before they are deleted. */

import * as z from 'zod';
import { joinRanges, Ranges } from '#core/audit/audit.ts';
import { COPY_DRILLS_PREFIX } from '#core/drills/copies.ts';
import { ALL_NODES } from '#core/sets/retention-state.ts';
import type { Vault } from '#core/vault.ts';
import { openTaskState, type StatePlace, type TaskState } from '../records/task-state.ts';

const Removals = z.strictObject({ removed: Ranges });

export type RemovalLog = TaskState<z.infer<typeof Removals>>;

/** Signed, and stored in the first vault, so that it can be written while the second is full. */
export const openRemovalLog = (
  firstVault: Vault,
  node: string,
  keys: Exclude<StatePlace['keys'], string>,
): RemovalLog => openTaskState({ vault: firstVault, name: `${node}.removals`, keys }, Removals, { removed: [] });

/** The second account's own, below the one prefix that its retention can write and the first account cannot. */
export function openOwnRemovalLog(vault: Vault, node: string): RemovalLog {
  const name = `${ALL_NODES}.retention/removals/${node}`;
  return openTaskState({ vault, name, keys: COPY_DRILLS_PREFIX }, Removals, { removed: [] });
}

/**
 * Rejects unless the record is durable. `staying`: whole backups that retention keeps. If one of them was recorded by a
 * pass that then failed to delete it, that record is withdrawn, so that it excuses no later loss.
 */
export async function recordRemovals(
  log: RemovalLog,
  seqs: readonly number[],
  staying: readonly number[] = [],
): Promise<void> {
  await log.update(({ removed }) => {
    const added: Ranges = seqs.map((seq) => [seq, seq]);
    return { removed: joinRanges([...staying.reduce(omitNumber, removed), ...added]) };
  });
}

function omitNumber(ranges: Ranges, n: number): Ranges {
  const index = ranges.findIndex(([from, to]) => from <= n && n <= to);
  const range = ranges[index];
  if (range === undefined) return ranges;

  const parts: Ranges = [
    [range[0], n - 1],
    [n + 1, range[1]],
  ];
  return ranges.toSpliced(index, 1, ...parts.filter(([from, to]) => from <= to));
}
