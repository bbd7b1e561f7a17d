import { findLongCopyQueues } from '#config/aws/copy-queue.ts';
import { getRegionIfUsedInNames } from '#config/aws/named-region.ts';
import { groupNodesIntoStacks } from '#config/aws/node-groups.ts';
import { findAwsProblems } from '#config/aws/problems.ts';
import { decideRefusals } from '#config/aws/recovery-mark.ts';
import { listSharedServers } from '#config/aws/shared-servers.ts';
import { getDeclaredQuotas, getSnapshotRetention, listRdsNodes } from '#config/aws/snapshots.ts';
import { getFunctionNeeds } from '#config/aws/vpc-needs.ts';
import { listMachineAccess, listWatchedMachines } from '#config/aws/watched-machines.ts';
import { hasRdsSnapshotSources, listSourceNodes } from '#config/aws/watched-nodes.ts';
import { isChainNode } from '#config/order.ts';
import { isPlaceholder } from '#config/placeholders.ts';
import type { Config } from '#config/schema.ts';
import { isMachineNode } from '#config/sections/machines.ts';
import { explainAwsUnsupported, NotOnAws } from '#config/sections/not-on-aws.ts';
import { getBackupNodes } from '#config/sets/backup-nodes.ts';
import { getErrorMessage } from '#core/errors.ts';
import { countNextSnapshots } from '#core/retention/snapshot-budget.ts';
import { toLockPolicy } from '#core/storage/object-lock.ts';
import { listTimeZoneWarnings } from '#core/time/zone-abbreviations.ts';
import { createAgeEncryption } from '#io/crypto/age.ts';
import { selectRetainPolicy } from '#lambdas/retain-node/contract.ts';
import { getAlarmListeners } from '../alarms/topics.ts';
import { getAwsTarget } from '../app/aws-target.ts';
import { loadEarlierKeyFingerprints } from '../app/earlier-keys.ts';
import { listMissingAwsSectionWarnings, listSnapshotQuotaRemarks, type Remark, toRemark } from '../app/remarks.ts';
import type { ChainBackupProps } from '../chain/backup.ts';
import { listChainNodes } from '../chain/nodes.ts';
import { hasMembersWithAwsAccount } from '../members/list.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { buildRecoveryScope } from '../recovery/scope.ts';
import { toReleasedProps } from '../sets/retention-props.ts';
import { selectFunctionSettings } from '../steps/function-settings.ts';
import { getSecondVaultLocation } from '../storage/second-vault-location.ts';
import type { GroupBackupProps } from './group-backup.ts';

/** The backup props of one group of nodes, without the vault and watchdog, which the first group's backup creates. */
export type GroupProps = Omit<GroupBackupProps, 'storage' | 'watch'> & { readonly group: number };

/**
 * Builds the props for each group of a config's nodes. Only the first group gets the network-wide props. If the config
 * has no `retention`, nodes with snapshots get a default one. Throws `NotOnAws` or `PropsInvalid`.
 */
export function buildBackupProps(config: Config): readonly [GroupProps, ...GroupProps[]] {
  // It names production's account and stacks.
  if (config.rehearsal === true)
    throw new PropsInvalid('this config is for a rehearsal', 'Deploy from the config or app of production.');
  for (const node of config.nodes) {
    const why = explainAwsUnsupported(node);
    if (why !== undefined) throw new NotOnAws(node.name, why);
  }
  const { network, timeZone } = config;
  const keep = getSnapshotRetention(config);
  const retention = config.retention ?? (keep === undefined ? {} : { ...keep, onlyWithSnapshots: true as const });
  const listeners = getAlarmListeners(config);
  const lock = toLockPolicy(config.aws?.objectLock, 'deployed');
  const groups = groupNodesIntoStacks(config);
  const snapshots = groups.some(({ captures }) => hasRdsSnapshotSources(captures));
  const sources = listSourceNodes(getBackupNodes(config));
  const secondVault = getSecondVaultLocation(config);
  const rdsNodes = listRdsNodes(config);
  const members = hasMembersWithAwsAccount(config);
  const earlier = loadEarlierKeyFingerprints(config);
  const { recipients, remarks: recipientRemarks } = listUsableRecipients(config);
  const functionSettings = selectFunctionSettings(config);
  const networkProps = {
    firstChain: config.nodes.find(isChainNode)?.name,
    ...(config.nodes.some(isMachineNode) && {
      machines: listWatchedMachines(config),
      machineAccess: listMachineAccess(config),
    }),
    snapshots,
    snapshotQuotas: getDeclaredQuotas(config),
    secondVault,
    reservedSnapshots: countNextSnapshots(rdsNodes),
    ...(config.aws?.recoveryWorkflow === true && { recovery: buildRecoveryScope(config) }),
    ...(config.aws?.vpc && { functionNeeds: getFunctionNeeds(config) }),
    retained: config.aws?.retained,
    serverSideEncryption: config.aws?.serverSideEncryption,
    readBackBytesPerDay: config.readBack?.perDay,
    secondRetention: config.secondVault?.retention,
    ...toReleasedProps(selectRetainPolicy(config)),
    namedRegion: getRegionIfUsedInNames(config),
    ...(earlier.fingerprints.length > 0 && { earlierKeys: earlier.fingerprints }),
  };
  const networkRemarks = [
    ...earlier.remarks,
    ...recipientRemarks,
    ...listTimeZoneWarnings(timeZone).map((text) => ({ id: 'ledgerhold:time-zone', text, warns: true })),
    ...listMissingAwsSectionWarnings(config),
    ...listSnapshotQuotaRemarks(config, rdsNodes, keep),
    ...findLongCopyQueues(config).map((problem) => ({ ...toRemark(problem), warns: false })),
  ];
  // A node's problem is reported in its own stack, and all others in the first.
  const problemsByGroup = Map.groupBy(findAwsProblems(config, { isDeploying: true }), ({ subject }) =>
    Math.max(
      0,
      groups.findIndex(({ captures }) => Object.hasOwn(captures, subject)),
    ),
  );
  const [first, ...others] = groups.map((nodes, index) => {
    const shared = {
      aws: getAwsTarget(config),
      network,
      timeZone,
      group: index + 1,
      refusals: decideRefusals(config, new Date()),
      retention,
      listeners,
      members,
      recipients,
      functionSettings,
      ...(sources.length > 0 && { sources }),
      snapshotTags: config.aws?.tags,
      sharedServers: listSharedServers(config, Object.keys(nodes.captures)),
    };
    const remarks = [...(problemsByGroup.get(index) ?? []).map(toRemark), ...(index === 0 ? networkRemarks : [])];
    return { ...shared, lock, ...nodes, remarks, ...(index === 0 && networkProps) };
  });
  if (first === undefined) throw new RangeError('a network has at least one group of nodes, be it empty');
  return [first, ...others];
}

/** Builds the props for each chain of a config. Throws `RpcOutOfReach`. */
export function buildChainProps(config: Config): Omit<ChainBackupProps, 'storage' | 'watch'>[] {
  const { network, timeZone } = config;
  const shared = { network, timeZone, members: hasMembersWithAwsAccount(config), aws: getAwsTarget(config) };
  const groups = groupNodesIntoStacks(config).length;
  return listChainNodes(config).map((chain, n) => ({ ...shared, chain, group: groups + 1 + n }));
}

/** The config's age recipients that a Lambda can encrypt to, and a refusal of each other one. */
function listUsableRecipients({ encryption, secondVault }: Pick<Config, 'encryption' | 'secondVault'>): {
  readonly recipients: readonly string[] | undefined;
  readonly remarks: readonly Remark[];
} {
  // The unedited example has no recipient either, and may be synthesized.
  const isExample = isPlaceholder(secondVault?.s3?.bucket ?? '');
  const usable: string[] = [];
  const remarks: Remark[] = [];
  for (const recipient of encryption === 'none' ? [] : (encryption.recipients ?? [])) {
    try {
      createAgeEncryption([recipient]);
      usable.push(recipient);
    } catch (error) {
      const text = `${getErrorMessage(error)}, so it will open no backup. Correct the prop \`recipients\`, or the config key \`encryption.recipients\`.`;
      remarks.push({ id: 'ledgerhold:recipient', text, warns: true, refuses: !isExample });
    }
  }
  return { recipients: usable.length === 0 ? undefined : usable, remarks };
}
