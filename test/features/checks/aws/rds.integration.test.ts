import { beforeEach, expect, test } from '@jest/globals';
import { requireUsableSource } from '#aws/snapshots/source.ts';
import { parseConfig } from '#config/parse.ts';
import { createRdsSnapshotReadinessCheck } from '#features/checks/aws/rds.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { createFakeRds, type FakeRds } from '#test/fakes/snapshots/rds.ts';
import { holdStatus } from '#test/fakes/snapshots/state.ts';

const text = `
network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: p-1
    protocol: canton
    components:
      participant: { rds: ledger-1 }
      mediator: { rdsCluster: mediator-1 }
      sequencer: { rds: sequencer-1 }
`;
let rds: FakeRds;

beforeEach(() => {
  rds = createFakeRds({ now: () => new Date(0) });
  rds.addInstance('ledger-1');
  rds.addCluster('mediator-1');
  rds.addInstance('sequencer-1');
});

const asked: (string | undefined)[] = [];

async function found(more = '', hasDefaultKey = true) {
  const config = parseConfig('ledgerhold.yaml', text + more);
  const context = { config, setNodes: config.nodes } as unknown as CheckContext;
  const client = rds.client({ maxAttempts: 1 });
  const check = createRdsSnapshotReadinessCheck(async (region) => {
    asked.push(region);
    return async ({ kind, id }, checksKey) => ({
      ...(await requireUsableSource(kind, id, { rds: client })),
      hasDefaultKey: checksKey && hasDefaultKey,
    });
  });
  return (await check.run(context)).map(({ level, text: reported }) => `${level} ${reported}`);
}

test('doctor lists healthy RDS databases with engine and state', async () => {
  expect(await found()).toEqual([
    'ok participant: instance ledger-1, postgres 15.8, available',
    'ok mediator: cluster mediator-1, aurora-postgresql 15.8, available',
    'ok sequencer: instance sequencer-1, postgres 15.8, available',
  ]);
});

test('doctor notes that the snapshot of a Single-AZ instance suspends I/O, but not that of Aurora', async () => {
  rds.addInstance('ledger-1', { MultiAZ: false });
  rds.addCluster('mediator-1', { MultiAZ: false });
  expect((await found()).filter((line) => line.includes('suspends'))).toEqual([
    expect.stringMatching(/^ok participant: ledger-1 is a Single-AZ instance/),
  ]);
});

test('doctor fails each RDS database that is a read replica, a cluster member, inaccessible or missing', async () => {
  rds.addInstance('ledger-1', { ReadReplicaSourceDBInstanceIdentifier: 'primary' });
  rds.state.clusters.delete('mediator-1');
  rds.addInstance('sequencer-1', {}, holdStatus('inaccessible-encryption-credentials'));
  const findings = await found();
  expect(findings).toEqual([
    expect.stringMatching(/^fail .*read replica of primary/),
    expect.stringMatching(/^fail .*no cluster mediator-1/),
    expect.stringMatching(/^fail .*inaccessible-encryption-credentials/),
  ]);
  rds.addInstance('sequencer-1', { DBClusterIdentifier: 'mediator-1' });
  expect((await found())[2]).toMatch(/^fail .*cluster mediator-1/);
  rds.addInstance('sequencer-1', {}, holdStatus('dreaming'));
  expect((await found())[2]).toMatch(/^unknown .*dreaming/);
});

const formatSecondVault = (
  account: string,
  more = '',
): string => `aws: { account: '111111111111', region: eu-central-1 }
secondVault: { s3: { bucket: second, account: '${account}', region: eu-west-1 }, ${more} }
`;

test('doctor fails a database under aws/rds only if its own snapshots would have to be shared', async () => {
  expect((await found(formatSecondVault('222222222222')))[0]).toMatch(/^fail .*default key/);

  for (const more of [
    formatSecondVault('222222222222', 'intermediateCopies: true'),
    formatSecondVault('111111111111'),
    'secondVault: { folder: ./second }\n',
  ])
    expect((await found(more))[0]).toMatch(/^ok /);
});

test('doctor warns of an unencrypted database, and fails it if its snapshots must be copied', async () => {
  rds.addInstance('ledger-1', { StorageEncrypted: false });
  expect((await found(formatSecondVault('111111111111')))[0]).toMatch(/^fail .*not encrypted.*only the first vault/);
  expect((await found()).slice(0, 2)).toEqual([
    expect.stringMatching(/^ok participant/),
    expect.stringMatching(/^warn participant: ledger-1 is not encrypted/),
  ]);
});

test('doctor fails a Multi-AZ cluster if its snapshots must be copied', async () => {
  rds.addCluster('mediator-1', { Engine: 'postgres', KmsKeyId: 'own' });
  const aws = "aws: { account: '111111111111', region: eu-central-1 }\n";
  const second = "secondVault: { s3: { bucket: second, account: '222222222222', region: eu-west-1 } }\n";
  expect((await found(aws + second, false))[1]).toMatch(/^fail .*mediator-1 is a Multi-AZ DB cluster/);
  expect((await found(aws, false))[1]).toMatch(/^ok /);
});

test('doctor looks up RDS databases in the config’s Region', async () => {
  await found("aws: { account: '111122223333', region: eu-central-2 }\n");
  expect(asked.at(-1)).toBe('eu-central-2');
});

test('doctor warns of an RDS instance without automated backups', async () => {
  rds.addInstance('ledger-1', { BackupRetentionPeriod: 0 });
  expect(await found()).toContainEqual(expect.stringMatching(/^warn participant: ledger-1 has no transaction log/));
});

test.each(['gone', 'deleting'])('the remedy for an RDS instance that is %s starts with a recovery', async (status) => {
  if (status === 'deleting') rds.addInstance(status, {}, holdStatus(status));
  await expect(requireUsableSource('instance', status, { rds: rds.client() })).rejects.toMatchObject({
    remedy: expect.stringMatching(/^If the node’s database was deleted, recover it.*restore run/),
  });
});

test('doctor warns of a database outside the app that would take its log along when it is deleted', async () => {
  rds.addInstance('sequencer-1', { DeletionProtection: true });
  const client = rds.client({ maxAttempts: 1 });
  const check = createRdsSnapshotReadinessCheck(
    async () => (each) => requireUsableSource(each.kind, each.id, { rds: client }),
  );
  const listRemedies = async (yaml: string) => {
    const config = parseConfig('ledgerhold.yaml', yaml);
    const findings = await check.run({ config, setNodes: config.nodes, isProbing: true } as unknown as CheckContext);
    return findings.filter(({ level }) => level !== 'ok').map(({ remedy }) => remedy);
  };

  expect(await listRemedies(text)).toEqual([
    expect.stringContaining('`aws rds modify-db-instance --db-instance-identifier ledger-1 --deletion-protection`'),
    expect.stringContaining('`aws rds modify-db-cluster --db-cluster-identifier mediator-1 --deletion-protection`'),
  ]);
  expect(await listRemedies(text.replaceAll('-1 }', '-1, inApp: true }'))).toEqual([]);
});
