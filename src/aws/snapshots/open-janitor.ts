import type { SnapshotJanitor } from '../../core/snapshots/janitor.ts';
import { rdsClient } from './client.ts';
import { snapshotJanitor } from './janitor.ts';

/** With the account and Region of the environment's credentials. */
export const openSnapshotJanitor = (network: string): SnapshotJanitor => snapshotJanitor(rdsClient(), network);
