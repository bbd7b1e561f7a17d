import { DRILL_TAG, type DrillPlace, drillTags } from '../../src/core/drills/copies.ts';
import { DrillCopyFailed, DrillSnapshotGone } from '../../src/core/drills/ports.ts';
import type { Clock } from '../../src/core/ports.ts';
import { isTheSnapshot, nextStep, type RdsTarget, type SnapshotCopies } from '../../src/core/restore/rds.ts';
import type { InputOf, OutputOf } from '../../src/core/step.ts';
import type { Vault } from '../../src/core/vault.ts';
import { drillTargets } from '../drill-targets.ts';
import type { drillRestore } from './contract.ts';

export interface DrillRestorePorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly copies: SnapshotCopies;
  readonly place: DrillPlace;
}

const LOOK_SECONDS = 30;
/** RDS loads data lazily, so that even terabytes are available within an hour. */
const LONGEST_HOURS = 4;

export async function run(
  { node, seq, began }: InputOf<typeof drillRestore>,
  ports: DrillRestorePorts,
): Promise<OutputOf<typeof drillRestore>> {
  const { vault, place } = ports;
  const targets = await drillTargets(vault, node, seq, place);
  const ready: boolean[] = [];
  for (const target of targets) {
    const { network } = target.snapshot;
    ready.push(await bringFurther(target, drillTags({ network, node, began }), ports));
  }
  return { done: ready.every(Boolean), waitSeconds: LOOK_SECONDS };
}

/** Takes the next step for one copy. True if it is available. */
async function bringFurther(
  target: RdsTarget,
  tags: Readonly<Record<string, string>>,
  { copies, clock }: DrillRestorePorts,
): Promise<boolean> {
  const found = await copies.find(target);
  const step = nextStep(target, tags, found);
  const now = clock.now();
  switch (step.next) {
    case 'done':
      return true;
    case 'taken':
      throw new DrillCopyFailed(target.beside, 'another drill has left something with this name');
    case 'failed':
      throw new DrillCopyFailed(target.beside, `its status is ${step.status}`);
    case 'restore':
      await refuseGone(target, copies);
      await copies.restore(target, { ...tags, [DRILL_TAG.asked]: now.toISOString() });
      return false;
    case 'add-instance':
      await copies.addInstance(target, tags);
      return false;
    default: {
      const hours = (now.getTime() - Date.parse(found?.tags[DRILL_TAG.asked] ?? '')) / 3_600_000;
      if (hours > LONGEST_HOURS) {
        throw new DrillCopyFailed(target.beside, `it is ${step.status} after ${LONGEST_HOURS} hours`);
      }
      return false;
    }
  }
}

async function refuseGone(target: RdsTarget, copies: SnapshotCopies): Promise<void> {
  const { id } = target.snapshot;
  const found = await copies.snapshot(target);
  if (found === undefined) throw new DrillSnapshotGone(id, 'RDS does not have it');
  if (found.status !== 'available') throw new DrillSnapshotGone(id, `its status is ${found.status}`);
  if (!isTheSnapshot(target, found.tags)) throw new DrillSnapshotGone(id, 'its tags have changed since it was sealed');
}
