import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createRdsCopier } from '#aws/snapshots/copier.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createFakeRds, type FakeRds } from '#test/fakes/snapshots/rds.ts';
import { holdStatus } from '#test/fakes/snapshots/state.ts';
import { serveAwsJson } from '#test/support/aws-json.ts';
import { type DeployedNetwork, deployToFakeRds } from '#test/support/restore/deployed-rds.ts';
import { createFakeIntermediateCopier, FIRST, KEY, SECOND } from '#test/support/snapshots/copies.ts';
import { copySnapshots } from '#vault/copies/copy-snapshots.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { listUncopiedSnapshots } from '#vault/copies/missing-copies.ts';

const SECOND_KEY = `arn:aws:kms:eu-west-1:${SECOND}:key/second`;
const GROUPS = `restore:
  otherRegion:
    subnetGroups: { private: private }
    securityGroups: { sg-1: sg-1 }
    parameterGroups: { ledger: ledger, ledger-cluster: ledger-cluster }
`;

function createSecondAccount({ rds, now }: DeployedNetwork): FakeRds {
  const there = createFakeRds({ now, account: SECOND, region: 'eu-west-1' });
  there.state.elsewhere.push(rds.state);
  there.state.subnetGroups.add('private');
  there.state.course = () => holdStatus('available', 100);
  there.onCall(() => {
    for (const each of [...there.state.instances.values(), ...there.state.clusters.values()])
      each.course = holdStatus('available');
    return undefined;
  });
  return there;
}

/** Resolves to the counts of each poll. */
async function fillSecondVault({ rds, vault, folder, now }: DeployedNetwork, there: FakeRds, polls: number) {
  const second = createFolderVault(join(folder, 'second'));
  const copier = createRdsCopier({ here: rds.client(), there: there.client(), key: SECOND_KEY, shareWith: SECOND });
  const intermediates = createFakeIntermediateCopier(rds, 'acme');
  const journal = { note: () => {}, failure: () => {} };

  await copyMissingVaultObjects(vault, second);
  const snapshots = await listUncopiedSnapshots(vault, second, 100);
  return Array.fromAsync({ length: polls }, () =>
    copySnapshots(snapshots, { vault, second, copier, intermediates, journal, clock: { now } }),
  );
}

test('an instance and an Aurora cluster under aws/rds are recovered in the second account', async () => {
  await using network = await deployToFakeRds(
    '  - { name: bank, protocol: canton, components: { app: { rds: app }, participant: { rdsCluster: ledger } } }\n',
  );
  const { rds, folder } = network;
  rds.state.defaultKeys.add(KEY);
  rds.addInstance('app', { KmsKeyId: KEY });
  rds.addInstance('writer');
  rds.addCluster('ledger', {
    KmsKeyId: KEY,
    DBClusterMembers: [{ DBInstanceIdentifier: 'writer', IsClusterWriter: true }],
  });
  const there = createSecondAccount(network);

  await network.backUp('bank');
  expect(await fillSecondVault(network, there, 3)).toMatchObject([{ going: 2 }, { going: 2 }, { copied: 2 }]);

  there.state.elsewhere.length = 0;
  await rm(join(folder, 'vault'), { recursive: true });
  await using server = await there.serve();
  await using kms = await serveAwsJson({
    DescribeKey: ({ KeyId }: { KeyId: string }) => ({
      KeyMetadata: { KeyState: KeyId === SECOND_KEY ? 'Enabled' : 'Disabled' },
    }),
  });
  Object.assign(process.env, { AWS_ENDPOINT_URL_RDS: server.origin, AWS_ENDPOINT_URL_KMS: kms.origin });
  await network.editConfig(`'${FIRST}', region: eu-central-1`, `'${SECOND}', region: eu-west-1`);
  await network.editConfig('vault: { folder: ./vault }', `${GROUPS}vault: { folder: ./second }`);

  // No PostgreSQL or node stands behind the fakes. The run ends where the backups must be deployed in this account.
  const confirmed = [
    'restore-bank-1',
    'compare',
    ...['stop', 'endpoints', 'additions', 'start', 'moving'].map((step) => `${step}-bank`),
  ];
  const result = await network.cli('restore', 'run', '--json', '--fenced', '--done', ...confirmed);

  expect(result.json()).toMatchObject({ code: 'WAITING' });
  expect(result.stderr).toMatch(/✓ \S+ Wait until bank resumes processing/);
  expect(there.state.instances.get('app-bank-1')?.shape.KmsKeyId).toBe(SECOND_KEY);
  expect(there.state.clusters.get('ledger-bank-1')?.shape.KmsKeyId).toBe(SECOND_KEY);
});

test('of seven Aurora clusters, five have an intermediate copy at a time, and all are copied', async () => {
  const names = Array.from({ length: 7 }, (_, n) => `bank-${n}`);
  await using network = await deployToFakeRds(
    names
      .map((name) => `  - { name: ${name}, protocol: canton, components: { participant: { rdsCluster: ${name} } } }\n`)
      .join(''),
  );
  network.rds.state.defaultKeys.add(KEY);
  for (const name of names) {
    network.rds.addCluster(name, { KmsKeyId: KEY });
    await network.backUp(name);
  }

  const polls = await fillSecondVault(network, createSecondAccount(network), 5);

  expect(polls.map(({ going }) => going)).toEqual([5, 5, 2, 2, 0]);
  expect(polls.at(-1)).toMatchObject({ copied: 7, faults: [] });
  expect(network.rds.state.clusterSnapshots.size).toBe(7);
});
