import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { fetchBucketProtectionSettings, inspectLifecycle } from '#aws/s3/bucket-state.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { parseConfig } from '#config/parse.ts';
import { catchErrorAsFinding } from '#core/checks/results.ts';
import { createBucketCheck } from '#features/checks/aws/bucket.ts';
import type { CheckContext } from '#features/checks/check.ts';
import { DEPLOY_CHECKS } from '#features/doctor/deploy/registry.ts';
import { type FaultyS3, startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';

const OURS = '111111111111';
const NODE = 'nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a }, mediator: { rds: b } } }]';
const configOf = (s3: string, more = ''): string =>
  `network: acme\nvault: { s3: { bucket: backups, ${s3} } }\nencryption: none\nsigning: { kms: key }\n${more}\n${NODE}\n`;
const deployed = (account: string) => `aws: { account: '${account}', region: eu-central-1 }`;

let s3: FaultyS3;
beforeEach(async () => {
  s3 = await startFaultyS3();
});
afterEach(() => s3.stop());

async function found(text: string, canList = true) {
  const vault = { versions: { canList: async () => canList } };
  const context = { config: parseConfig('ledgerhold.yaml', text), vault } as unknown as CheckContext;
  const credentials = { accessKeyId: 'key', secretAccessKey: 'secret' };
  const client = createS3Client({ endpoint: s3.endpoint, region: 'eu-central-1', credentials });
  const check = createBucketCheck(
    async () =>
      ({ bucket, account }) => {
        return fetchBucketProtectionSettings({ client, bucket, ...(account !== undefined && { account }) });
      },
    ({ bucket, prefix = '' }) => inspectLifecycle({ client, bucket, prefix }),
  );
  return catchErrorAsFinding(() => check.run(context));
}
const listMessages = async (text: string) => (await found(text)).map(({ level, text }) => `${level} ${text}`);

test('`doctor` passes an S3 bucket that is in the expected account and has versioning and Object Lock', async () => {
  expect(await listMessages(configOf(`account: '${OURS}'`))).toEqual([
    `ok backups belongs to account ${OURS}`,
    'ok backups keeps versions of removed objects',
    'ok backups has Object Lock',
  ]);
});

test('`doctor` names the permission that the audit needs for a bucket’s versions', async () => {
  const remedy = expect.stringContaining('s3:ListBucketVersions');
  expect(await found(configOf(''), false)).toContainEqual(expect.objectContaining({ level: 'warn', remedy }));
});

test('the S3 bucket checks are skipped for a vault in a local folder', async () => {
  expect(await listMessages(configOf('').replace(/s3: \{[^}]*\}/, 'folder: ./vault'))).toEqual([]);
});

test('a bucket in another account than configured is reported, and never written to', async () => {
  const findings = await found(configOf("account: '222222222222'"));
  expect(findings).toMatchObject([
    { level: 'fail', text: 'the bucket backups exists, but does not belong to account 222222222222' },
  ]);
  expect(findings[0]?.remedy).toContain('Do not write to it');
  expect(new Set(s3.log.map(({ operation }) => operation))).toEqual(new Set(['HeadBucket']));
});

test('the bucket check fails if the bucket belongs to a different AWS account than the deployment', async () => {
  expect(await listMessages(configOf('', deployed('222222222222')))).toEqual([
    'fail the bucket backups exists, but does not belong to account 222222222222',
  ]);
});

test('a 403 from the vault’s bucket is reported as access denied, not as a wrong owner', async () => {
  s3.plan('HeadBucket', { status: 403, code: 'AccessDenied' }, 2);
  s3.plan('GetBucketVersioning', { status: 403, code: 'AccessDenied' });
  expect(await listMessages(configOf('', deployed(OURS)))).toEqual([
    expect.stringMatching(/^fail s3:.* refused: .*AccessDenied/),
  ]);
});

test.each(['GetBucketVersioning', 'GetObjectLockConfiguration'] as const)(
  'a self-hosted vault does not need %s',
  async (operation) => {
    s3.plan(operation, { status: 403, code: 'AccessDenied' });
    const [finding] = await found(configOf(''));

    expect(finding?.level).not.toBe('fail');
    expect(finding?.remedy).toContain('s3:GetBucketVersioning and s3:GetBucketObjectLockConfiguration');
  },
);

test.each(['Suspended', undefined] as const)(
  'doctor fails a deployed network if the bucket’s versioning is %s',
  async (versions) => {
    s3.memory.bucket.versions = versions;
    const findings = await found(configOf('', deployed(OURS)));
    expect(findings).toMatchObject([
      { level: 'ok' },
      { level: 'fail', text: 'the bucket backups keeps no versions: removed objects are lost' },
      { level: 'fail', text: expect.stringContaining('has no Object Lock') },
    ]);
    expect(findings[1]?.remedy).toContain('put-bucket-versioning --bucket backups');
    expect(await listMessages(configOf(''))).toContain(
      'warn the bucket backups keeps no versions: removed objects are lost',
    );
  },
);

test('a bucket on an S3 server without versioning support gets a warning', async () => {
  s3.plan('GetBucketVersioning', { status: 501, code: 'NotImplemented' }, 5);
  expect(await listMessages(configOf(''))).toEqual([
    'warn the bucket backups keeps no versions: removed objects are lost',
  ]);
});

test('`doctor` fails a bucket without Object Lock only if the AWS deployment is configured to use it', async () => {
  s3.memory.bucket.locks = false;
  const findings = await found(configOf('', deployed(OURS)));
  expect(findings.filter(({ level }) => level !== 'ok')).toMatchObject([
    { level: 'fail', text: expect.stringContaining('has no Object Lock'), remedy: expect.stringContaining('Vault') },
  ]);
  expect(await listMessages(configOf(''))).toEqual(['ok backups keeps versions of removed objects']);
});

describe('lifecycle rules', () => {
  const before = { ...process.env };
  afterEach(() => {
    process.env = { ...before };
  });

  function checkBeforeDeploy() {
    Object.assign(process.env, {
      AWS_ENDPOINT_URL: s3.endpoint,
      AWS_ACCESS_KEY_ID: 'test',
      AWS_SECRET_ACCESS_KEY: 'dummy',
      AWS_EC2_METADATA_DISABLED: 'true',
    });
    const vault = `arn:aws:kms:eu-central-1:${OURS}:key/00000000-0000-4000-8000-000000000001`;
    const aws = { account: OURS, region: 'eu-central-1', retained: { bucket: 'backups', keys: { vault } } };
    const config = parseConfig('ledgerhold.yaml', configOf('', `aws: ${JSON.stringify(aws)}`));
    return DEPLOY_CHECKS.find(({ id }) => id === 'lifecycle')?.run({
      config,
      clock: { now: () => new Date(0) },
      setNodes: [],
    });
  }
  const listProblems = async (more = '') =>
    (await found(configOf('prefix: acme', more))).filter(({ level }) => level !== 'ok');
  const toRule = (body: string, status = 'Enabled') => `<Rule><Status>${status}</Status>${body}</Rule>`;
  const expire = '<Expiration><Days>30</Days></Expiration>';
  const moveTo = (name: string) => `<Transition><Days>1</Days><StorageClass>${name}</StorageClass></Transition>`;

  test.each([
    ['delete backups', `<Filter><Prefix>acme/sets/</Prefix></Filter>${expire}`],
    ['move backups to GLACIER', moveTo('GLACIER')],
    ['move backups to DEEP_ARCHIVE', moveTo('STANDARD_IA') + moveTo('DEEP_ARCHIVE')],
  ])('doctor reports a lifecycle rule that would %s, also before deploying', async (harm, body) => {
    s3.memory.bucket.lifecycleRule = toRule(body);
    const text = expect.stringContaining(harm);
    expect(await listProblems(deployed(OURS))).toMatchObject([{ level: 'fail', text }]);
    expect(await checkBeforeDeploy()).toMatchObject([{ level: 'fail', text }]);
    expect(await listProblems()).toMatchObject([{ level: 'warn', text }]);
  });

  test.each([
    ['is disabled', toRule(expire, 'Disabled')],
    ['has another prefix', toRule(`<Filter><Prefix>acme-logs/</Prefix></Filter>${expire}`)],
    ['needs a tag', toRule(`<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>${expire}`)],
    ['keeps files readable', toRule(moveTo('GLACIER_IR'))],
    [
      'removes delete markers',
      toRule('<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>'),
    ],
  ])('doctor passes a lifecycle rule that %s', async (_, rule) => {
    s3.memory.bucket.lifecycleRule = rule;
    expect(await listProblems(deployed(OURS))).toEqual([]);
    expect(await checkBeforeDeploy()).toEqual([]);
  });

  test('if the bucket’s lifecycle rules may not be read, the pre-deployment check warns and nothing fails', async () => {
    s3.plan('GetBucketLifecycleConfiguration', { status: 403, code: 'AccessDenied' }, 2);
    expect(await listProblems(deployed(OURS))).toEqual([]);
    expect(await checkBeforeDeploy()).toMatchObject([{ level: 'warn', text: expect.stringMatching(/^not checked/) }]);
  });
});
