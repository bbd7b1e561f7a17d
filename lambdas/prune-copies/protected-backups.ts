import { listDeletionRefusals } from '../../src/core/deletion-gate.ts';
import { getRecipients } from '../../src/core/evidence/recipients.ts';
import type { Manifest } from '../../src/core/sets/manifest.ts';
import { formatBackup, type StoredCopy } from '../../src/core/snapshots/copy-retention.ts';
import { isSnapshotReferenceKey } from '../../src/core/snapshots/janitor.ts';
import type { Vault } from '../../src/core/vault.ts';
import { mapConcurrent } from '../../src/io/async/map-concurrent.ts';
import type { CopiedFiles } from '../../src/vault/copies/copied-files.ts';
import { readVaultFormat } from '../../src/vault/format.ts';
import { readManifest } from '../../src/vault/manifests.ts';
import { readActiveHolds } from '../../src/vault/sets/holds.ts';

type Copy = StoredCopy | CopiedFiles;

/**
 * Lists the backups that stay whatever the policy says: those that are pinned, on hold or unknown in this vault, and
 * those that the deletion gate refuses. Rejects with `ForeignVault`.
 */
export async function listProtectedBackups(
  copies: readonly Copy[],
  { vault, network, now }: { readonly vault: Vault; readonly network: string; readonly now: Date },
): Promise<ReadonlySet<string>> {
  const store = { name: vault.url, network: (await readVaultFormat(vault))?.network, role: 'second' } as const;
  const found = new Set<string>();
  for (const [node, own] of Map.groupBy(copies, (copy) => copy.node)) {
    const backups = await mapConcurrent(
      Map.groupBy(own, ({ seq }) => seq),
      async ([seq, parts]) => {
        const manifest = (await readManifest(vault, node, seq))?.value;
        return {
          seq,
          isPinned: manifest?.reason !== 'schedule' && manifest?.reason !== 'manual',
          isWhole: manifest !== undefined && hasAllParts(manifest, parts),
          isVerified: manifest?.verdict.status === 'proven',
          recipients: manifest && getRecipients(manifest),
        };
      },
    );
    const refusals = listDeletionRefusals({ network, store, backups });
    const holds = await readActiveHolds(vault, node, now);
    for (const { seq, isPinned } of backups)
      if (isPinned || holds.has(seq) || refusals.has(seq)) found.add(formatBackup({ node, seq }));
  }
  return found;
}

function hasAllParts({ components }: Manifest, parts: readonly Copy[]): boolean {
  const artifacts = components.flatMap((component) => component.artifacts);
  const keys = parts.flatMap((part) => (part.kind === 'files' ? part.keys : []));
  const snapshots = new Set(artifacts.filter(isSnapshotReferenceKey).map(({ key }) => key));
  return (
    artifacts.every(({ key }) => keys.includes(key)) &&
    parts.filter(({ kind }) => kind !== 'files').length >= snapshots.size
  );
}
