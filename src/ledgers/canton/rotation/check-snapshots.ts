import { isSecondVaultCopiedOnAws } from '#config/from-aws.ts';
import type { SetNode } from '#config/nodes.ts';
import type { Config } from '#config/schema.ts';
import { LedgerholdError } from '#core/errors.ts';
import { listData } from '#core/kinds/kinds.ts';
import { listSnapshotReferences } from '#core/kinds/rds.ts';
import { formatSetId } from '#core/names.ts';
import { matchesSnapshotReferenceTags, type RdsTarget } from '#core/restore/rds.ts';
import { getSetKeyFingerprints } from '#core/rotation/node-keys.ts';
import { isOriginalComplete } from '#core/snapshots/rds.ts';
import type { Vault } from '#core/vault.ts';
import { listSnapshotSources } from '#features/backup/snapshot-sources.ts';
import type { Context } from '#features/shared/context.ts';
import { createPhysicalBackupVerifier } from '#features/verify/physical-backups.ts';
import { readSnapshotCopyRecord } from '#vault/copies/usable-copy.ts';
import type { StoredManifest } from '#vault/logs/manifests.ts';
import { readSnapshotReference } from '#vault/sets/snapshot-reference.ts';
import type { Blocker } from './blocker.ts';

/** Checks that RDS still has each snapshot of a set: the vault has only references to them. */
export async function checkRdsSnapshots(vault: Vault, node: SetNode, set: StoredManifest): Promise<Blocker[]> {
  const sources = new Map(listSnapshotSources(node).map(({ component, id }) => [component, id]));
  const again = `Run \`ledgerhold rotation begin --node ${set.value.node} --key NEW_KEY\`.`;
  const blockers: Blocker[] = [];
  for (const { component, artifact } of listSnapshotReferences(set.value)) {
    const about = `the snapshot of ${component} in ${formatSetId(set.value.node, set.value.seq)}`;
    try {
      const snapshot = await readSnapshotReference(vault, artifact);
      // The keys are read from the config's database, but the deployed workflow may still capture an earlier one.
      const named = sources.get(component);
      if (named !== undefined && named !== snapshot.source) {
        const what = `${about} is of ${snapshot.source}, but the config names ${named}`;
        blockers.push({ kind: 'violation', what, remedy: `Deploy the config with \`cdk deploy --all\`. ${again}` });
        continue;
      }
      const problem = await findSnapshotProblem({ kind: 'rds', beside: snapshot.source, snapshot });
      if (problem !== undefined) blockers.push({ kind: 'violation', what: `${about} ${problem}`, remedy: again });
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      blockers.push({
        kind: error.kind,
        what: `${about} was not found: ${error.message}`,
        remedy: error.remedy,
      });
    }
  }
  return blockers;
}

async function findSnapshotProblem(target: RdsTarget): Promise<string | undefined> {
  const { arn, id } = target.snapshot;
  const { openSnapshotRestorer } = await import('#aws/snapshots/open.ts');
  const found = await openSnapshotRestorer(arn.split(':')[3]).snapshot(target);
  if (found === undefined) return `is gone: RDS has no ${id}`;
  if (!isOriginalComplete(found.status)) return `cannot be restored: ${id} is ${found.status}`;
  return matchesSnapshotReferenceTags(target, found.tags)
    ? undefined
    : `is another one now: the tags of ${id} have changed`;
}

/** Finds snapshots without a complete copy for the second vault. */
export async function listUncopiedSnapshotBlockers(
  secondVault: Vault,
  set: StoredManifest,
  config: Config,
): Promise<Blocker[]> {
  const blockers: Blocker[] = [];
  for (const { component } of listSnapshotReferences(set.value)) {
    if ((await readSnapshotCopyRecord(secondVault, set, component)) !== undefined) continue;
    const about = `the snapshot of ${component}`;
    blockers.push(
      isSecondVaultCopiedOnAws(config)
        ? {
            kind: 'external',
            what: `${about} is not copied yet to the account of ${secondVault.url}`,
            remedy: 'Copies of large databases take hours. Then run `ledgerhold rotation status`.',
          }
        : {
            kind: 'external',
            what: `${about} has no copy for ${secondVault.url}, and nothing makes one`,
            remedy:
              'Only a `secondVault` that is deployed on AWS gets snapshots. If the one in RDS is enough for you, remove `secondVault` from the config, and run `ledgerhold rotation status`.',
          },
    );
  }
  return blockers;
}

/** Checks that each volume snapshot of a set still exists: the vault has only their names. */
export async function checkVolumeSnapshotsExist(ctx: Context, { value }: StoredManifest): Promise<Blocker[]> {
  const findings = await createPhysicalBackupVerifier(ctx)(value);
  return findings.map(({ level, text: what }) =>
    level === 'violation'
      ? { kind: 'violation', what, remedy: `Run \`ledgerhold rotation begin --node ${value.node} --key NEW_KEY\`.` }
      : { kind: 'unknown', what, remedy: 'Run `ledgerhold rotation status` where the storage can be reached.' },
  );
}

/** Finds keys that are only in a volume snapshot, which is never copied for the second vault. */
export const listBlockersForKeysOnlyInVolumes = (secondVault: Vault, { value }: StoredManifest): Blocker[] =>
  listData(value)
    .filter(
      ({ component, kind }) => kind.copy === 'none' && getSetKeyFingerprints(value.facts, component) !== undefined,
    )
    .map(({ component }) => ({
      kind: 'external',
      what: `the physical backup with the keys of ${component} has no copy for ${secondVault.url}, and nothing makes one`,
      remedy:
        'Only dumps are copied. If the snapshot is enough for you, remove `secondVault` from the config, and run `ledgerhold rotation status`.',
    }));
