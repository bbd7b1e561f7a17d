import type { RDSClient } from '@aws-sdk/client-rds';
import { getSnapshotCopyPattern } from '#core/aws/deployed-names.ts';
import { getTaggedArrival, parseCaptureFromTags, parseCopiedSetFromTags } from '#core/copies/copies.ts';
import { type CopyStore, KEEP_TAG, type StoredCopy } from '#core/copies/copy-retention.ts';
import { COPYING } from '#core/snapshots/rds.ts';
import { TAG } from '#core/snapshots/snapshots.ts';
import { toTagRecord } from './describe.ts';
import { deleteSnapshot, listManualSnapshots } from './janitor.ts';

/** Lists and deletes one network's copies in the second vault's account and Region. Both name and tags must match. */
export function createCopyStore(client: RDSClient, network: string): CopyStore {
  const namePattern = new RegExp(`^${getSnapshotCopyPattern(network).replaceAll('?', '[0-9a-f]')}$`);
  return {
    list: async (options) => {
      const copies: StoredCopy[] = [];
      for await (const snapshot of listManualSnapshots(client)) {
        const { kind, id = '', status, source, createdAt, originalCreatedAt } = snapshot;
        const tags = toTagRecord(snapshot.tags);
        const set = parseCopiedSetFromTags(tags);
        if (!namePattern.test(id) || tags[TAG.network] !== network || set === undefined) continue;
        const isListed = status === 'available' || (status === COPYING && options?.includesCopying === true);
        if (!isListed || source === undefined || createdAt === undefined) continue;

        const arrival = getTaggedArrival({ tags }) ?? createdAt;
        const copiedAt = arrival > createdAt ? arrival : createdAt;
        const times = { createdAt, copiedAt, takenAt: originalCreatedAt ?? createdAt };
        const backup = { ...set, slot: tags[TAG.slot], isPinned: KEEP_TAG in tags };
        copies.push({ kind, id, source, capture: parseCaptureFromTags(tags), ...times, ...backup });
      }
      return copies;
    },
    remove: ({ kind, id }) => deleteSnapshot(client, kind, id),
  };
}
