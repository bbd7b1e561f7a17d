import type { UncopiedSnapshot } from '#core/copies/copies.ts';
import { LedgerholdError } from '#core/errors.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { ComponentName, NodeName } from '#core/names.ts';
import { isSnapshotReferenceKey, parseComponentFromReferenceKey } from '#core/snapshots/janitor.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getSnapshotCopyKey } from '../layout/layout.ts';
import { parseKey } from '../layout/parse-key.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import { readManifestsNewestFirst } from '../sets/newest.ts';
import { findCopyLag } from './copy-lag.ts';
import { readLastCopyProgress } from './seen-progress.ts';

interface UncopiedBackup {
  readonly snapshots: readonly UncopiedSnapshot[];
  /** 0: its copy has begun. 1: the newest backup of its node. Higher: older backups. */
  readonly rank: number;
  /** When the node's newest backup with a complete or begun copy was sealed. Empty if there is none. */
  readonly nodeServedAt: string;
}

/**
 * Lists up to `limit` snapshots of sets in `from` that have no copy in `to`, in the order in which to copy them: backups
 * whose copy has begun, because half a copy restores nothing; the newest backup of each node, starting with the node
 * whose copy is oldest; then older backups. Expired snapshots have no reference, so they are not listed.
 * The nodes in `failures` are left out, and a node that cannot be read is added to it.
 */
export async function listUncopiedSnapshots(
  from: Vault,
  to: Vault,
  limit: number,
  failures?: Map<string, LedgerholdError>,
): Promise<UncopiedSnapshot[]> {
  const nodes = (await listVaultSubfolderNames(from)).filter((node) => failures?.has(node) !== true);
  const backups = await mapConcurrent(nodes, (node) =>
    listUncopiedBackups(from, to, node).catch((error: unknown) => {
      if (failures === undefined || !(error instanceof LedgerholdError)) throw error;
      failures.set(node, error);
      return [];
    }),
  );

  return backups
    .flat()
    .sort((a, b) => a.rank - b.rank || a.nodeServedAt.localeCompare(b.nodeServedAt))
    .flatMap(({ snapshots }) => snapshots)
    .slice(0, limit);
}

async function listUncopiedBackups(from: Vault, to: Vault, node: string): Promise<UncopiedBackup[]> {
  const uncopied = await listUncopiedReferences(from, to, node);
  if (uncopied.size === 0) return [];
  const backups: Omit<UncopiedBackup, 'nodeServedAt'>[] = [];
  let begunAt = '';
  let rank = 0;
  // Uncopied snapshots are usually new, so few manifests are read. Only leftovers of failed runs make this read them
  // all.
  for await (const { value } of readManifestsNewestFirst(from, node)) {
    rank += 1;
    const snapshots = listSnapshotReferences(value).flatMap(({ artifact: { key } }): UncopiedSnapshot[] => {
      if (!uncopied.delete(key)) return [];
      const component = ComponentName.parse(parseComponentFromReferenceKey(key));
      return [{ node: NodeName.parse(node), seq: value.seq, component }];
    });
    if (snapshots.length === 0) continue;
    const hasBegun = (await readLastCopyProgress(from, value)) !== undefined;
    if (hasBegun) begunAt ||= value.sealedAt;
    backups.push({ snapshots, rank: hasBegun ? 0 : rank });
    if (uncopied.size === 0) break;
  }
  if (backups.length === 0) return [];
  const { copiedAt = '' } = await findCopyLag(from, to, node);
  return backups.map((backup) => ({ ...backup, nodeServedAt: begunAt > copiedAt ? begunAt : copiedAt }));
}

/** Keys of snapshot references in `from` that have no copy in `to`. */
async function listUncopiedReferences(from: Vault, to: Vault, node: string): Promise<Set<string>> {
  const uncopied = new Map<string, string>();
  const runs = `sets/${node}/runs/`;
  for await (const { key } of from.list(runs)) {
    const parsed = parseKey(key);
    if (parsed.kind !== 'artifact' || !isSnapshotReferenceKey({ key })) continue;
    uncopied.set(getSnapshotCopyKey(parsed.attempt, parseComponentFromReferenceKey(key)), key);
  }
  if (uncopied.size === 0) return new Set();
  for await (const { key } of to.list(runs)) uncopied.delete(key);
  return new Set(uncopied.values());
}
