import { KMSClient } from '@aws-sdk/client-kms';
import type { Clock } from '../../core/ports.ts';
import type { LookAtLog } from '../../core/restore/points.ts';
import type { SnapshotCopies } from '../../core/restore/rds.ts';
import type { Vault } from '../../core/vault.ts';
import { defaultKeyOf } from '../kms-default-key.ts';
import { requestHandler } from '../request-handler.ts';
import { rdsClient } from './client.ts';
import type { RdsSourceFacts } from './describe.ts';
import { lookAtLogs } from './logs.ts';
import { snapshotCopies } from './restores.ts';
import { type Between, captureServers, type ServerOrder } from './servers.ts';
import { type RdsSource, usableSource } from './source.ts';

/** Credentials, and the Region if absent, come from where the SDK finds them. */
export const openSnapshotCopies = (region?: string): SnapshotCopies => snapshotCopies(rdsClient(region));

/** Credentials, and the Region if absent, come from where the SDK finds them. */
export const lookAtLog: LookAtLog = (source) => lookAtLogs(rdsClient(source.region))(source);

/** Checks a source like a start, and captures nothing. Rejects like `usableSource`. */
export function openSourceLook(region?: string): (source: RdsSource, copied: boolean) => Promise<RdsSourceFacts> {
  const rds = rdsClient(region);
  const kms = new KMSClient({ requestHandler: requestHandler({}), ...(region !== undefined && { region }) });
  const isDefaultKey = defaultKeyOf(kms);
  return ({ kind, id }, copied) => usableSource(kind, id, { rds, ...(copied && { isDefaultKey }) });
}

/** For snapshots that this machine waits for. Credentials and Region come from where the SDK finds them. */
export function openServerCaptures(vault: Vault, clock: Clock) {
  const reach = { rds: rdsClient(), vault, clock };
  return {
    /** Rejects like `usableSource`. */
    check: async ({ kind, id }: RdsSource): Promise<void> => void (await usableSource(kind, id, reach)),
    capture: (orders: readonly ServerOrder[], between: Between) => captureServers(orders, reach, between),
  };
}
