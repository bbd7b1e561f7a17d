import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CreateKeyCommand, KMSClient, ScheduleKeyDeletionCommand } from '@aws-sdk/client-kms';
import { CreateBucketCommand, PutBucketEncryptionCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { PROGRAM, type ProgramResult, waitForResult } from '../../support/cli/fixture.ts';
import { describeWithEmulator } from '../../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../../support/emulators/ministack.ts';

const CONFIG = `
network: acme
aws: { account: '${ACCOUNT}', region: ${REGION} }
secondVault: { s3: { bucket: acme-second, region: ${REGION}, account: '${ACCOUNT}' } }
nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a }, mediator: { rds: b } } }]
`;

describeWithEmulator('ministack', 'ledgerhold doctor --before-deploy', (python) => {
  let ministack: Ministack;

  beforeAll(async () => {
    ministack = await startMinistack(python);
    await writeFile(join(ministack.home, 'ledgerhold.yaml'), CONFIG);
  });
  afterAll(() => ministack?.stop());

  const runDoctor = (): Promise<ProgramResult> =>
    waitForResult(
      spawn(process.execPath, [PROGRAM, 'doctor', '--before-deploy', '--json'], {
        cwd: ministack.home,
        env: { ...ministack.env, AWS_EC2_METADATA_DISABLED: 'true' },
      }),
    );

  test('doctor reports problems with RDS instances before the stack is deployed', async () => {
    const { json, status } = await runDoctor();
    const expected = [
      { check: 'config', level: 'ok', text: 'ledgerhold.yaml is valid' },
      { check: 'second-vault', level: 'ok', text: 'the name acme-second is free' },
      expect.objectContaining({ check: 'snapshot-quota', level: 'ok' }),
      expect.objectContaining({ check: 'rds', level: 'fail', text: expect.stringContaining('instance a') }),
      expect.objectContaining({ check: 'rds', level: 'fail', text: expect.stringContaining('instance b') }),
    ];
    expect(json['findings']).toEqual(expect.arrayContaining(expected));
    expect(status).toBe(2);

    const s3 = new S3Client({ ...ministack.connection, forcePathStyle: true });
    await s3.send(new CreateBucketCommand({ Bucket: 'acme-second' }));
    s3.destroy();
    expect((await runDoctor()).json['findings']).toContainEqual(
      expect.objectContaining({
        check: 'second-vault',
        level: 'warn',
        remedy: expect.stringContaining('another name'),
      }),
    );
  });

  test('`doctor` reports a bucket or KMS key left by a deleted AWS stack if it cannot be reused', async () => {
    const kms = new KMSClient(ministack.connection);
    const s3 = new S3Client({ ...ministack.connection, forcePathStyle: true });
    const { KeyMetadata } = await kms.send(new CreateKeyCommand({}));
    const { Arn = '', KeyId } = KeyMetadata ?? {};
    await s3.send(new CreateBucketCommand({ Bucket: 'old' }));
    const byDefault = { SSEAlgorithm: 'aws:kms', KMSMasterKeyID: Arn } as const;
    const Rules = [{ ApplyServerSideEncryptionByDefault: byDefault }];
    await s3.send(new PutBucketEncryptionCommand({ Bucket: 'old', ServerSideEncryptionConfiguration: { Rules } }));
    const Body = '{"format":"ledgerhold/vault/1","network":"other"}';
    await s3.send(new PutObjectCommand({ Bucket: 'old', Key: 'other/format.json', Body }));
    await kms.send(new ScheduleKeyDeletionCommand({ KeyId }));
    for (const client of [kms, s3]) client.destroy();

    const retained = `retained: { bucket: old, keys: { vault: '${Arn}', backups: '${Arn}', signing: '${Arn}' } }`;
    const text = CONFIG.replace(`region: ${REGION} }\nsecondVault`, `region: ${REGION}, ${retained} }\nsecondVault`);
    await writeFile(join(ministack.home, 'ledgerhold.yaml'), text);
    const findings = (await runDoctor()).json['findings'] as { check: string; text: string }[];
    expect(findings.filter(({ check }) => check === 'left')).toMatchObject([
      { level: 'fail', text: 's3://old/ has no vault of acme, but one of other' },
      {
        level: 'fail',
        problem: 'RetainedUnusable',
        text: expect.stringMatching(/^the key .* cannot be used: PendingDeletion/),
      },
    ]);
  });
});
