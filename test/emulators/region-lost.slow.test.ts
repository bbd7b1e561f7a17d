import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CreateAliasCommand, CreateKeyCommand, DeleteAliasCommand, KMSClient } from '@aws-sdk/client-kms';
import { RDSClient } from '@aws-sdk/client-rds';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { SFNClient } from '@aws-sdk/client-sfn';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createS3Vault } from '../../src/aws/s3/vault.ts';
import { getSecondVaultKeyAlias } from '../../src/core/deployed-names.ts';
import { ComponentName, NetworkName, NodeName } from '../../src/core/names.ts';
import type { Vault } from '../../src/core/vault.ts';
import { canton } from '../../src/protocols/canton/canton.ts';
import { copyMissingVaultObjects } from '../../src/vault/copies/copy-vault.ts';
import { initOrAssertVaultNetwork } from '../../src/vault/format.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { createCdkApp, runStateMachine } from '../support/emulators/deployed-app.ts';
import { buildRunRequest, createDatabase } from '../support/emulators/deployed-network.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { encryptBucket, runLedgerhold } from '../support/emulators/operator.ts';
import { buildToyRun, createToySteps, generateKeys, type Keys } from '../support/sets/toy-sets.ts';
import { createSnapshotCaptures } from '../support/snapshots/sets.ts';

const BUCKET = 'acme-second';
const lostKey = (n: number): string => `arn:aws:kms:us-east-1:222222222222:key/00000000-0000-4000-8000-00000000000${n}`;

/** The emulator's account has the second vault. The first one was in another account and Region. */
const CONFIG = `
network: acme
aws: { account: '${ACCOUNT}', region: ${REGION} }
vault: { s3: { bucket: ${BUCKET}, prefix: acme, account: '${ACCOUNT}', region: ${REGION} } }
encryption: { kms: '${lostKey(1)}' }
signing: { kms: '${lostKey(2)}', earlier: [./old-public-key.pem] }
nodes:
  - name: synchronizer-1
    protocol: canton
    components: { participant: { rds: acme-participant }, mediator: { rds: acme-mediator } }
`;

/** `docs/region-lost.md`, from "Deploy the backups" on. */
describeWithEmulator('ministack', 'a network whose Region is lost', (python) => {
  let ministack: Ministack;
  let second: Vault;
  let clients: { readonly s3: S3Client; readonly kms: KMSClient; readonly rds: RDSClient; readonly sfn: SFNClient };
  const keys = generateKeys();

  beforeAll(async () => {
    ministack = await startMinistack(python);
    const { connection } = ministack;
    const s3 = new S3Client({ ...connection, forcePathStyle: true });
    clients = { s3, kms: new KMSClient(connection), rds: new RDSClient(connection), sfn: new SFNClient(connection) };
    second = createS3Vault({ client: s3, bucket: BUCKET, prefix: 'acme' });
    await secondBucket();
    await copyMissingVaultObjects(await firstVault(keys), second);
    await writeFile(join(ministack.home, 'old-public-key.pem'), keys.publicKey);
  });
  afterAll(async () => {
    for (const client of Object.values(clients ?? {})) client.destroy();
    await ministack?.stop();
  });

  test('backups continue from the second vault, with the next number', async () => {
    const app = await createCdkApp(ministack, CONFIG);
    const refused = { name: 'NothingRetained', message: expect.stringContaining('Ledgerhold-acme-Second') };
    expect((await runLedgerhold(ministack, 'init', '--retained')).json).toMatchObject({ ok: false, error: refused });
    await clients.kms.send(new DeleteAliasCommand({ AliasName: getSecondVaultKeyAlias('acme') }));
    const { json } = await runLedgerhold(ministack, 'init', '--retained');
    expect(json).toMatchObject({ ok: true, retained: { bucket: BUCKET, keys: { vault: expect.any(String) } } });

    await app.cdk('bootstrap', `aws://${ACCOUNT}/${REGION}`);
    await app.cdk('deploy', '--all', '--require-approval', 'never');
    expect((await runLedgerhold(ministack, 'init', '--outputs', 'outputs.json')).json).toMatchObject({ ok: true });
    expect(await readFile(join(ministack.home, 'ledgerhold.yaml'), 'utf8')).toContain('old-public-key.pem');

    for (const name of ['acme-participant', 'acme-mediator']) await createDatabase(clients.rds, name);
    const run = buildRunRequest('2026-11-11T00:00:00Z');
    expect(await runStateMachine(clients.sfn, await app.output('BackupArn'), { run })).toEqual({ status: 'SUCCEEDED' });
    const listed = await Array.fromAsync(second.list('sets/synchronizer-1/manifests/'));
    expect(listed.map(({ key }) => key).filter((key) => key.endsWith('.json'))).toEqual([
      'sets/synchronizer-1/manifests/00000001.json',
      'sets/synchronizer-1/manifests/00000002.json',
    ]);
    expect(await runLedgerhold(ministack, 'verify', '--all')).toMatchObject({ status: 0, json: { ok: true } });
  }, 900_000);

  /** As the stack of the second vault makes it; `redeploy-second-vault` deploys and removes that stack. */
  async function secondBucket(): Promise<void> {
    const AliasName = getSecondVaultKeyAlias('acme');
    const { KeyMetadata } = await clients.kms.send(new CreateKeyCommand({}));
    await clients.kms.send(new CreateAliasCommand({ AliasName, TargetKeyId: KeyMetadata?.KeyId }));
    const CreateBucketConfiguration = { LocationConstraint: REGION } as const;
    const locks = { ObjectLockEnabledForBucket: true };
    await clients.s3.send(new CreateBucketCommand({ Bucket: BUCKET, CreateBucketConfiguration, ...locks }));
    await encryptBucket(ministack, BUCKET, AliasName);
  }
});

/** What the lost Region had: a set of snapshots, signed with a key that is lost too. */
async function firstVault(keys: Keys): Promise<Vault> {
  const vault = new MemoryVault();
  const network = NetworkName.parse('acme');
  const node = NodeName.parse('synchronizer-1');
  await initOrAssertVaultNetwork(vault, network);
  const now = (): Date => new Date('2026-11-10T00:00:00Z');
  const components = ['participant', 'mediator'].map((role) => ({ component: ComponentName.parse(role), role }));
  const run = buildToyRun('2026-11-10T00:00:00Z', { network, node, protocol: 'canton', components });
  const steps = createToySteps({ vault, keys, protocol: canton, now }, run);
  Object.assign(steps.ports, { captures: createSnapshotCaptures(vault, {}, now) });
  await steps.claim();
  await steps.capture();
  await steps.seal();
  return vault;
}
