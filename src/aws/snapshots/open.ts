import { KMSClient } from '@aws-sdk/client-kms';
import type { Clock } from '../../core/ports.ts';
import type { ReadLogWindow } from '../../core/restore/points.ts';
import type { SnapshotCopies } from '../../core/restore/rds.ts';
import type { Vault } from '../../core/vault.ts';
import { createDefaultKeyCheck } from '../kms-default-key.ts';
import { createRequestHandler } from '../request-handler.ts';
import { createRdsClient } from './client.ts';
import type { RdsSourceFacts } from './describe.ts';
import { createLogWindowReader } from './logs.ts';
import { createSnapshotCopies } from './restores.ts';
import { captureServers, type OnSnapshotProgress, type ServerOrder } from './servers.ts';
import { type RdsSource, requireUsableSource } from './source.ts';

/** The SDK's default chain supplies credentials, and the Region if absent. */
export const openSnapshotCopies = (region?: string): SnapshotCopies => createSnapshotCopies(createRdsClient(region));

/** The SDK's default chain supplies credentials, and the Region if absent. */
export const readRdsLogWindow: ReadLogWindow = (source) =>
  createLogWindowReader(createRdsClient(source.region))(source);

/** Runs the same source checks as starting a snapshot, but takes none. Rejects like `requireUsableSource`. */
export function openSourceInspector(region?: string): (source: RdsSource, copied: boolean) => Promise<RdsSourceFacts> {
  const rds = createRdsClient(region);
  const kms = new KMSClient({ requestHandler: createRequestHandler({}), ...(region !== undefined && { region }) });
  const isDefaultKey = createDefaultKeyCheck(kms);
  return ({ kind, id }, copied) => requireUsableSource(kind, id, { rds, ...(copied && { isDefaultKey }) });
}

/** Takes RDS snapshots that this process itself waits for. The SDK's default chain supplies credentials and Region. */
export function openServerCaptures(vault: Vault, clock: Clock) {
  const deps = { rds: createRdsClient(), vault, clock };
  return {
    /** Rejects like `requireUsableSource`. */
    check: async ({ kind, id }: RdsSource): Promise<void> => void (await requireUsableSource(kind, id, deps)),
    capture: (orders: readonly ServerOrder[], onProgress: OnSnapshotProgress) =>
      captureServers(orders, deps, onProgress),
  };
}
