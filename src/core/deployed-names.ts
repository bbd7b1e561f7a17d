import type { Digest } from './canonical.ts';
import type { CaptureOrder } from './ports.ts';
import type { SnapshotKind } from './snapshots/snapshots.ts';

/*
 * What is called after a network and its nodes, in whatever account: whoever has the config finds it, and two networks
 * may share an account. No two different things may have one name, so none of these names can be read in two ways.
 * Names of a config are lower-case letters, digits and single hyphens: `_`, or a word with a capital letter, is never theirs.
 */

/**
 * A network's stacks: one for each group of nodes (the first has the vault), one for each chain, the second vault, the
 * delivery, the drills, and the members' API.
 */
type StackOf = 'Second' | 'Delivery' | 'Drills' | 'MemberApi' | { readonly group: number } | { readonly chain: string };

/** At most 82 of CloudFormation's 128 characters. Names are case-sensitive and have no `_`. */
export function stackName(network: string, of: StackOf): string {
  const parts = typeof of === 'string' ? [of] : 'chain' in of ? ['Chain', of.chain] : groupPart(of.group);
  return ['Ledgerhold', network, ...parts].join('-');
}

/** The stack of a second vault. `region` as in `regional`: the second vaults of two Regions may lie in one. */
export const secondStackName = (network: string, region?: string): string =>
  region === undefined ? stackName(network, 'Second') : ['Ledgerhold', network, 'Of', region, 'Second'].join('-');

/** The part of a name for a group of nodes. The first group has none, because most networks have only one. */
export const groupPart = (group: number): readonly string[] => (group === 1 ? [] : [`Group${group}`]);

const named = (network: string, ...parts: readonly string[]): string => [`ledgerhold-${network}`, ...parts].join('_');

/**
 * Roles and dashboards belong to an account, not to a Region. If a network is deployed in a further Region of its
 * account, these names there have the Region. `region` is undefined in the first one.
 */
const regional = (network: string, region: string | undefined, ...parts: readonly string[]): string =>
  named(network, ...(region === undefined ? [] : [region]), ...parts);

/** The state machine that backs up a group of a network's nodes. At most 80 characters, as Step Functions allows. */
export const backupMachineName = (network: string, group = 1): string => named(network, ...groupPart(group), 'Backup');

/** The state machine that exports one chain of a network. At most 76 characters. */
export const chainMachineName = (network: string, node: string): string => named(network, node);

/** The state machine that finds members with missing files and starts a delivery to each. At most 62 characters. */
export const deliveryMachineName = (network: string): string => named(network, 'Deliveries');

/** The state machine that delivers to one member. At most 60 characters. */
export const memberMachineName = (network: string): string => named(network, 'Delivery');

/** The state machine of a network's drills. At most 58 characters. */
export const drillMachineName = (network: string): string => named(network, 'Drills');

/**
 * An execution's name, the same within one minute: a second start while it runs does nothing. `nth` makes further names
 * in the same minute, for executions after one that has ended, or for a newer version of the member. At most 63
 * characters.
 */
export const memberExecutionName = (member: string, now: Date, nth = 1): string =>
  `${member}_${now.toISOString().slice(0, 16).replaceAll(/\W/g, '')}${nth === 1 ? '' : `_${nth}`}`;

export const memberAtWork = (executionArn: string): string => executionArn.replace(/^.*:/, '').replace(/_\w*$/, '');

/** `parts`: the resource and the alarm. At most 255 characters, as CloudWatch allows. */
export const alarmName = (network: string, ...parts: readonly string[]): string => named(network, ...parts);

export const dashboardName = (network: string, region?: string): string => regional(network, region);

/**
 * The role in the first vault's account that copies into the second vault. The other account names it, so the name is
 * fixed. At most 64 characters without a Region. No other role has a longer name.
 */
export const secondVaultRoleName = (network: string, region?: string): string =>
  regional(network, region, 'SecondVault');

/** The first account's role that shares snapshots and starts their copies. At most 64 characters. */
export const secondSnapshotsRoleName = (network: string, region?: string): string =>
  regional(network, region, 'SecondRds');

/** The second account's role that copies snapshots. The role above may assume it. At most 64 characters. */
export const snapshotKeeperRoleName = (network: string, region?: string): string =>
  regional(network, region, 'RdsKeeper');

/** The only role that adds files to members' buckets. Members' policies name it. At most 60 characters. */
export const deliveryRoleName = (network: string, region?: string): string => regional(network, region, 'Delivery');

/** Alias of the second vault's key. The key's id is known only in its own account and Region. */
export const secondVaultKeyAlias = (network: string, region?: string): string =>
  `alias/${regional(network, region, 'Second')}`;

/** Alias of a key that outlives its stack. The alias does not. `purpose` is also a tag of the key. */
export const keyAlias = (network: string, purpose: string): string => `alias/${named(network, purpose)}`;

/** The secret with a deployed node's current identities. Older ones are in the vault. */
export const identitiesSecretName = (network: string, node: string): string =>
  `ledgerhold/${network}/${node}/identities`;

/**
 * The prefix of all snapshots of a network or node. Retention, permissions and quotas use it together with the tags.
 * RDS allows only single hyphens, so each name comes after its length: no network's prefix begins with another's.
 */
export const snapshotPrefix = (network: string, node?: string): string =>
  `ledgerhold-${[network, ...(node === undefined ? [] : [node])].map(counted).join('')}`;

const counted = (name: string): string => `${name.length}-${name}-`;

/** What the name of an attempt's snapshot is made of. Its tags have the same. */
export type Attempt = Pick<CaptureOrder, 'network' | 'node' | 'slot' | 'fence' | 'component'>;

/**
 * Identifies one attempt's snapshot, the same at every call. A slot may have characters that RDS does not allow, so 16
 * digits of its SHA-256 are used. At most 255 characters, which RDS allows for the name of an instance's snapshot.
 */
export function snapshotId({ network, node, slot, fence, component }: Attempt, digest: Digest): string {
  const slotDigest = digest(new TextEncoder().encode(slot)).slice(0, 16);
  return `${snapshotPrefix(network, node)}${component}-${slotDigest}-${fence}`;
}

/** "Must contain from 1 to 63 letters, numbers, or hyphens" (CreateDBClusterSnapshot, RDS API reference). */
const LONGEST_OF_CLUSTER = 63;
/** Two attempts with the same digits are told apart by their tags, and the second one fails. */
const LEAST_DIGITS = 8;

/** The prefix of all snapshots of a node's clusters. It has only the network if both names are too long. */
export function clusterSnapshotPrefix(network: string, node: string): string {
  const ofNode = snapshotPrefix(network, node);
  return ofNode.length + LEAST_DIGITS <= LONGEST_OF_CLUSTER ? ofNode : snapshotPrefix(network);
}

/** The name of a snapshot in RDS: its id. If that is too long for a cluster, a digest of the id follows the prefix. */
export function snapshotName(kind: SnapshotKind, attempt: Attempt, digest: Digest): string {
  const id = snapshotId(attempt, digest);
  if (kind === 'instance' || id.length <= LONGEST_OF_CLUSTER) return id;
  const prefix = clusterSnapshotPrefix(attempt.network, attempt.node);
  return prefix + digest(new TextEncoder().encode(id)).slice(0, LONGEST_OF_CLUSTER - prefix.length);
}

/**
 * With the longest network name, this makes 62 characters. RDS documents a limit of 63 for copies of cluster snapshots.
 */
const COPY_DIGITS = 14;

/** Name of a snapshot's copy in the second account. Retention ignores copies, because no backup has such a name. */
export const snapshotCopyId = (network: string, reference: string): string =>
  `second-${network}-${reference.slice(0, COPY_DIGITS)}`;

/** Matches the names of all copies of one network, as an IAM pattern: `?` is one character. */
export const snapshotCopyPattern = (network: string): string => snapshotCopyId(network, '?'.repeat(COPY_DIGITS));
