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
  isUnfinished,
  startLifecycle,
} from './snapshots.ts';
import {
  assertKeyEnabled,
  type ClusterSnapshot,
  getStatus,
  type Handlers,
  type Lifecycle,
  parseIdParam,
  parseTags,
  type RdsState,
  requireParam,
  requireResource,
  type Snapshot,
} from './state.ts';
import { type Params, Refusal } from './wire.ts';

/** The calls that share and copy snapshots, between accounts and Regions too; what they do is in `rds.md`. */
export const copyCalls: Handlers = {
  CopyDBSnapshot: (params, state) => {
    const id = parseIdParam(params, 'TargetDBSnapshotIdentifier');
    assertCanCreateSnapshot(state, state.snapshots, id, 'DBSnapshotAlreadyExists', 'SnapshotQuotaExceeded');
    const arn = requireParam(params, 'SourceDBSnapshotIdentifier');
    const at = resolveSourceAccount(state, arn, 'DBSnapshotNotFound');
    const from = requireResource(
      at.snapshots,
      parseIdParam(params, 'SourceDBSnapshotIdentifier'),
      'DBSnapshotNotFound',
      'DBSnapshot',
    );
    assertSnapshotSettled(at, from, 'InvalidDBSnapshotState');
    assertBelowCopyLimit(state, state.snapshots, 20);
    const { shape } = from;
    const key = resolveCopyKey(state, at, params, { key: shape.KmsKeyId, encrypted: shape.Encrypted === true });
    const about = at === state ? {} : { SourceDBSnapshotIdentifier: shape.DBSnapshotArn };
    const tags = { TagList: resolveCopyTags(state, at, params, shape.TagList) };
    const copy: DBSnapshot = { ...shape, ...buildSnapshotNames(state, id), ...about, ...tags, ...key };
    const { course, madeAt } = startLifecycle(state, id);
    const isSourceDeleted = () => at.snapshots.get(shape.DBSnapshotIdentifier ?? '') !== from;
    state.snapshots.set(id, {
      shape: { ...copy, SnapshotType: 'manual', SnapshotCreateTime: state.now() },
      madeAt,
      isCopy: true,
      course: withCopyStatus(course, isSourceDeleted, (percent) =>
        percent === 0 && at.region !== state.region ? 'pending' : 'creating',
      ),
    });
    return { DBSnapshot: describeSnapshot(state, requireResource(state.snapshots, id, '', '')) };
  },
  CopyDBClusterSnapshot: (params, state) => {
    const id = parseIdParam(params, 'TargetDBClusterSnapshotIdentifier');
    const taken = state.clusterSnapshots;
    assertCanCreateSnapshot(state, taken, id, 'DBClusterSnapshotAlreadyExistsFault', 'SnapshotQuotaExceeded');
    const arn = requireParam(params, 'SourceDBClusterSnapshotIdentifier');
    const code = 'DBClusterSnapshotNotFoundFault';
    const at = resolveSourceAccount(state, arn, code);
    const named = parseIdParam(params, 'SourceDBClusterSnapshotIdentifier');
    const from = requireResource(at.clusterSnapshots, named, code, 'DBClusterSnapshot');
    assertSnapshotSettled(at, from, 'InvalidDBClusterSnapshotStateFault');
    const { shape } = from;
    if (shape.Engine?.startsWith('aurora') !== true)
      throw new Refusal('InvalidParameterValue', 'A snapshot of a Multi-AZ DB cluster cannot be copied.');
    assertBelowCopyLimit(state, taken, 5);
    const encrypted = shape.StorageEncrypted === true;
    if (!encrypted && 'KmsKeyId' in params) throw new Refusal('InvalidParameterCombination', 'It is not encrypted.');
    const key = resolveCopyKey(state, at, params, { key: shape.KmsKeyId, encrypted });
    const about = { SourceDBClusterSnapshotArn: shape.DBClusterSnapshotArn };
    const tags = { TagList: resolveCopyTags(state, at, params, shape.TagList) };
    const copy: DBClusterSnapshot = { ...shape, ...buildClusterSnapshotNames(state, id), ...about, ...tags, ...key };
    const { course, madeAt } = startLifecycle(state, id);
    const isSourceDeleted = () => at.clusterSnapshots.get(named) !== from;
    taken.set(id, {
      shape: { ...copy, SnapshotType: 'manual', DbClusterResourceId: undefined },
      madeAt,
      isCopy: true,
      course: withCopyStatus(course, isSourceDeleted, () => 'copying'),
    });
    return { DBClusterSnapshot: describeClusterSnapshot(state, requireResource(taken, id, '', '')) };
  },
  ModifyDBSnapshotAttribute: (params, state) => {
    const snapshot = getSnapshot(params, state);
    assertSnapshotSettled(state, snapshot, 'InvalidDBSnapshotState');
    share(state, params, snapshot, snapshot.shape.DBSnapshotArn ?? '');
    return copyCalls['DescribeDBSnapshotAttributes']?.(params, state) ?? {};
  },
  ModifyDBClusterSnapshotAttribute: (params, state) => {
    const snapshot = getClusterSnapshot(params, state);
    assertSnapshotSettled(state, snapshot, 'InvalidDBClusterSnapshotStateFault');
    share(state, params, snapshot, snapshot.shape.DBClusterSnapshotArn ?? '');
    return copyCalls['DescribeDBClusterSnapshotAttributes']?.(params, state) ?? {};
  },
  DescribeDBSnapshotAttributes: (params, state) => {
    const { DBSnapshotIdentifier, DBSnapshotArn: arn } = getSnapshot(params, state).shape;
    const DBSnapshotAttributes = [{ AttributeName: 'restore', AttributeValues: listSharedAccounts(state, arn) }];
    return { DBSnapshotAttributesResult: { DBSnapshotIdentifier, DBSnapshotAttributes } };
  },
  DescribeDBClusterSnapshotAttributes: (params, state) => {
    const { DBClusterSnapshotIdentifier, DBClusterSnapshotArn: arn } = getClusterSnapshot(params, state).shape;
    const DBClusterSnapshotAttributes = [{ AttributeName: 'restore', AttributeValues: listSharedAccounts(state, arn) }];
    return { DBClusterSnapshotAttributesResult: { DBClusterSnapshotIdentifier, DBClusterSnapshotAttributes } };
  },
};

function assertBelowCopyLimit(
  state: RdsState,
  all: ReadonlyMap<string, Snapshot | ClusterSnapshot>,
  limit: number,
): void {
  const running = [...all.values()].filter(
    (each) => each.isCopy === true && isUnfinished(getStatus(state, each).status),
  );
  if (running.length >= limit) throw new Refusal('SnapshotQuotaExceeded', `Cannot copy more than ${limit} snapshots.`);
}

const listSharedAccounts = (state: RdsState, arn = ''): string[] => [...(state.shared.get(arn) ?? [])].sort();

/** Returns the RDS state of the ARN's account and Region. A plain identifier refers to `state` itself. */
function resolveSourceAccount(state: RdsState, arn: string, code: string): RdsState {
  const [, , , region, account] = arn.split(':');
  if (region === undefined || (region === state.region && account === state.account)) return state;
  const at = state.elsewhere.find((each) => each.region === region && each.account === account);
  const open = at?.account === state.account || at?.shared.get(arn)?.has(state.account) === true;
  if (at === undefined || !open) throw new Refusal(code, `${arn} not found.`, 404);
  return at;
}

function resolveCopyKey(
  state: RdsState,
  at: RdsState,
  params: Params,
  { key, encrypted }: { readonly key: string | undefined; readonly encrypted: boolean },
) {
  const asked = typeof params['KmsKeyId'] === 'string' ? params['KmsKeyId'] : undefined;
  const foreign = at.account !== state.account;
  if (foreign && encrypted && asked === undefined) {
    throw new Refusal('InvalidParameterCombination', 'A shared encrypted snapshot is copied with a key of your own.');
  }
  if (foreign && key !== undefined && (at.closedKeys.has(key) || at.defaultKeys.has(key)))
    throw createKeyAccessError(key);
  if (at.region !== state.region && !('PreSignedUrl' in params)) {
    throw new Refusal('MissingParameter', 'The request must contain the parameter PreSignedUrl.');
  }
  assertKeyEnabled(at, key);
  const meant = asked ?? key;
  assertKeyEnabled(state, meant);
  const [, , , region = state.region] = meant?.split(':') ?? [];
  if (meant !== undefined && region !== state.region) throw createKeyAccessError(meant);
  return { KmsKeyId: meant };
}

const createKeyAccessError = (key: string): Refusal =>
  new Refusal('KMSKeyNotAccessibleFault', `The KMS key ${key} does not exist, is not enabled or is not yours to use.`);

const resolveCopyTags = (state: RdsState, at: RdsState, params: Params, tags: DBSnapshot['TagList'] = []) =>
  'Tags' in params || params['CopyTags'] !== 'true' || at.account !== state.account ? parseTags(params) : [...tags];

const withCopyStatus =
  (course: Lifecycle, isSourceDeleted: () => boolean, getName: (percent: number) => string): Lifecycle =>
  (seconds) => {
    const now = course(seconds);
    if (now.status !== 'creating') return now;
    return { ...now, status: isSourceDeleted() ? 'failed' : getName(now.percent ?? 0) };
  };

function share(state: RdsState, params: Params, { shape }: Snapshot | ClusterSnapshot, arn: string): void {
  if (requireParam(params, 'AttributeName') !== 'restore')
    throw new Refusal('InvalidParameterValue', 'Only restore is known.');
  if (shape.KmsKeyId !== undefined && state.defaultKeys.has(shape.KmsKeyId)) {
    throw new Refusal('InvalidParameterValue', 'A snapshot that is encrypted with the default key cannot be shared.');
  }
  const listed = (name: string) => (params[name] ?? []) as readonly string[];
  const accounts = new Set([...listSharedAccounts(state, arn), ...listed('ValuesToAdd')]);
  for (const each of listed('ValuesToRemove')) accounts.delete(each);
  if (accounts.size > 20) throw new Refusal('SharedSnapshotQuotaExceeded', 'It is shared with 20 accounts already.');
  state.shared.set(arn, accounts);
}
