import { SnapshotNotCopied } from '../../src/core/snapshots/copies.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import { copySnapshots as bringFurther, type CopySnapshotsPorts } from '../../src/vault/copies/copy-snapshots.ts';
import type { copySnapshots } from './contract.ts';

/**
 * Looks at every copy once, and logs faults. It fails with a fault only when nothing else is left to wait for, so that
 * one copy does not stop the others.
 */
export async function run(
  { snapshots, lookUntil }: InputOf<typeof copySnapshots>,
  ports: CopySnapshotsPorts,
): Promise<OutputOf<typeof copySnapshots>> {
  const { faults, lookAgainSeconds, ...brought } = await bringFurther(snapshots, ports);
  const secondsLeft = (Date.parse(lookUntil) - ports.clock.now().getTime()) / 1000;
  const done = brought.going + brought.waiting === 0 || secondsLeft < lookAgainSeconds;
  ports.journal.note('brought further', { done, ...brought });
  if (done) refuse(faults);
  return { done, waitSeconds: done ? 0 : lookAgainSeconds, ...brought };
}

function refuse(faults: readonly SnapshotNotCopied[]): void {
  const [first, ...others] = faults;
  if (first === undefined) return;
  const more = others.length === 0 ? '' : `; and ${others.length} more, which the log names`;
  throw new SnapshotNotCopied(`${first.message}${more}`, first.remedy, { cause: first });
}
