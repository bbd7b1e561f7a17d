import { buildDrillTags, DRILL_TAG, type DrillNetwork, MAX_RESTORE_HOURS } from '#core/drills/copies.ts';
import { DrillCopyFailed, DrillSnapshotGone } from '#core/drills/ports.ts';
import type { Clock } from '#core/ports.ts';
import { findSnapshotFault, getNextRdsRestoreStep, type RdsTarget, type SnapshotCopies } from '#core/restore/rds.ts';
import { COPYING } from '#core/snapshots/rds.ts';
import type { InputOf, OutputOf } from '#core/step.ts';
import type { Vault } from '#core/vault.ts';
import { loadDrillTargets } from '../shared/drill-targets.ts';
import type { drillRestore } from './contract.ts';

export interface DrillRestorePorts {
  readonly vault: Vault;
  readonly clock: Clock;
  readonly copies: SnapshotCopies;
  readonly place: DrillNetwork;
}

const POLL_SECONDS = 30;

export async function run(
  { node, seq, began }: InputOf<typeof drillRestore>,
  ports: DrillRestorePorts,
): Promise<OutputOf<typeof drillRestore>> {
  const { vault, place } = ports;
  const targets = await loadDrillTargets(vault, node, seq, place);
  const ready: boolean[] = [];
  for (const target of targets) {
    const { network } = target.snapshot;
    ready.push(await runNextSnapshotRestoreStep(target, buildDrillTags({ network, node, began }), ports));
  }
  return { done: ready.every(Boolean), waitSeconds: POLL_SECONDS };
}

/** Performs the next action in restoring one snapshot. Returns true once the database is available. */
async function runNextSnapshotRestoreStep(
  target: RdsTarget,
  tags: Readonly<Record<string, string>>,
  { copies, clock }: Pick<DrillRestorePorts, 'copies' | 'clock'>,
): Promise<boolean> {
  const found = await copies.find(target);
  const step = getNextRdsRestoreStep(target, tags, found);
  const now = clock.now();
  switch (step.next) {
    case 'done':
      return true;
    case 'taken':
      throw new DrillCopyFailed(target.beside, 'another restore test has left something with this name');
    case 'failed':
      throw new DrillCopyFailed(target.beside, `its status is ${step.status}`);
    case 'restore':
      // RDS restores a snapshot only after it has been copied.
      if ((await requireSealedSnapshotStatus(target, copies)) === COPYING) return false;
      await copies.restore(target, { ...tags, [DRILL_TAG.asked]: now.toISOString() });
      return false;
    case 'add-instance':
      await copies.addInstance(target, tags);
      return false;
    default: {
      const hours = (now.getTime() - Date.parse(found?.tags[DRILL_TAG.asked] ?? '')) / 3_600_000;
      if (hours > MAX_RESTORE_HOURS) {
        throw new DrillCopyFailed(target.beside, `it is ${step.status} after ${MAX_RESTORE_HOURS} hours`);
      }
      return false;
    }
  }
}

async function requireSealedSnapshotStatus(target: RdsTarget, copies: SnapshotCopies): Promise<string | undefined> {
  const found = await copies.snapshot(target);
  const fault = findSnapshotFault(target, found);
  if (fault !== undefined) throw new DrillSnapshotGone(target.snapshot.id, fault);
  return found?.status;
}
