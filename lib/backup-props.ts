import { backupNodes } from '../src/config/backup-nodes.ts';
import { captureSources } from '../src/config/capture-sources.ts';
import { namedRegion } from '../src/config/named-region.ts';
import { nodeGroups } from '../src/config/node-groups.ts';
import { NotOnAws, whyNotOnAws } from '../src/config/not-on-aws.ts';
import type { Config } from '../src/config/schema.ts';
import type { LockPolicy } from '../src/core/object-lock.ts';
import { defaultKeep, snapshotNodes } from '../src/core/snapshots/budget.ts';
import { listenersOf } from './alarms/topics.ts';
import { hasSnapshots } from './alarms/watched-nodes.ts';
import { awsPlaceOf } from './aws-place.ts';
import { secondPlaceOf } from './copies/second-vault-place.ts';
import { earlierKeys } from './earlier-keys.ts';
import type { GroupBackupProps } from './group-backup.ts';
import { hasMembers } from './members/delivery-stack.ts';
import { remarksOnCaptures, remarksOnMissingAws, remarksOnQuota } from './remarks.ts';

/** The props of one group of nodes, without those that come from the first group. */
export type GroupProps = Omit<GroupBackupProps, 'storage' | 'watch'> & { readonly group: number };

/**
 * The props for each group of a config's nodes. Only the first has those of the whole network. Without `retention`,
 * nodes with snapshots get one. Throws `NotOnAws`.
 */
export function backupProps(config: Config): readonly [GroupProps, ...GroupProps[]] {
  for (const node of config.nodes) {
    const why = whyNotOnAws(node);
    if (why !== undefined) throw new NotOnAws(node.name, why);
  }
  const { network, timeZone } = config;
  const inRds = snapshotNodes(backupNodes(config), captureSources(config));
  const keep = config.retention ?? defaultKeep(inRds);
  const retention = config.retention ?? (keep === undefined ? {} : { ...keep, onlyWithSnapshots: true as const });
  const [listeners, lock] = [listenersOf(config), lockOf(config)];
  const groups = nodeGroups(config);
  const snapshots = groups.some(({ captures }) => hasSnapshots(captures));
  const secondVault = secondPlaceOf(config);
  const copiedElsewhere = secondVault !== undefined;
  const members = hasMembers(config);
  const earlier = earlierKeys(config);
  const ofNetwork = {
    ...{ snapshots, secondVault, retained: config.aws?.retained, namedRegion: namedRegion(config) },
    ...(earlier.fingerprints.length > 0 && { earlierKeys: earlier.fingerprints }),
  };
  const ofAll = [...earlier.remarks, ...remarksOnMissingAws(config), ...remarksOnQuota(config, inRds, keep)];
  const [first, ...others] = groups.map((nodes, index) => {
    const shared = {
      aws: awsPlaceOf(config),
      network,
      timeZone,
      group: index + 1,
      retention,
      listeners,
      copiedElsewhere,
      members,
    };
    const remarks = [...remarksOnCaptures(nodes.captures), ...(index === 0 ? ofAll : [])];
    return { ...shared, ...(lock && { lock }), ...nodes, remarks, ...(index === 0 && ofNetwork) };
  });
  if (first === undefined) throw new RangeError('a network has at least one group of nodes, be it empty');
  return [first, ...others];
}

const lockOf = ({ aws }: Config): LockPolicy | undefined =>
  aws?.objectLock && {
    mode: aws.objectLock.mode === 'compliance' ? 'COMPLIANCE' : 'GOVERNANCE',
    recordDays: aws.objectLock.records,
    artifactDays: aws.objectLock.artifacts,
  };
