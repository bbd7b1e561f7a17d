import { createCopyOverdueError, SnapshotNotCopied } from '#core/copies/copies.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { findCopyDeadline, findCopyLag } from '#vault/copies/copy-lag.ts';
import { copySnapshots as advanceSnapshotCopies } from '#vault/copies/copy-snapshots.ts';
import type { CopySnapshotsPorts } from '#vault/copies/snapshot-pass.ts';
import type { copySnapshots } from './contract.ts';

/**
 * Polls every snapshot copy once, and logs errors. Throws only when there is nothing left to wait for, so that one
 * failed copy does not stop the others. The first account's alarm counts the runs that succeed, so a run also fails if a
 * node's newest complete copy is too old.
 */
export async function run(
  { snapshots, lookUntil, failedNodes = [] }: InputOf<typeof copySnapshots>,
  ports: CopySnapshotsPorts,
): Promise<OutputOf<typeof copySnapshots>> {
  const { faults, lookAgainSeconds, ...counts } = await advanceSnapshotCopies(snapshots, ports);
  const secondsLeft = (Date.parse(lookUntil) - ports.clock.now().getTime()) / 1000;
  const done = counts.going + counts.waiting === 0 || secondsLeft < lookAgainSeconds;
  ports.journal.note('brought further', { done, ...counts });
  if (done)
    assertNoCopyErrors([
      ...faults,
      ...failedNodes.map(createFilesError),
      ...(await listOverdueErrors(new Set(snapshots.map(({ node }) => node)), ports)),
    ]);
  return { done, waitSeconds: done ? 0 : lookAgainSeconds, ...counts };
}

const createFilesError = (node: string): SnapshotNotCopied =>
  new SnapshotNotCopied(
    `the files of ${node} were not all copied to the second vault`,
    'The log of the function `CopyVault` has the cause, under “not copied”.',
  );

async function listOverdueErrors(
  nodes: ReadonlySet<string>,
  { vault, second, clock, journal }: CopySnapshotsPorts,
): Promise<SnapshotNotCopied[]> {
  const errors = await mapConcurrent(nodes, async (node) => {
    const lag = await findCopyLag(vault, second, node);
    if (clock.now().getTime() <= (await findCopyDeadline(vault, lag))) return [];
    const error = createCopyOverdueError(node, lag.missing.at(-1)?.sealedAt ?? '');
    journal.failure('not copied', { node }, error);
    return [error];
  });
  return errors.flat();
}

function assertNoCopyErrors(faults: readonly SnapshotNotCopied[]): void {
  const [first, ...others] = faults;
  if (first === undefined) return;
  const more = others.length === 0 ? '' : `; and ${others.length} more (see the log)`;
  throw new SnapshotNotCopied(`${first.message}${more}`, first.remedy, { cause: first });
}
