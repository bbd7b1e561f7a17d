import type { CheckFinding } from '#core/checks/results.ts';
import { ignoreError, ignoreViolation } from '#core/errors.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { ColdObject, NoSuchKey, type Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import type { Inspector } from '#vault/checks/inspect.ts';
import { checkKmsKeys, type KeyPorts } from '#vault/checks/keys.ts';
import type { CheckedNode } from '#vault/checks/ports.ts';
import { listUncopiedComponents, readSnapshotCopyRecord } from '#vault/copies/usable-copy.ts';
import { UnknownFormat } from '#vault/logs/documents.ts';
import { createCachedRetainedSetsReader, readKeysOfSets, sampleRetainedSets } from '#vault/rotation/retained-sets.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import type { VaultContext } from '../../shared/context.ts';

/**
 * Creates the check of the KMS keys that kept backups need, and of those of the nodes' newest RDS snapshots.
 * `samples`: as `sampleRetainedSets`.
 */
export function createKmsKeysCheck({ clock }: VaultContext, samples = false) {
  let listRetainedSets: KeyPorts['listRetainedSets'] | undefined;
  return async (nodes: readonly CheckedNode[], inspector: Inspector): Promise<CheckFinding[]> => {
    const { vault, movedTo } = inspector;
    listRetainedSets ??= samples
      ? () => sampleRetainedSets(vault, movedTo)
      : createCachedRetainedSetsReader(vault, clock, movedTo);
    const onAws = nodes.filter(({ schedule }) => schedule?.isOnAws === true);
    const ofSnapshots = await mapConcurrent(onAws, (node) => listSnapshotKeys(node, inspector));
    return checkKmsKeys({ inspectKey, listRetainedSets }, { all: ofSnapshots.flat(), ofVault: [] });
  };
}

/** Checks the KMS keys of the backups with these ids. */
export const checkKeysOfSets = (
  vault: Vault,
  sets: readonly string[],
  movedTo: Inspector['movedTo'],
): Promise<CheckFinding[]> =>
  checkKmsKeys({ inspectKey, listRetainedSets: () => readKeysOfSets(vault, sets, movedTo) });

/** Loads the AWS SDK only if a backup needs a key. */
const inspectKey: KeyPorts['inspectKey'] = async (key) => (await import('#aws/open.ts')).openKeyInspector()(key);

async function listSnapshotKeys(node: CheckedNode, inspector: Inspector): Promise<string[]> {
  const { vault } = inspector;
  const value = (await inspector.readBackups(node)).newest?.set?.manifest;
  if (value === undefined || (await listUncopiedComponents(vault, value, inspector.movedTo)).length > 0) return [];
  // A copy has a key of its own. The `newest-backup` check reports a damaged reference.
  const readKey = async ({ component, artifact }: ReturnType<typeof listSnapshotReferences>[number]) =>
    ((await readSnapshotCopyRecord(vault, { value }, component)) ?? (await readSnapshotReference(vault, artifact)))
      .kmsKey;
  const keys = await Promise.all(
    listSnapshotReferences(value).map((each) =>
      readKey(each)
        .catch(ignoreError(NoSuchKey, ColdObject, UnknownFormat))
        .catch(ignoreViolation),
    ),
  );
  return keys.flatMap((key) => key ?? []);
}
