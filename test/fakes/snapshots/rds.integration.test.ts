import {
  CopyDBClusterSnapshotCommand,
  CopyDBSnapshotCommand,
  CreateDBClusterSnapshotCommand,
  CreateDBInstanceCommand,
  CreateDBSnapshotCommand,
  DeleteDBSnapshotCommand,
  DescribeAccountAttributesCommand,
  DescribeDBClustersCommand,
  DescribeDBInstancesCommand,
  DescribeDBSnapshotsCommand,
  ModifyDBSnapshotAttributeCommand,
  type RDSClient,
  RestoreDBClusterFromSnapshotCommand,
  RestoreDBInstanceFromDBSnapshotCommand,
} from '@aws-sdk/client-rds';
import { describe, expect, test } from '@jest/globals';
import { createFakeRds } from './rds.ts';
import { holdStatus, holdStatusThen } from './state.ts';

function state() {
  let time = Date.parse('2026-11-01T00:00:00Z');
  const rds = createFakeRds({ now: () => new Date(time) });
  rds.addInstance('ledger');
  return { rds, pass: (seconds: number) => void (time += seconds * 1000) };
}
const create = (id: string, source = 'ledger') =>
  new CreateDBSnapshotCommand({
    DBSnapshotIdentifier: id,
    DBInstanceIdentifier: source,
    Tags: [
      { Key: 'a:b', Value: 'é & <1>' },
      { Key: 'c', Value: '' },
    ],
  });
const describeSnapshot = async (client: RDSClient, id: string) =>
  (await client.send(new DescribeDBSnapshotsCommand({ DBSnapshotIdentifier: id }))).DBSnapshots?.[0];

test('in the fake RDS, a snapshot goes from creating to available and keeps its tags, with and without HTTP', async () => {
  const { rds, pass } = state();
  await using server = await rds.serve();
  for (const [client, id] of [
    [server.client, 'one'],
    [rds.client(), 'two'],
  ] as const) {
    await client.send(create(id));
    expect(await describeSnapshot(client, id)).toMatchObject({
      Status: 'creating',
      PercentProgress: 0,
      Engine: 'postgres',
    });
    pass(60);
    expect(await describeSnapshot(client, id)).toMatchObject({ Status: 'creating', PercentProgress: 50 });
    pass(60);
    const { TagList, SnapshotCreateTime, Status } = (await describeSnapshot(client, id)) ?? {};
    expect(TagList).toEqual([
      { Key: 'a:b', Value: 'é & <1>' },
      { Key: 'c', Value: '' },
    ]);
    expect({ Status, made: SnapshotCreateTime?.getTime() }).toEqual({
      Status: 'available',
      made: rds.state.now().getTime() - 120_000,
    });
  }
});

test('the fake RDS refuses what the real service refuses, with the SDK’s error names', async () => {
  const { rds } = state();
  const client = rds.client({ maxAttempts: 1 });
  rds.addInstance('busy', {}, holdStatusThen(60, 'modifying', holdStatus('available')));
  rds.addInstance('member', { DBClusterIdentifier: 'c' });
  rds.addInstance('locked', { KmsKeyId: 'key-1' });
  rds.state.disabledKeys.add('key-1');
  await client.send(create('one'));
  await expect(client.send(create('one'))).rejects.toThrow(
    expect.objectContaining({ name: 'DBSnapshotAlreadyExistsFault' }),
  );
  await expect(client.send(create('b', 'busy'))).rejects.toThrow(
    expect.objectContaining({ name: 'InvalidDBInstanceStateFault' }),
  );
  await expect(client.send(create('m', 'member'))).rejects.toThrow('cluster');
  await expect(client.send(create('l', 'locked'))).rejects.toThrow(
    expect.objectContaining({ name: 'KMSKeyNotAccessibleFault' }),
  );
  await expect(client.send(create('two--hyphens'))).rejects.toThrow('not a valid identifier');
  rds.state.quota = 1;
  await expect(client.send(create('two'))).rejects.toThrow(
    expect.objectContaining({ name: 'SnapshotQuotaExceededFault' }),
  );
  await expect(describeSnapshot(client, 'none')).rejects.toThrow(
    expect.objectContaining({ name: 'DBSnapshotNotFoundFault' }),
  );
});

test('the fake RDS can refuse a call, or apply it and lose the response so that the client retries', async () => {
  const { rds } = state();
  rds.onCall(({ action }) => (action === 'CreateDBSnapshot' && rds.log.length === 1 ? 'answer lost' : undefined));
  await expect(rds.client().send(create('one'))).rejects.toThrow('already exists');
  rds.onCall(() => ({ code: 'Throttling' }));
  await expect(describeSnapshot(rds.client({ maxAttempts: 1 }), 'one')).rejects.toThrow(
    expect.objectContaining({ name: 'Throttling' }),
  );
  expect(rds.log.map(({ refused }) => refused)).toEqual(['answer lost', 'DBSnapshotAlreadyExists', 'Throttling']);
});

test('in the fake RDS, snapshot copies count toward the quota, and deleted ones do not', async () => {
  const { rds, pass } = state();
  const client = rds.client({ maxAttempts: 1 });
  await client.send(create('one'));
  pass(120);
  const names = { SourceDBSnapshotIdentifier: 'one', TargetDBSnapshotIdentifier: 'copy' };
  await client.send(new CopyDBSnapshotCommand({ ...names, CopyTags: true, KmsKeyId: 'other' }));
  expect(await describeSnapshot(client, 'copy')).toMatchObject({
    KmsKeyId: 'other',
    TagList: [{ Key: 'a:b' }, { Key: 'c' }],
  });
  const { AccountQuotas } = await client.send(new DescribeAccountAttributesCommand());
  expect(AccountQuotas).toContainEqual({ AccountQuotaName: 'ManualSnapshots', Used: 2, Max: 100 });
  await client.send(new DeleteDBSnapshotCommand({ DBSnapshotIdentifier: 'one' }));
  await expect(describeSnapshot(client, 'one')).rejects.toThrow('not found');
});

test('in the fake RDS, restoring a snapshot creates a new instance or cluster and keeps the original', async () => {
  const { rds, pass } = state();
  const client = rds.client({ maxAttempts: 1 });
  rds.addCluster('aurora');
  await client.send(create('one'));
  const ids = { DBClusterSnapshotIdentifier: 'whole', DBClusterIdentifier: 'aurora' };
  await client.send(new CreateDBClusterSnapshotCommand(ids));
  const restore = new RestoreDBInstanceFromDBSnapshotCommand({
    DBInstanceIdentifier: 'restored',
    DBSnapshotIdentifier: 'one',
    DBSubnetGroupName: 'private',
    VpcSecurityGroupIds: ['sg-1', 'sg-2'],
  });
  await expect(client.send(restore)).rejects.toThrow('creating');
  pass(120);
  await client.send(restore);
  await client.send(
    new RestoreDBClusterFromSnapshotCommand({
      DBClusterIdentifier: 'beside',
      SnapshotIdentifier: 'whole',
      Engine: 'aurora-postgresql',
    }),
  );
  const member = { DBInstanceIdentifier: 'beside-1', DBClusterIdentifier: 'beside', Engine: 'aurora-postgresql' };
  const add = new CreateDBInstanceCommand({ ...member, DBInstanceClass: 'db.r7g.large' });
  await expect(client.send(add)).rejects.toThrow('creating');
  pass(600);
  await client.send(add);
  const { DBInstances } = await client.send(new DescribeDBInstancesCommand({ DBInstanceIdentifier: 'restored' }));
  expect(DBInstances?.[0]).toMatchObject({
    DBInstanceStatus: 'available',
    VpcSecurityGroups: [{ VpcSecurityGroupId: 'sg-1' }, { VpcSecurityGroupId: 'sg-2' }],
  });
  const { DBClusters } = await client.send(new DescribeDBClustersCommand({ DBClusterIdentifier: 'beside' }));
  expect(DBClusters?.[0]?.DBClusterMembers).toEqual([{ DBInstanceIdentifier: 'beside-1', IsClusterWriter: true }]);
  const filter = { Filters: [{ Name: 'db-cluster-id', Values: ['beside'] }] };
  expect((await client.send(new DescribeDBInstancesCommand(filter))).DBInstances).toHaveLength(1);
});

describe('the fake RDS, as in recorded replies of the real one', () => {
  const START = new Date('2026-11-01T00:00:00Z');

  test('an instance’s snapshot has no time until it is complete, and its copy has its own', async () => {
    const { rds, pass } = state();
    const client = rds.client();
    expect((await client.send(create('one'))).DBSnapshot).not.toHaveProperty('SnapshotCreateTime');

    pass(3600);
    const copiedAt = rds.state.now();
    const names = { SourceDBSnapshotIdentifier: 'one', TargetDBSnapshotIdentifier: 'copy' };
    expect((await client.send(new CopyDBSnapshotCommand(names))).DBSnapshot).not.toHaveProperty('SnapshotCreateTime');

    pass(120);
    expect(await describeSnapshot(client, 'copy')).toMatchObject({
      SnapshotCreateTime: copiedAt,
      OriginalSnapshotCreateTime: START,
    });
  });

  test('the copy of a cluster’s snapshot has the time of its original, and no resource id', async () => {
    const { rds, pass } = state();
    rds.addCluster('aurora', { DbClusterResourceId: 'cluster-1' });
    await rds.call('CreateDBClusterSnapshot', { DBClusterSnapshotIdentifier: 'one', DBClusterIdentifier: 'aurora' });
    pass(3600);

    const names = { SourceDBClusterSnapshotIdentifier: 'one', TargetDBClusterSnapshotIdentifier: 'copy' };
    const { DBClusterSnapshot: copy } = await rds.client().send(new CopyDBClusterSnapshotCommand(names));
    expect(copy).toMatchObject({ SnapshotCreateTime: START });
    expect(copy).not.toHaveProperty('DbClusterResourceId');
  });

  test('an instance has no endpoint and no times while it is created, and a cluster’s has no log', async () => {
    const { rds, pass } = state();
    rds.addInstance('new', { DBClusterIdentifier: 'aurora' }, holdStatusThen(60, 'creating', holdStatus('available')));
    const command = new DescribeDBInstancesCommand({ DBInstanceIdentifier: 'new' });
    const listFields = async () => {
      const [found = {}] = (await rds.client().send(command)).DBInstances ?? [];
      return ['Endpoint', 'InstanceCreateTime', 'LatestRestorableTime'].filter((name) => name in found);
    };

    expect(await listFields()).toEqual([]);
    pass(60);
    expect(await listFields()).toEqual(['Endpoint', 'InstanceCreateTime']);
  });
});

describe('the fake RDS with two accounts and Regions', () => {
  const KEY = 'arn:aws:kms:eu-central-1:111111111111:key/1';
  const THEIR_KEY = 'arn:aws:kms:eu-west-1:222222222222:key/2';
  const SOURCE = 'arn:aws:rds:eu-central-1:111111111111:snapshot:one';

  async function setUpAccounts() {
    const { rds: first, pass } = state();
    const second = createFakeRds({ now: first.state.now, account: '222222222222', region: 'eu-west-1' });
    second.state.elsewhere.push(first.state);
    first.addInstance('ledger', { KmsKeyId: KEY });
    await first.client().send(create('one'));
    const share = (AttributeName = 'restore') =>
      first.client().send(
        new ModifyDBSnapshotAttributeCommand({
          DBSnapshotIdentifier: 'one',
          AttributeName,
          ValuesToAdd: ['222222222222'],
        }),
      );
    const copy = (KmsKeyId: string | undefined = THEIR_KEY) => {
      const names = { SourceDBSnapshotIdentifier: SOURCE, TargetDBSnapshotIdentifier: 'copy', CopyTags: true };
      return second.client().send(new CopyDBSnapshotCommand({ ...names, KmsKeyId }));
    };
    return { first, second, pass, share, copy };
  }
  const refused = (name: string) => expect.objectContaining({ name });

  test('in the fake RDS, another account finds a shared snapshot and copies it without its tags', async () => {
    const { first, second, pass, share, copy } = await setUpAccounts();
    await expect(share()).rejects.toThrow(refused('InvalidDBSnapshotStateFault'));
    pass(120);
    await expect(copy()).rejects.toThrow(refused('DBSnapshotNotFoundFault'));
    await expect(share('copy')).rejects.toThrow(refused('InvalidParameterValue'));
    const { DBSnapshotAttributesResult } = await share();
    expect(DBSnapshotAttributesResult?.DBSnapshotAttributes).toEqual([
      { AttributeName: 'restore', AttributeValues: ['222222222222'] },
    ]);
    await copy();
    expect(second.log.at(-1)?.params['PreSignedUrl']).toMatch(/^https:\/\/rds\.eu-central-1\..*X-Amz-Signature=/);
    expect(await describeSnapshot(second.client(), 'copy')).toMatchObject({
      Status: 'pending',
      KmsKeyId: THEIR_KEY,
      TagList: [],
      SourceDBSnapshotIdentifier: SOURCE,
      DBSnapshotArn: 'arn:aws:rds:eu-west-1:222222222222:snapshot:copy',
    });
    const ValuesToRemove = ['222222222222'];
    const ending = { DBSnapshotIdentifier: 'one', AttributeName: 'restore', ValuesToRemove };
    await first.client().send(new ModifyDBSnapshotAttributeCommand(ending));
    expect([...(first.state.shared.get(SOURCE) ?? [])]).toEqual([]);
    pass(120);
    expect(await describeSnapshot(second.client(), 'copy')).toMatchObject({ Status: 'available' });
  });

  test('the fake RDS refuses a snapshot copy if the source or target KMS key is unusable', async () => {
    const { first, pass, share, copy } = await setUpAccounts();
    pass(120);
    await share();
    await expect(copy(KEY)).rejects.toThrow(refused('KMSKeyNotAccessibleFault'));
    first.state.closedKeys.add(KEY);
    await expect(copy()).rejects.toThrow(refused('KMSKeyNotAccessibleFault'));
    first.state.closedKeys.clear();
    first.state.defaultKeys.add(KEY);
    await expect(share()).rejects.toThrow('default key');
  });

  test('in the fake RDS, a snapshot copy fails if its source is deleted meanwhile', async () => {
    const { first, second, pass, share, copy } = await setUpAccounts();
    pass(120);
    await share();
    await copy();
    await first.client().send(new DeleteDBSnapshotCommand({ DBSnapshotIdentifier: 'one' }));
    pass(30);
    expect(await describeSnapshot(second.client(), 'copy')).toMatchObject({ Status: 'failed' });
  });
});
