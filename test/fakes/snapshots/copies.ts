import type { DBClusterSnapshot, DBSnapshot } from '@aws-sdk/client-rds';
import {
  assertCanCreateSnapshot,
  assertSnapshotSettled,
  buildClusterSnapshotNames,
  buildSnapshotNames,
  describeClusterSnapshot,
  describeSnapshot,
  getClusterSnapshot,
  getSnapshot,
  startLifecycle,
} from './snapshots.ts';
import { type Params, Refusal } from './wire.ts';
import {
  assertKeyEnabled,
  type ClusterSnapshot,
  type Handlers,
  type Lifecycle,
  parseIdParam,
  parseTags,
  type RdsState,
  requireParam,
  requireResource,
  type Snapshot,
} from './world.ts';

/** The calls that share and copy snapshots, between accounts and Regions too; what they do is in `rds.md`. */
export const copyCalls: Handlers = {
  CopyDBSnapshot: (params, world) => {
    const id = parseIdParam(params, 'TargetDBSnapshotIdentifier');
    assertCanCreateSnapshot(world, world.snapshots, id, 'DBSnapshotAlreadyExists', 'SnapshotQuotaExceeded');
    const arn = requireParam(params, 'SourceDBSnapshotIdentifier');
    const at = resolveSourceAccount(world, arn, 'DBSnapshotNotFound');
    const from = requireResource(
      at.snapshots,
      parseIdParam(params, 'SourceDBSnapshotIdentifier'),
      'DBSnapshotNotFound',
      'DBSnapshot',
    );
    assertSnapshotSettled(at, from, 'InvalidDBSnapshotState');
    const { shape } = from;
    const key = resolveCopyKey(world, at, params, { key: shape.KmsKeyId, encrypted: shape.Encrypted === true });
    const about = at === world ? {} : { SourceDBSnapshotIdentifier: shape.DBSnapshotArn };
    const tags = { TagList: resolveCopyTags(world, at, params, shape.TagList) };
    const copy: DBSnapshot = { ...shape, ...buildSnapshotNames(world, id), ...about, ...tags, ...key };
    const { course, madeAt } = startLifecycle(world, id);
    const isSourceDeleted = () => at.snapshots.get(shape.DBSnapshotIdentifier ?? '') !== from;
    world.snapshots.set(id, {
      shape: { ...copy, SnapshotCreateTime: world.now() },
      madeAt,
      course: withCopyStatus(course, isSourceDeleted),
    });
    return { DBSnapshot: describeSnapshot(world, requireResource(world.snapshots, id, '', '')) };
  },
  CopyDBClusterSnapshot: (params, world) => {
    const id = parseIdParam(params, 'TargetDBClusterSnapshotIdentifier');
    const taken = world.clusterSnapshots;
    assertCanCreateSnapshot(world, taken, id, 'DBClusterSnapshotAlreadyExistsFault', 'SnapshotQuotaExceeded');
    const arn = requireParam(params, 'SourceDBClusterSnapshotIdentifier');
    const code = 'DBClusterSnapshotNotFoundFault';
    const at = resolveSourceAccount(world, arn, code);
    const named = parseIdParam(params, 'SourceDBClusterSnapshotIdentifier');
    const from = requireResource(at.clusterSnapshots, named, code, 'DBClusterSnapshot');
    assertSnapshotSettled(at, from, 'InvalidDBClusterSnapshotStateFault');
    const { shape } = from;
    const encrypted = shape.StorageEncrypted === true;
    if (!encrypted && 'KmsKeyId' in params) throw new Refusal('InvalidParameterCombination', 'It is not encrypted.');
    const key = resolveCopyKey(world, at, params, { key: shape.KmsKeyId, encrypted });
    const about = at === world ? {} : { SourceDBClusterSnapshotArn: shape.DBClusterSnapshotArn };
    const tags = { TagList: resolveCopyTags(world, at, params, shape.TagList) };
    const copy: DBClusterSnapshot = { ...shape, ...buildClusterSnapshotNames(world, id), ...about, ...tags, ...key };
    const { course, madeAt } = startLifecycle(world, id);
    const isSourceDeleted = () => at.clusterSnapshots.get(named) !== from;
    taken.set(id, {
      shape: { ...copy, SnapshotCreateTime: world.now() },
      madeAt,
      course: withCopyStatus(course, isSourceDeleted),
    });
    return { DBClusterSnapshot: describeClusterSnapshot(world, requireResource(taken, id, '', '')) };
  },
  ModifyDBSnapshotAttribute: (params, world) => {
    const snapshot = getSnapshot(params, world);
    assertSnapshotSettled(world, snapshot, 'InvalidDBSnapshotState');
    share(world, params, snapshot, snapshot.shape.DBSnapshotArn ?? '');
    return copyCalls['DescribeDBSnapshotAttributes']?.(params, world) ?? {};
  },
  ModifyDBClusterSnapshotAttribute: (params, world) => {
    const snapshot = getClusterSnapshot(params, world);
    assertSnapshotSettled(world, snapshot, 'InvalidDBClusterSnapshotStateFault');
    share(world, params, snapshot, snapshot.shape.DBClusterSnapshotArn ?? '');
    return copyCalls['DescribeDBClusterSnapshotAttributes']?.(params, world) ?? {};
  },
  DescribeDBSnapshotAttributes: (params, world) => {
    const { DBSnapshotIdentifier, DBSnapshotArn: arn } = getSnapshot(params, world).shape;
    const DBSnapshotAttributes = [{ AttributeName: 'restore', AttributeValues: listSharedAccounts(world, arn) }];
    return { DBSnapshotAttributesResult: { DBSnapshotIdentifier, DBSnapshotAttributes } };
  },
  DescribeDBClusterSnapshotAttributes: (params, world) => {
    const { DBClusterSnapshotIdentifier, DBClusterSnapshotArn: arn } = getClusterSnapshot(params, world).shape;
    const DBClusterSnapshotAttributes = [{ AttributeName: 'restore', AttributeValues: listSharedAccounts(world, arn) }];
    return { DBClusterSnapshotAttributesResult: { DBClusterSnapshotIdentifier, DBClusterSnapshotAttributes } };
  },
};

const listSharedAccounts = (world: RdsState, arn = ''): string[] => [...(world.shared.get(arn) ?? [])].sort();

/** Returns the RDS state of the ARN's account and Region. A plain identifier refers to `world` itself. */
function resolveSourceAccount(world: RdsState, arn: string, code: string): RdsState {
  const [, , , region, account] = arn.split(':');
  if (region === undefined || (region === world.region && account === world.account)) return world;
  const at = world.elsewhere.find((each) => each.region === region && each.account === account);
  const open = at?.account === world.account || at?.shared.get(arn)?.has(world.account) === true;
  if (at === undefined || !open) throw new Refusal(code, `${arn} not found.`, 404);
  return at;
}

function resolveCopyKey(
  world: RdsState,
  at: RdsState,
  params: Params,
  { key, encrypted }: { readonly key: string | undefined; readonly encrypted: boolean },
) {
  const asked = typeof params['KmsKeyId'] === 'string' ? params['KmsKeyId'] : undefined;
  const foreign = at.account !== world.account;
  if (foreign && encrypted && asked === undefined) {
    throw new Refusal('InvalidParameterCombination', 'A shared encrypted snapshot is copied with a key of your own.');
  }
  if (foreign && key !== undefined && at.closedKeys.has(key)) throw createKeyAccessError(key);
  if (at.region !== world.region && !('PreSignedUrl' in params)) {
    throw new Refusal('MissingParameter', 'The request must contain the parameter PreSignedUrl.');
  }
  assertKeyEnabled(at, key);
  const meant = asked ?? key;
  assertKeyEnabled(world, meant);
  const [, , , region = world.region] = meant?.split(':') ?? [];
  if (meant !== undefined && region !== world.region) throw createKeyAccessError(meant);
  return { KmsKeyId: meant };
}

const createKeyAccessError = (key: string): Refusal =>
  new Refusal('KMSKeyNotAccessibleFault', `The KMS key ${key} does not exist, is not enabled or is not yours to use.`);

const resolveCopyTags = (world: RdsState, at: RdsState, params: Params, tags: DBSnapshot['TagList'] = []) =>
  'Tags' in params || params['CopyTags'] !== 'true' || at.account !== world.account ? parseTags(params) : [...tags];

const withCopyStatus =
  (course: Lifecycle, isSourceDeleted: () => boolean): Lifecycle =>
  (seconds) => {
    const now = course(seconds);
    if (now.status !== 'creating') return now;
    return { ...now, status: isSourceDeleted() ? 'failed' : 'copying' };
  };

function share(world: RdsState, params: Params, { shape }: Snapshot | ClusterSnapshot, arn: string): void {
  if (requireParam(params, 'AttributeName') !== 'restore')
    throw new Refusal('InvalidParameterValue', 'Only restore is known.');
  if (shape.KmsKeyId !== undefined && world.defaultKeys.has(shape.KmsKeyId)) {
    throw new Refusal('InvalidParameterValue', 'A snapshot that is encrypted with the default key cannot be shared.');
  }
  const listed = (name: string) => (params[name] ?? []) as readonly string[];
  const accounts = new Set([...listSharedAccounts(world, arn), ...listed('ValuesToAdd')]);
  for (const each of listed('ValuesToRemove')) accounts.delete(each);
  if (accounts.size > 20) throw new Refusal('SharedSnapshotQuotaExceeded', 'It is shared with 20 accounts already.');
  world.shared.set(arn, accounts);
}
