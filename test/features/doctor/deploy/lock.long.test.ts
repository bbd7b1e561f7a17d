import {
  CreateBucketCommand,
  PutObjectCommand,
  type PutObjectCommandInput,
  PutObjectLockConfigurationCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { fetchLockModes } from '#aws/account/account-before-deploy.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import type { DeployContext } from '#features/doctor/deploy/check.ts';
import { createRetainedObjectLockCheck } from '#features/doctor/deploy/lock.ts';
import { describeWithEmulator } from '#test/support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '#test/support/emulators/ministack.ts';

const KEY = `arn:aws:kms:${REGION}:${ACCOUNT}:key/00000000-0000-4000-8000-000000000001`;

describeWithEmulator('ministack', 'Object Lock of a retained vault', (python) => {
  let ministack: Ministack;
  let s3: S3Client;

  beforeAll(async () => {
    ministack = await startMinistack(python);
    s3 = new S3Client({ ...ministack.connection, forcePathStyle: true });
  });
  afterAll(async () => {
    s3?.destroy();
    await ministack?.stop();
  });

  /** A vault's bucket with its first file. */
  async function vault(Bucket: string, lock: Partial<PutObjectCommandInput>): Promise<void> {
    await s3.send(new CreateBucketCommand({ Bucket, ObjectLockEnabledForBucket: true }));
    await s3.send(new PutObjectCommand({ Bucket, Key: 'acme/format.json', Body: '{}', ...lock }));
  }

  async function runCheck(bucket: string, objectLock = ''): Promise<string[]> {
    const text = `network: acme
aws:
  account: '${ACCOUNT}'
  region: ${REGION}
  retained: { bucket: ${bucket}, keys: { vault: '${KEY}', backups: '${KEY}', signing: '${KEY}' } }
  ${objectLock}
nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a }, mediator: { rds: b } } }]
`;
    const config = parseConfigForCdkDeploy('ledgerhold.yaml', text);
    const check = createRetainedObjectLockCheck(async () => (place) => fetchLockModes(place, s3));
    const findings = await check.run({ config, nodes: [] } as unknown as DeployContext);
    return findings.map((finding) => `${finding.level} ${finding.text}`);
  }

  test('a bucket without versioning and Object Lock is refused', async () => {
    await s3.send(new CreateBucketCommand({ Bucket: 'plain' }));
    expect(await runCheck('plain')).toEqual(['fail plain has no Object Lock, so no deployed step could write']);
  });

  test('doctor warns if compliance-mode Object Lock conflicts with the config or with retention', async () => {
    const ObjectLockRetainUntilDate = new Date(Date.now() + 86_400_000);
    await vault('old', { ObjectLockMode: 'COMPLIANCE', ObjectLockRetainUntilDate });
    const weaker = 'warn the records in old are locked in compliance mode, and new ones will be in governance mode';
    expect(await runCheck('old')).toEqual([weaker]);
    const compliance = 'objectLock: { mode: compliance }';
    expect(await runCheck('old', compliance)).toEqual(['ok old locks files as the config says']);

    const Rule = { DefaultRetention: { Mode: 'COMPLIANCE', Days: 30 } } as const;
    const ObjectLockConfiguration = { ObjectLockEnabled: 'Enabled', Rule } as const;
    await s3.send(new PutObjectLockConfigurationCommand({ Bucket: 'old', ObjectLockConfiguration }));
    expect(await runCheck('old', compliance)).toEqual([
      'warn old locks every new file in compliance mode, also those that retention must remove',
    ]);
  });
});
