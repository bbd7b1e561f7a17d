/** What was deleted from a second vault since the last audit, even if the copy has put it back. */

import { hasNumber, type Loss } from '#core/audit/audit.ts';
import { wasEmptied } from '#core/decision/losses.ts';
import { memoizeFirstCall } from '#io/async/memoize.ts';
import { findVersions, getVersionTime } from '../access/versions.ts';
import { getManifestLog } from '../logs/manifest-log.ts';
import { listArtifacts } from '../sets/files.ts';
import type { ExpectedNode } from './backups.ts';
import type { AuditRequest } from './request.ts';

export interface Deletions {
  hasLostAllManifests(): Promise<boolean>;
  wasEmptied(): Promise<boolean>;
}

/** Lists the node's versions at most once, and only if an answer needs them. */
export function openDeletions(request: AuditRequest, node: ExpectedNode, faults: ReadonlyMap<string, Loss>): Deletions {
  const getManifestKey = (seq: number): string => getManifestLog(node).getKey(node.name, seq);
  const listRefilled = memoizeFirstCall(() => listRefilledKeys(request, `${node.kind}/${node.name}/`));

  return {
    async hasLostAllManifests() {
      // New dates only prompt the look at the delete markers.
      if (request.role === 'first' || !node.isRewritten) return false;

      const refilled = await listRefilled();
      const seenBefore = node.listedSeqs.filter((seq) => seq <= (node.before?.head ?? 0));
      return seenBefore.every((seq) => refilled.has(getManifestKey(seq)));
    },

    wasEmptied: memoizeFirstCall(async () => {
      // The last audit expected backups and saw no manifest, or was of the vault's former address.
      if (node.before?.head === 0 && node.before.stored.length > 0) return true;

      const refilled = await listRefilled();
      const hasVanished = (key: string): boolean => refilled.has(key) || faults.get(key)?.code === 'FILE_MISSING';

      const seenBefore = node.backups.filter(({ seq }) => hasNumber(node.before?.stored, seq));
      const copies = seenBefore.map(({ seq, manifest }) => ({
        hasTombstone: node.expired.has(seq),
        hasManifestVanished: hasVanished(getManifestKey(seq)),
        haveFilesVanished: manifest !== undefined && listArtifacts(manifest).every(({ key }) => hasVanished(key)),
      }));

      return wasEmptied(copies, node.isRewritten);
    }),
  };
}

/** The keys that have got a delete marker, and then a new version, since the last audit. */
async function listRefilledKeys({ vault, previous, signal }: AuditRequest, prefix: string): Promise<Set<string>> {
  const since = previous?.seenUntil ?? 0;
  const keys = new Set<string>();

  for await (const { key, versions } of (await findVersions(vault))?.list(prefix) ?? []) {
    signal?.throwIfAborted();
    const [current, ...earlier] = versions;
    const wasDeleted = earlier.some((version) => version.isDeleteMarker && getVersionTime(version) >= since);
    if (wasDeleted && getVersionTime(current) > since) keys.add(key);
  }

  return keys;
}
