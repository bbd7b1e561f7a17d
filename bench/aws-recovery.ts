import { join } from 'node:path';
import { DescribeDBSnapshotsCommand, RDSClient, RestoreDBInstanceFromDBSnapshotCommand } from '@aws-sdk/client-rds';
import { fetchInstance } from '#aws/snapshots/describe.ts';
import { findEmulatorBin } from '#scripts/emulator/emulator.ts';
import { startMinistack } from '#scripts/emulator/ministack.ts';
import { waitFor } from '#scripts/emulator/poll.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { ExampleApp } from '#test/support/emulators/example-app.ts';
import type { BenchResult } from './result.ts';
import { CannotRun, POSTGRES_REMEDY } from './support/requirements.ts';
import { computeMedian } from './support/rounds.ts';
import { chooseSize } from './support/size.ts';

const ROUNDS = chooseSize(3, 1);

/**
 * Times a recovery of the example app on the emulator, through the probe: from the plan to the end of the closing backup.
 * The figure includes the few seconds that the emulated RDS and the toy node take, so it is an upper bound.
 */
export async function run(): Promise<BenchResult> {
  const bin = findEmulatorBin('ministack') ?? '';
  const postgres = await findPostgres();
  if (postgres === undefined) throw new CannotRun(`PostgreSQL 14 or later is missing: ${POSTGRES_REMEDY}`);

  await using cleanup = new AsyncDisposableStack();
  const ministack = await startMinistack(join(bin, 'python'), { enforced: true, postgres });
  cleanup.defer(ministack.stop);
  const example = await ExampleApp.deploy(ministack);
  cleanup.defer(example.node.stop);
  await example.runOnCall('backup');
  const bare = await measureSeconds(() => restoreAllSnapshots(new RDSClient(ministack.connection)));

  const seconds: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    await example.node.destroyParticipant();
    seconds.push(await measureSeconds(() => recover(example)));
  }
  const ours = computeMedian(seconds);
  return {
    name: 'aws-recovery',
    unit: 's',
    ours,
    peer: { name: 'only restoring the snapshots in RDS', value: bare },
    ratio: ours / bare,
    limit: { name: 'two minutes', value: 120 },
  };
}

async function recover(example: ExampleApp): Promise<void> {
  const { result } = await example.recover('--set', 'latest');
  if (result.code !== 'RECOVERED') throw new Error(`the recovery has failed: ${JSON.stringify(result)}`);
}

async function restoreAllSnapshots(rds: RDSClient): Promise<void> {
  const { DBSnapshots = [] } = await rds.send(new DescribeDBSnapshotsCommand());
  await Promise.all(
    DBSnapshots.map(async ({ DBSnapshotIdentifier }, index) => {
      const name = `bare-${index}`;
      await rds.send(new RestoreDBInstanceFromDBSnapshotCommand({ DBSnapshotIdentifier, DBInstanceIdentifier: name }));
      await waitFor(name, async () => (await fetchInstance(rds, name))?.DBInstanceStatus === 'available' || undefined);
    }),
  );
}

async function measureSeconds(work: () => Promise<void>): Promise<number> {
  const began = performance.now();
  await work();
  return (performance.now() - began) / 1000;
}
