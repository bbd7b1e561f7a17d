import type { Digest } from '../canonical.ts';
import type { CaptureOrder } from '../ports.ts';
import type { SnapshotKind } from '../snapshots/snapshots.ts';

/*
 * AWS resource names, derived from network and node names so that the config is enough to find a resource. Two
 * networks may share an account, so the names must be unambiguous. Names in a config have only lower-case letters,
 * digits and single hyphens, which makes `_` and capitalized words safe separators.
 */

/**
 * A network's stacks: one for each group of nodes (the first has the vault), one for each chain, the second vault, the
 * delivery, the drills, the reports, and the members' API.
 */
type StackKind =
  'Second' | 'Delivery' | 'Drills' | 'MemberApi' | 'Reports' | { readonly group: number } | { readonly chain: string };

/** Builds a stack name of at most 82 characters. CloudFormation allows 128, is case-sensitive and forbids `_`. */
export function getStackName(network: string, stackKind: StackKind): string {
  const parts =
    typeof stackKind === 'string'
      ? [stackKind]
      : 'chain' in stackKind
        ? ['Chain', stackKind.chain]
        : getGroupNamePart(stackKind.group);
  return ['Ledgerhold', network, ...parts].join('-');
}

/** Names a second vault's stack. `region` keeps the names distinct if two deployments use the same second Region. */
export const getSecondVaultStackName = (network: string, region?: string): string =>
  region === undefined ? getStackName(network, 'Second') : ['Ledgerhold', network, 'Of', region, 'Second'].join('-');

/** The part of a name for a group of nodes. The first group has none, because most networks have only one. */
export const getGroupNamePart = (groupNumber: number): readonly string[] =>
  groupNumber === 1 ? [] : [`Group${groupNumber}`];

const buildResourceName = (network: string, ...parts: readonly string[]): string =>
  [`ledgerhold-${network}`, ...parts].join('_');

/**
 * Builds the name of a role or dashboard, which are global to an account. If a network is deployed in an additional
 * Region of the same account, the name includes that Region. `region` is undefined for the first Region.
 */
const buildRegionalName = (network: string, region: string | undefined, ...parts: readonly string[]): string =>
  buildResourceName(network, ...(region === undefined ? [] : [region]), ...parts);

/** The stack output with the deployment's config. */
export const CONFIG_OUTPUT = 'LedgerholdConfig';

/** The state machine that backs up a group of a network's nodes. At most 80 characters, as Step Functions allows. */
export const getBackupMachineName = (network: string, groupNumber = 1): string =>
  buildResourceName(network, ...getGroupNamePart(groupNumber), 'Backup');

/** The state machine that exports one chain of a network. At most 76 characters. */
export const getChainMachineName = (network: string, node: string): string => buildResourceName(network, node);

/** The state machine that finds members with missing files and starts a delivery to each. At most 62 characters. */
export const getDeliveryDispatchMachineName = (network: string): string => buildResourceName(network, 'Deliveries');

/** The state machine that delivers to one member. At most 60 characters. */
export const getMemberDeliveryMachineName = (network: string): string => buildResourceName(network, 'Delivery');

/** The recovery workflow. Its name lacks the prefix of the others, which `grantBackup` may start. */
export const getRecoveryMachineName = (network: string): string => `ledgerhold-${network}-Recovery`;

/** The state machine of a network's drills. At most 58 characters. */
export const getDrillMachineName = (network: string): string => buildResourceName(network, 'Drills');

/** The state machine of the drills that run in Fargate. At most 62 characters. */
export const getDrillTaskMachineName = (network: string): string => buildResourceName(network, 'DrillTasks');

/**
 * Builds an execution name that is stable within one minute, so a duplicate start is a no-op while the first runs.
 * A number above 1 gives another name in that minute: after an execution has ended, or for a newer member version.
 * At most 63 characters.
 */
export const buildMemberExecutionName = (member: string, now: Date, numberWithinMinute = 1): string =>
  `${member}_${now.toISOString().slice(0, 16).replaceAll(/\W/g, '')}${numberWithinMinute === 1 ? '' : `_${numberWithinMinute}`}`;

export const parseMemberIdFromExecutionArn = (executionArn: string): string =>
  executionArn.replace(/^.*:/, '').replace(/_\w*$/, '');

/** `parts`: the resource and the alarm. At most 255 characters, as CloudWatch allows. */
export const getAlarmName = (network: string, ...parts: readonly string[]): string =>
  buildResourceName(network, ...parts);

/** The names of a network's alarms and state machines begin with this, and those of no other network. */
export const getNamePrefix = (network: string): string => buildResourceName(network, '');

export const getDashboardName = (network: string, region?: string): string => buildRegionalName(network, region);

/**
 * The role in the first vault's account that copies into the second vault. The other account names it, so the name is
 * fixed. At most 64 characters without a Region. No other role has a longer name.
 */
export const getSecondVaultRoleName = (network: string, region?: string): string =>
  buildRegionalName(network, region, 'SecondVault');

/** The first account's role that shares snapshots and starts their copies. At most 64 characters. */
export const getSnapshotSharingRoleName = (network: string, region?: string): string =>
  buildRegionalName(network, region, 'SecondRds');

/** The second account's role that copies snapshots, assumed by the sharing role. At most 64 characters. */
export const getSecondAccountCopyRoleName = (network: string, region?: string): string =>
  buildRegionalName(network, region, 'RdsKeeper');

/** The only role that adds files to members' buckets. Members' policies name it. At most 60 characters. */
export const getDeliveryRoleName = (network: string, region?: string): string =>
  buildRegionalName(network, region, 'Delivery');

/** Alias of the second vault's key. The key's id is known only in its own account and Region. */
export const getSecondVaultKeyAlias = (network: string, region?: string): string =>
  `alias/${buildRegionalName(network, region, 'Second')}`;

/** Alias of a retained KMS key. The key outlives its stack, but the alias does not. `purpose` is also a key tag. */
export const getKeyAlias = (network: string, purpose: string): string => `alias/${buildResourceName(network, purpose)}`;

/** Of a name that is taken, CloudFormation says only that it exists. So this one and the next carry their remedy. */
export const getNewVaultAlias = (network: string): string =>
  `${getKeyAlias(network, 'Guard')}/if-this-exists-add-the-prop-adoptedVault`;

export const getBesideSecondVaultAlias = (network: string, bucket: string): string =>
  `${getKeyAlias(network, 'Guard')}/${bucket.replaceAll('.', '_')}/if-this-exists-run-ledgerhold-init--take-over`;

/** The secret with a deployed node's current identities. Older ones are in the vault. */
export const getIdentitiesSecretName = (network: string, node: string): string =>
  `ledgerhold/${network}/${node}/identities`;

export const getTokenSecretName = (network: string, node: string): string => `ledgerhold/${network}/${node}/token`;

export const isTokenSecretName = (name: unknown): boolean =>
  typeof name === 'string' && /^ledgerhold\/[^/]+\/[^/]+\/token$/.test(name);

/**
 * The prefix of all snapshots of a network or node. Retention, permissions and quotas use it together with the tags.
 * RDS allows only single hyphens, so each name comes after its length: no network's prefix begins with another's.
 */
export const getSnapshotPrefix = (network: string, node?: string): string =>
  `ledgerhold-${[network, ...(node === undefined ? [] : [node])].map(prefixNameWithLength).join('')}`;

const prefixNameWithLength = (name: string): string => `${name.length}-${name}-`;

/** The fields that make up the name and the tags of an attempt's snapshot. */
export type CaptureAttempt = Pick<CaptureOrder, 'network' | 'node' | 'slot' | 'fence' | 'component'>;

/**
 * Identifies one attempt's snapshot, the same at every call. A slot may have characters that RDS does not allow, so 16
 * digits of its SHA-256 are used. At most 255 characters, which RDS allows for the name of an instance's snapshot.
 */
export function buildSnapshotId({ network, node, slot, fence, component }: CaptureAttempt, digest: Digest): string {
  const slotDigest = digest(new TextEncoder().encode(slot)).slice(0, 16);
  return `${getSnapshotPrefix(network, node)}${component}-${slotDigest}-${fence}`;
}

/** "Must contain from 1 to 63 letters, numbers, or hyphens" (CreateDBClusterSnapshot, RDS API reference). */
const MAX_CLUSTER_SNAPSHOT_NAME_LENGTH = 63;
/** The fewest digest digits in a cluster snapshot's name. Tags reveal a collision, and the second attempt fails. */
const MIN_DIGEST_DIGITS = 8;

/** The prefix of all snapshots of a node's clusters. It has only the network if both names are too long. */
export function getClusterSnapshotPrefix(network: string, node: string): string {
  const nodePrefix = getSnapshotPrefix(network, node);
  return nodePrefix.length + MIN_DIGEST_DIGITS <= MAX_CLUSTER_SNAPSHOT_NAME_LENGTH
    ? nodePrefix
    : getSnapshotPrefix(network);
}

/** The name of a snapshot in RDS: its id. If that is too long for a cluster, a digest of the id follows the prefix. */
export function buildSnapshotName(kind: SnapshotKind, attempt: CaptureAttempt, digest: Digest): string {
  const id = buildSnapshotId(attempt, digest);
  if (kind === 'instance' || id.length <= MAX_CLUSTER_SNAPSHOT_NAME_LENGTH) return id;
  const prefix = getClusterSnapshotPrefix(attempt.network, attempt.node);
  return prefix + digest(new TextEncoder().encode(id)).slice(0, MAX_CLUSTER_SNAPSHOT_NAME_LENGTH - prefix.length);
}

/**
 * Digest digits in a snapshot copy's name. With the longest network name, the name has 62 characters; RDS allows 63 for
 * copies of cluster snapshots.
 */
const COPY_DIGITS = 14;

/** Name of a snapshot's copy in the second account. Retention ignores copies, because no backup has such a name. */
export const buildSnapshotCopyId = (network: string, reference: string): string =>
  `second-${network}-${reference.slice(0, COPY_DIGITS)}`;

/** Matches the names of all copies of one network, as an IAM pattern: `?` is one character. */
export const getSnapshotCopyPattern = (network: string): string =>
  buildSnapshotCopyId(network, '?'.repeat(COPY_DIGITS));

/**
 * Begins with the network's prefix, which the second account may copy from. In the name of a backup's snapshot, a number
 * or a digest follows that prefix.
 */
export const getIntermediateCopyPrefix = (network: string): string => `${getSnapshotPrefix(network)}via-`;

/** A long network name leaves fewer digits. Few of these copies exist at a time, and tags reveal a collision. */
export const buildIntermediateCopyId = (network: string, reference: string): string =>
  (getIntermediateCopyPrefix(network) + reference.slice(0, COPY_DIGITS)).slice(0, MAX_CLUSTER_SNAPSHOT_NAME_LENGTH);

/** The second vault's policy names this role. */
export const getReportRoleName = (network: string, region?: string): string =>
  buildRegionalName(network, region, 'Report');

/** The role that reads backups back. The second vault's policies name it. */
export const getReadBackRoleName = (network: string, region?: string): string =>
  buildRegionalName(network, region, 'ReadBack');
