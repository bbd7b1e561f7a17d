import { DumpOrder, ORDER_VARIABLE } from '#core/aws/dump-task.ts';
import { toInstant } from '#core/names.ts';
import type { Vault } from '#core/vault.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { CUSTOM_DUMP } from '#io/postgres/dumps/dump.ts';
import { getAttemptPrefix } from '#vault/layout/layout.ts';
import { writeDumpResult } from '#vault/sets/dump-records.ts';
import { storeArtifact } from '#vault/transfer/artifact.ts';
import { databaseCalls } from '../../fakes/snapshots/databases.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';
import { createSampleBytes, splitIntoChunks } from '../bytes.ts';
import { createDeletionHandlers } from '../drills/deletions.ts';

const HOUR_MS = 3_600_000;

/** An RDS in which an hour passes for each database with every call, so that restores and deletions end at once. */
export function createInstantRds(account: string, region: string, lateMs = 0) {
  const rds = createFakeRds({
    now: () => new Date(Date.now() - lateMs),
    account,
    region,
    calls: { ...createDeletionHandlers(new Map()), ...databaseCalls },
  });
  rds.state.course = () => holdStatus('available', 100);
  rds.onCall(() => {
    for (const each of [...rds.state.instances.values(), ...rds.state.clusters.values()])
      Object.assign(each, { madeAt: each.madeAt - HOUR_MS, shape: { ...each.shape, MasterUsername: 'admin' } });
    // Whatever connects to a database finds a closed port.
    for (const { shape } of rds.state.instances.values()) shape.Endpoint = { Address: '127.0.0.1', Port: 9 };
    for (const { shape } of rds.state.clusters.values()) Object.assign(shape, { Endpoint: '127.0.0.1', Port: 9 });
    return undefined;
  });
  return rds;
}

/** Leaves in the vault what a dump task does. */
export async function leaveDumpResult(vault: Vault, environment: Readonly<Record<string, string>>): Promise<void> {
  const order = DumpOrder.parse(JSON.parse(environment[ORDER_VARIABLE] ?? ''));
  const key = `${getAttemptPrefix(order.node, order.slot, order.fence)}${order.component}.dump.zst`;
  const how = { content: CUSTOM_DUMP, compress: 'zstd', encryption: noEncryption, context: {} } as const;
  const artifacts = [await storeArtifact(vault, key, splitIntoChunks(createSampleBytes(100), 100), how)];
  const at = toInstant(new Date());
  const reading = { status: 'unknown', reason: 'it is no database' } as const;
  const captured = { startedAt: at, endedAt: at, artifacts, reading, versions: {}, notes: {} };
  await writeDumpResult(vault, order, { status: 'captured', captured });
}
