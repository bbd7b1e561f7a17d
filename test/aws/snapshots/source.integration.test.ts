import { expect, test } from '@jest/globals';
import { requireUsableSource } from '#aws/snapshots/source.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';

const OWN = 'arn:aws:rds:eu-central-1:111111111111:cluster:ledger';
const OTHER = 'arn:aws:rds:us-east-1:111111111111:cluster:far';

function createMember(primary: string, ReplicationSourceIdentifier?: string) {
  const rds = createFakeRds({ now: () => new Date(0) });
  rds.addCluster('ledger', { GlobalClusterIdentifier: 'world', ReplicationSourceIdentifier });
  const members = [OWN, OTHER].map((DBClusterArn) => ({ DBClusterArn, IsWriter: DBClusterArn === primary }));
  rds.state.globalDatabases = new Map([['world', members]]);
  return { rds, check: () => requireUsableSource('cluster', 'ledger', { rds: rds.client() }) };
}

test('a secondary of a global database is refused, also if it names no replication source', async () => {
  await expect(createMember(OTHER).check()).rejects.toThrow(`replica of ${OTHER}`);
});

test('the primary is backed up, unless it replicates from outside the global database', async () => {
  await expect(createMember(OWN, OTHER).check()).resolves.toMatchObject({ replicaOf: undefined });
  await expect(createMember(OWN, `${OTHER}-2`).check()).rejects.toThrow('read replica');
});

test('a role that may not list the members continues to back up, and the role counts as not checked', async () => {
  const { rds, check } = createMember(OWN);
  rds.onCall(({ action }) => (action === 'DescribeGlobalClusters' ? { code: 'AccessDenied', status: 403 } : undefined));

  await expect(check()).resolves.toMatchObject({ unreadGlobalRole: expect.stringContaining('world') });
});
