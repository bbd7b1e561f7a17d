import { tryRead } from '#core/errors.ts';
import { isOlderVersion } from '#core/parsing/versions.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { RunState, Step } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { readInstalledSplice } from '#features/restore/deployment/query-deployment.ts';
import { describeUpgradeSinceSet } from '#features/shared/ledgers/network-upgrade.ts';

/** A backup, and the version of Splice that it was taken from. */
export interface VersionedBackup extends Pick<Manifest, 'facts'> {
  readonly version: string;
}

export const buildVersionStep = (node: RecoveredNode, backup: VersionedBackup): Step => ({
  id: `version-${node.name}`,
  title: `Make sure that Splice ${backup.version} or later is installed for ${node.name}`,
  action: 'person',
  directions: [
    byHand(
      `install the Splice version that the network requires, at least ${backup.version}, or choose a backup of the installed version with --set`,
      'an older Splice cannot use these databases, and a newer one migrates them',
    ),
  ],
  isSkippable: true,
  check: (run) => checkInstalledVersion(run, node, backup),
});

async function checkInstalledVersion(
  { ctx }: RunState,
  { deployment, config }: RecoveredNode,
  backup: VersionedBackup,
): Promise<StepCheck> {
  const read = await tryRead(() => readInstalledSplice(deployment, ctx));
  if (read.failure !== undefined) return cannotTell(read.failure.message);

  const installed = read.value?.replace(/^v/, '');
  if (installed === undefined) return cannotTell('the deployment does not say its version');
  if (installed === backup.version) return DONE;

  const installedRelease = parseRelease(installed);
  const backupRelease = parseRelease(backup.version);
  if (isOlderVersion(installedRelease, backupRelease)) return notDone(`Splice ${installed} is installed`);

  const isNewer = isOlderVersion(backupRelease, installedRelease);
  if (!isNewer) return cannotTell(`Splice ${installed} is installed, which cannot be compared with ${backup.version}`);

  // The backup's own version may be unable to follow the network, and would get stuck again.
  const hasNetworkUpgraded = (await describeUpgradeSinceSet(config, backup, ctx.signal)) !== undefined;
  if (hasNetworkUpgraded) return DONE;

  return cannotTell(
    `Splice ${installed} is installed. Keep it if the network requires it, as after a synchronizer upgrade. To revert a failed upgrade of the node, install ${backup.version}`,
  );
}

/** The numbers of a version, without a suffix such as `-snapshot`. Undefined for a tag such as `latest`. */
const parseRelease = (version: string): string | undefined => /^\d+\.\d+\.\d+/.exec(version)?.[0];
