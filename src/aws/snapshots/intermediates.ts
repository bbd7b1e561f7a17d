import type { RDSClient } from '@aws-sdk/client-rds';
import { getIntermediateCopyPrefix } from '#core/aws/deployed-names.ts';
import type { IntermediateCopy, IntermediateJanitor } from '#core/copies/intermediate.ts';
import { toSnapshotFacts } from './describe.ts';
import { deleteSnapshot, listManualSnapshots } from './janitor.ts';

export const createIntermediateJanitor = (rds: RDSClient, network: string): IntermediateJanitor => ({
  list: () => listIntermediateCopies(rds, network),
  remove: ({ kind, id }) => deleteSnapshot(rds, kind, id),
});

/** The snapshots that are named as a network's intermediate copies. Rejects with `SnapshotsUnavailable`. */
export async function listIntermediateCopies(rds: RDSClient, network: string): Promise<IntermediateCopy[]> {
  // A listing of several pages may repeat a snapshot.
  const copies = new Map<string, IntermediateCopy>();

  for await (const { kind, id = '', described } of listManualSnapshots(rds)) {
    if (id.startsWith(getIntermediateCopyPrefix(network))) copies.set(id, { ...toSnapshotFacts(described), kind, id });
  }

  return [...copies.values()];
}
