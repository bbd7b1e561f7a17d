import { expect, test } from '@jest/globals';
import { createTopologyReader } from '#aws/snapshots/replication-topology.ts';
import { SourceUnusable } from '#core/snapshots/rds.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';

test('a database’s Multi-AZ standby and read replicas are discovered from RDS', async () => {
  const rds = createFakeRds({ now: () => new Date() });
  rds.addInstance('alone', { MultiAZ: false, ReadReplicaDBInstanceIdentifiers: ['reports'] });
  rds.addInstance('pair', { MultiAZ: true });
  const member = (IsClusterWriter: boolean) => ({ DBInstanceIdentifier: `m-${IsClusterWriter}`, IsClusterWriter });
  rds.addCluster('three', { Engine: 'postgres', DBClusterMembers: [member(true), member(false)] });
  rds.addCluster('rest', { Engine: 'postgres', DBClusterMembers: [member(true)] });
  const look = createTopologyReader(rds.client({ maxAttempts: 1 }));
  expect(await look({ kind: 'instance', id: 'alone' })).toEqual({
    engine: 'postgres',
    multiAz: false,
    replicas: ['reports'],
  });
  expect(await look({ kind: 'instance', id: 'pair' })).toMatchObject({ multiAz: true });
  expect(await look({ kind: 'cluster', id: 'three' })).toMatchObject({ engine: 'postgres', multiAz: true });
  expect(await look({ kind: 'cluster', id: 'rest' })).toMatchObject({ multiAz: false });
  await expect(look({ kind: 'instance', id: 'three' })).rejects.toThrow(SourceUnusable);
  await expect(look({ kind: 'cluster', id: 'pair' })).rejects.toThrow(SourceUnusable);
});
