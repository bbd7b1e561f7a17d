import type { SnapshotJanitor } from '#core/snapshots/janitor.ts';
import type { Vault } from '#core/vault.ts';
import { createRdsClient } from './client.ts';
import { createSnapshotJanitor } from './janitor.ts';

/** Uses the account of the environment's AWS credentials, and by default its Region. */
export const openSnapshotJanitor = (network: string, region?: string, vault?: Vault): SnapshotJanitor =>
  createSnapshotJanitor(createRdsClient(region), network, vault);
