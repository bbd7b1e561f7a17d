import type { Checkpoint } from '#core/verify/checkpoint.ts';
import type { Checkpoints } from '#vault/verify/checkpoint.ts';

/** Keeps the first checkpoint in memory. */
export function createMemoryCheckpoints(
  now: () => Date = () => new Date('2026-11-02T00:00:00Z'),
): Checkpoints & { kept?: Checkpoint } {
  const checkpoints: Checkpoints & { kept?: Checkpoint } = {
    clock: { now },
    version: '1.0.0',
    read: async () => checkpoints.kept,
    write: async (checkpoint) => {
      checkpoints.kept ??= checkpoint;
    },
  };
  return checkpoints;
}
