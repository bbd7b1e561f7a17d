import type { SnapshotJanitor } from '../../core/snapshots/janitor.ts';
import { createRdsClient } from './client.ts';
import { createSnapshotJanitor } from './janitor.ts';

/** Uses the account and Region of the environment's AWS credentials. */
export const openSnapshotJanitor = (network: string): SnapshotJanitor =>
  createSnapshotJanitor(createRdsClient(), network);
