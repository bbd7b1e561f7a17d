import { GetBucketPolicyCommand, GetObjectCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { getSecondVaultKeyAlias } from '#core/aws/deployed-names.ts';
import { bootstrapAccount, createCdkApp, type DeployedApp } from '../support/emulators/deployed-app.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { encryptBucket, removeStacks, runLedgerhold } from '../support/emulators/operator.ts';

const STACK = 'Ledgerhold-acme-Second';
const Bucket = 'acme-second';

/** The emulator's account is the second one. */
const CONFIG = `
network: acme
aws: { account: '222222222222', region: ${REGION}, drills: false }
vault: { folder: ./vault }
secondVault: { s3: { bucket: ${Bucket}, prefix: acme, account: '${ACCOUNT}', region: ${REGION} }, retention: { daily: 7 } }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: synchronizer-1
    protocol: canton
    components: { participant: { rds: acme-participant }, mediator: { rds: acme-mediator } }
    probe: false
`;

describeWithEmulator('ministack', 'a second vault whose stack is removed', (python) => {
  let ministack: Ministack;
  let app: DeployedApp;
  let s3: S3Client;

  beforeAll(async () => {
    ministack = await startMinistack(python);
    s3 = new S3Client({ ...ministack.connection, forcePathStyle: true });
    app = await createCdkApp(ministack, CONFIG);
    await bootstrapAccount(ministack);
    await deploy();
  });
  afterAll(async () => {
    s3?.destroy();
    await ministack?.stop();
  });

  test('a redeployed stack reuses the retained off-site bucket, with all its files and permissions', async () => {
    const object = { Bucket, Key: 'acme/format.json' };
    await s3.send(new PutObjectCommand({ ...object, Body: 'kept', IfNoneMatch: '*' }));
    const before = await rights();
    expect(before).toContain('FillerAddsAndReads');
    await encryptBucket(ministack, Bucket, getSecondVaultKeyAlias('acme'));
    await removeStacks(ministack, app, [STACK]);

    const retained = { second: { key: expect.stringMatching(/^arn:aws:kms:/) } };
    expect((await runLedgerhold(ministack, 'init', '--retained')).json).toMatchObject({ ok: true, retained });
    await deploy();
    expect(await rights()).toEqual(expect.arrayContaining(before));
    expect(await (await s3.send(new GetObjectCommand(object))).Body?.transformToString()).toBe('kept');
  }, 900_000);

  const deploy = () => app.cdk('deploy', STACK, '--exclusively', '--require-approval', 'never');

  /** The ids of the statements in the bucket's policy. CDK's own have none. */
  async function rights(): Promise<string[]> {
    const { Policy = '{}' } = await s3.send(new GetBucketPolicyCommand({ Bucket }));
    const { Statement = [] } = JSON.parse(Policy) as { Statement?: { Sid?: string }[] };
    return Statement.flatMap(({ Sid }) => Sid ?? []);
  }
});
