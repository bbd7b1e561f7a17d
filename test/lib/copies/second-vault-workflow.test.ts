import { describe, expect, test } from '@jest/globals';
import { SnapshotNotCopied, UncopiedSnapshot } from '#core/copies/copies.ts';
import { Instant } from '#core/names.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { createLocalWorkflowRuntime, defineLocalStep } from '#features/backup/runtime/runtime.ts';
import { copySnapshots } from '#lambdas/copy-snapshots/contract.ts';
import { copyVault } from '#lambdas/copy-vault/contract.ts';
import { CopyRefused } from '#vault/copies/copy-object.ts';
import { loadBuiltWorkflow } from '../../support/workflows.ts';

const lookUntil = Instant.parse('2026-11-24T12:20:00.000Z');
const snapshots = [UncopiedSnapshot.parse({ node: 'validator-1', seq: 1, component: 'participant' })];

/** The real definition; `turn` and `look` answer whether the one of number `n`, from 1, has left nothing to be done. */
function copying(turn: (n: number) => boolean, look: (n: number) => boolean = () => true) {
  let turns = 0;
  const looks: unknown[] = [];
  const turning = defineLocalStep(copyVault, async () => {
    turns += 1;
    const done = turn(turns);
    return { done, objects: 1, bytes: 1, snapshots: done ? snapshots : [], lookUntil, failedNodes: ['other'] };
  });
  const looking = defineLocalStep(copySnapshots, async (input) => {
    looks.push(input);
    const done = look(looks.length);
    return { done, waitSeconds: done ? 0 : 1, copied: 1, going: 0, waiting: 0 };
  });
  const definition = loadBuiltWorkflow('second-vault');
  const steps = { copyVault: turning, copySnapshots: looking };
  const run = () => createLocalWorkflowRuntime({ definition, steps }).run({}, { executionId: 'exec-1' });
  return { run, turns: () => turns, looks };
}

describe('the off-site copy workflow', () => {
  test('the off-site copy workflow repeats until everything is copied, and then succeeds', async () => {
    const { run, turns } = copying((n) => n === 5);
    await run();
    expect(turns()).toBe(5);
  });

  test('the off-site copy workflow retries when a bucket does not answer', async () => {
    const { run, turns } = copying((n) => {
      if (n === 1) throw new VaultUnavailable('away', 'Wait.');
      return true;
    });
    await run();
    expect(turns()).toBe(2);
  });

  test('the off-site copy workflow fails at once with a named error if the main vault is damaged', async () => {
    const { run, turns } = copying(() => {
      throw new CopyRefused(['sets/a/runs/b/c']);
    });
    await expect(run()).rejects.toMatchObject({ name: 'CopyRefused' });
    expect(turns()).toBe(1);
  });

  test('after copying all files, the off-site workflow polls snapshot copies until none is pending', async () => {
    const { run, turns, looks } = copying(
      (n) => n === 2,
      (n) => n === 3,
    );
    await run();
    expect(turns()).toBe(2);
    expect(looks).toEqual(Array(3).fill({ snapshots, lookUntil, failedNodes: ['other'] }));
  });

  test('the copy workflow retries when RDS does not answer, and fails for a snapshot that cannot be copied', async () => {
    const silent = copying(
      () => true,
      (n) => {
        if (n === 1) throw new RdsUnavailable('a snapshot', 'Throttling');
        return true;
      },
    );
    await silent.run();
    expect(silent.looks).toHaveLength(2);
    const failing = copying(
      () => true,
      () => {
        throw new SnapshotNotCopied('it was deleted', 'Find out by whom.');
      },
    );
    await expect(failing.run()).rejects.toMatchObject({ name: 'SnapshotNotCopied' });
    expect(failing.looks).toHaveLength(1);
  });
});
