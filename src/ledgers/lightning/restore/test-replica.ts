import type { Manifest } from '#core/sets/manifest.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import type { DrillStep } from '#features/restore/shared/drill-steps.ts';
import { hasEncryptedArtifact } from '#features/restore/shared/open-artifact.ts';
import { TargetAway } from '../replication/errors.ts';
import { readSettingsIfPresent } from '../replication/plugin/settings.ts';
import { testReplica } from '../replication/use-cases/replica-copy.ts';
import { readRecordedFacts } from './seen-versions.ts';
import { getNodeId, type LightningTarget } from './target.ts';

/** A failure of this kind fails the test, but not the backup, which is then the only way to the funds. */
const REBUILD = { name: 'rebuild the database from the replica', kind: 'rebuild' } as const;

/** Fetches the database with the restored settings, but takes no lease, which would lock the live node out. */
export function buildReplicaTest(target: LightningTarget): Step['test'] {
  const { folder, plan, manifest } = target;
  const action = async ({ ctx, root = '' }: RunState): Promise<string> => {
    // An unencrypted backup lacks the login to the replica, so that comes from the node's own folder.
    const { key } =
      (await readSettingsIfPresent(hasEncryptedArtifact(plan) ? folder : folder.slice(root.length))) ?? {};
    const settings = await readSettingsIfPresent(folder);
    if (key === undefined || settings?.replica === undefined)
      throw new TargetAway(
        'the backup has no key for the replica',
        'Run this on the node’s machine, or encrypt the backups.',
      );

    const recorded = await readRecordedFacts(ctx, target);
    if (recorded.replica !== settings.replica.pin)
      throw new TargetAway(
        'a newer backup no longer names the replica of this one, so that was not contacted',
        'Test the newest backup.',
      );

    const options = { ...settings, ...settings.replica, key };
    return testReplica(options, getNodeId(target), folder, ctx.signal, recorded.databaseVersion);
  };
  return 'settings.replica' in manifest.facts ? { ...REBUILD, action } : undefined;
}

/** Without this entry, a test that has ended early would clear an earlier failure of the replica. */
export const listUnreachedReplica = ({ facts }: Manifest, steps: readonly DrillStep[]): DrillStep[] =>
  'settings.replica' in facts &&
  facts['settings.database'] !== 'external' &&
  steps.every(({ kind }) => kind !== REBUILD.kind)
    ? [{ ...REBUILD, milliseconds: 0, outcome: 'unknown', text: 'an earlier step has not passed' }]
    : [];
