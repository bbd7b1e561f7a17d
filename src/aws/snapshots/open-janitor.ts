import type { SnapshotJanitor } from '../../core/snapshots/janitor.ts';
import { rdsClient } from './client.ts';
import { snapshotJanitor } from './janitor.ts';

/** Uses the account and Region of the environment's AWS credentials. */
export const openSnapshotJanitor = (network: string): SnapshotJanitor => snapshotJanitor(rdsClient(), network);
