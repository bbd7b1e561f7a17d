import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { fetchBucketProtectionSettings } from '#aws/s3/bucket-state.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { catchAccessDeniedAsWarning, type DeployContext } from '#features/doctor/deploy/check.ts';
import { createSecondBucketNameCheck } from '#features/doctor/deploy/second-vault.ts';
import { type FaultyS3, startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';

const NODE = 'nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a }, mediator: { rds: b } } }]';
const AWS = "aws: { account: '111111111111', region: eu-central-1 }";

let s3: FaultyS3;
beforeEach(async () => {
  s3 = await startFaultyS3();
});
afterEach(() => s3.stop());

async function runCheck(account: string): Promise<string[]> {
  const second = `secondVault: { s3: { bucket: acme-second, region: eu-west-1, account: '${account}' } }`;
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', `network: acme\n${AWS}\n${second}\n${NODE}\n`);
  const credentials = { accessKeyId: 'key', secretAccessKey: 'secret' };
  const client = createS3Client({ endpoint: s3.endpoint, region: 'eu-west-1', credentials });
  const check = createSecondBucketNameCheck(async () => ({ bucket, account: owner }) => {
    return fetchBucketProtectionSettings({ client, bucket, ...(owner !== undefined && { account: owner }) });
  });
  const found = await catchAccessDeniedAsWarning(() => check.run({ config } as unknown as DeployContext));
  return found.map(({ level, text }) => `${level} ${text}`);
}

/** "If the bucket does not exist or you do not have permission to access it, the HEAD request returns a generic 400 Bad Request, 403 Forbidden, or 404 Not Found" (HeadBucket, S3 API reference). */
test.each([
  [404, 'ok the name acme-second is free'],
  [403, expect.stringMatching(/^warn acme-second exists, and these credentials may not look at it/)],
])(
  '`doctor` tells whether the off-site bucket’s name is still available from S3’s HTTP status %i',
  async (status, expected) => {
    s3.plan('HeadBucket', { status, code: '' }, 5);
    s3.plan('GetBucketVersioning', { status, code: status === 404 ? 'NoSuchBucket' : 'AccessDenied' }, 5);
    expect(await runCheck('222222222222')).toEqual([expected]);
  },
);

test('doctor warns if the off-site bucket already exists, and fails if another AWS account owns it', async () => {
  expect(await runCheck('222222222222')).toEqual(['fail acme-second belongs to somebody else']);
  expect(await runCheck('111111111111')).toEqual([expect.stringMatching(/^warn acme-second exists in account 1{12}/)]);
});
