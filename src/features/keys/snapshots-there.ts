import type { CliContext } from '../../cli/command.ts';
import { getExitCode } from '../../cli/exit-codes.ts';
import { isSecondVaultCopiedOnAws } from '../../config/from-aws.ts';
import type { SetNode } from '../../config/nodes.ts';
import type { Config } from '../../config/schema.ts';
import { LedgerholdError } from '../../core/errors.ts';
import { formatSetId } from '../../core/names.ts';
import { hasSnapshotTags, type RdsTarget } from '../../core/restore/rds.ts';
import { getSetKeyFingerprints } from '../../core/rotation/node-keys.ts';
import { getVolumeSnapshotId } from '../../core/sets/volumes.ts';
import { isReference } from '../../core/snapshots/janitor.ts';
import type { Vault } from '../../core/vault.ts';
import { readSnapshotCopy } from '../../vault/copies/usable-copy.ts';
import type { StoredManifest } from '../../vault/manifests.ts';
import { readSnapshotReference } from '../../vault/sets/snapshot-reference.ts';
import { snapshotSources } from '../backup/snapshot-sources.ts';
import { lostVolumes } from '../backup/volumes/lost.ts';
import type { Missing } from './judge-set.ts';

const snapshotsIn = ({ value }: StoredManifest) =>
  value.components.flatMap(({ component, artifacts }) =>
    artifacts.filter(isReference).map((artifact) => ({ component, artifact })),
  );

/** Asks RDS for each snapshot of a set: the vault has only references to them. */
export async function snapshotsMissing(vault: Vault, node: SetNode, set: StoredManifest): Promise<Missing[]> {
  const sources = new Map(snapshotSources(node).map(({ component, id }) => [component, id]));
  const again = `Run \`ledgerhold rotation begin --node ${set.value.node} --key NEW_KEY\`.`;
  const missing: Missing[] = [];
  for (const { component, artifact } of snapshotsIn(set)) {
    const about = `the snapshot of ${component} in ${formatSetId(set.value.node, set.value.seq)}`;
    try {
      const snapshot = await readSnapshotReference(vault, artifact);
      // Keys are read in the config's database, and the deployed workflow may still capture the one before.
      const named = sources.get(component);
      if (named !== undefined && named !== snapshot.source) {
        const what = `${about} is of ${snapshot.source}, but the config names ${named}`;
        missing.push({ exit: 1, what, remedy: `Deploy the config with \`cdk deploy --all\`. ${again}` });
        continue;
      }
      const fault = await faultOf({ kind: 'rds', beside: snapshot.source, snapshot });
      if (fault !== undefined) missing.push({ exit: 1, what: `${about} ${fault}`, remedy: again });
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      missing.push({
        exit: getExitCode(error),
        what: `${about} was not found: ${error.message}`,
        remedy: error.remedy,
      });
    }
  }
  return missing;
}

async function faultOf(target: RdsTarget): Promise<string | undefined> {
  const { arn, id } = target.snapshot;
  const { openSnapshotCopies } = await import('../../aws/snapshots/open.ts');
  const found = await openSnapshotCopies(arn.split(':')[3]).snapshot(target);
  if (found === undefined) return `is gone: RDS has no ${id}`;
  if (found.status !== 'available') return `cannot be restored: ${id} is ${found.status}`;
  return hasSnapshotTags(target, found.tags) ? undefined : `is another one now: the tags of ${id} have changed`;
}

/** Finds snapshots without a complete copy for the second vault. */
export async function copiesMissing(second: Vault, set: StoredManifest, config: Config): Promise<Missing[]> {
  const missing: Missing[] = [];
  for (const { component } of snapshotsIn(set)) {
    if ((await readSnapshotCopy(second, set, component)) !== undefined) continue;
    const about = `the snapshot of ${component}`;
    missing.push(
      isSecondVaultCopiedOnAws(config)
        ? {
            exit: 4,
            what: `${about} is not copied yet to the account of ${second.url}`,
            remedy: 'Copies of large databases take hours. Then run `ledgerhold rotation status`.',
          }
        : {
            exit: 4,
            what: `${about} has no copy for ${second.url}, and nothing makes one`,
            remedy:
              'Only a `secondVault` that is deployed on AWS gets snapshots. If the one in RDS is enough for you, remove `secondVault` from the config, and run `ledgerhold rotation status`.',
          },
    );
  }
  return missing;
}

/** Asks the storage for each snapshot of a volume: the vault has only their names. */
export async function volumesMissing(shell: CliContext, { value }: StoredManifest): Promise<Missing[]> {
  return (await lostVolumes(shell)(value)).map(({ level, text: what }) =>
    level === 'violation'
      ? { exit: 1, what, remedy: `Run \`ledgerhold rotation begin --node ${value.node} --key NEW_KEY\`.` }
      : { exit: 3, what, remedy: 'Run `ledgerhold rotation status` where the storage can be asked.' },
  );
}

/** Finds keys that only a snapshot of a volume has. Nothing copies it for the second vault. */
export const volumesUncopied = (second: Vault, { value }: StoredManifest): Missing[] =>
  value.components
    .filter(
      ({ component }) =>
        getVolumeSnapshotId(value, component) !== undefined &&
        getSetKeyFingerprints(value.facts, component) !== undefined,
    )
    .map(({ component }) => ({
      exit: 4,
      what: `the volume snapshot with the keys of ${component} has no copy for ${second.url}, and nothing makes one`,
      remedy:
        'Only dumps are copied. If the snapshot is enough for you, remove `secondVault` from the config, and run `ledgerhold rotation status`.',
    }));
