import { expect, test } from '@jest/globals';
import type { ReplicaStatus } from '#ledgers/lightning/replication/ports.ts';
import { type BackupReadings, decideReplicaFacts } from '#ledgers/lightning/replication/use-cases/backup-facts.ts';
import type { ReplicaFacts } from '#protocols/lightning/replica-facts.ts';

const named = { replica: 'pin', replicaPlace: 'place' };
const PREVIOUS = { ...named, replicaCopy: 'copy', databaseVersion: 100, shipsTo: 's3://shipped/' };

const toStatus = (version: number, more: Partial<ReplicaStatus> = {}): ReplicaStatus => ({
  node: 'shop',
  lease: 1,
  connected: true,
  logSize: 0,
  snapshotSize: 0,
  copyId: 'copy',
  version,
  committed: version - 1,
  ...more,
});

const UNREAD = { localVersion: undefined, status: undefined };
const FORGOTTEN = { databaseVersion: 5, wentBackTo: undefined, shipsTo: undefined };

test.each<[string, Partial<BackupReadings>, ReplicaFacts]>([
  ['its own version, not the replica’s', { localVersion: 120, status: toStatus(121) }, { databaseVersion: 120 }],
  ['its own version if the replica is silent', { localVersion: 120 }, { databaseVersion: 120, replicaCopy: 'copy' }],
  ['what the replica knows to be committed', { status: toStatus(121) }, { databaseVersion: 120 }],
  ['no fall from that alone', { status: toStatus(100) }, { databaseVersion: 100, wentBackTo: undefined }],
  ['the earlier facts if it can read nothing', {}, PREVIOUS],
  ['that the database went back', { localVersion: 90, status: toStatus(90) }, { databaseVersion: 100, wentBackTo: 90 }],
  ['a new database in a new copy', { localVersion: 5, status: toStatus(5, { copyId: 'new' }) }, FORGOTTEN],
  ['a new database under a new name', { localVersion: 5, named: { ...named, replicaPlace: 'new' } }, FORGOTTEN],
  ['a new database without a replica', { localVersion: 5, named: {} }, FORGOTTEN],
  [
    'no endpoint that the replica names',
    {
      status: toStatus(121, { vault: { url: 'gs://b/?endpoint=http://127.0.0.1', checkedAt: '', newest: 1, next: 1 } }),
    },
    { shipsTo: 'gs://b/' },
  ],
])('a Lightning backup records %s', (_, readings, expected) => {
  expect(decideReplicaFacts({ named, ...UNREAD, ...readings }, PREVIOUS)).toMatchObject({ ...expected });
});

test('a version that has wrapped around is the newer one', () => {
  const previous = { ...PREVIOUS, databaseVersion: 2 ** 32 - 1 };
  expect(decideReplicaFacts({ named, localVersion: 3, status: undefined }, previous).databaseVersion).toBe(3);
});
