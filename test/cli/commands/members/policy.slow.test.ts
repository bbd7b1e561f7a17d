import { execFileSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { PolicyDocument } from '#core/members/bucket-policy.ts';
import { type CliResult, runCli } from '#test/support/cli/cli.ts';
import {
  BUCKET,
  createMemberIamSimulator,
  KEY,
  MEMBER,
  type MemberCall,
  OPERATOR,
  OTHERS,
  REGION,
} from '#test/support/members/iam.ts';
import {
  type MemberPolicies,
  parseCloudFormationPolicies,
  parseTerraformModule,
  parseTerraformPolicies,
  synthesizeCdkPolicies,
} from '#test/support/members/templates.ts';

const CONFIG = `
network: acme
aws: { account: '${OPERATOR}', region: ${REGION} }
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: chain-1
    protocol: ethereum
    client: geth
    monitor: { rpc: 'https://rpc.example.com' }
    validators: [{ name: a, rpc: 'https://a.example.com' }]
members:
  - { id: bank-a, account: '${MEMBER}', bucket: bank-a-ledger, region: ${REGION} }
  - { id: bank-f, folder: ./bank-f }
`;

let cwd = '';
let cli: (...args: string[]) => Promise<CliResult>;
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-policy-'));
  await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
  cli = (...args) => runCli(['members', 'policy', ...args], { cwd });
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

const BANK_A = ['--member', 'bank-a'];
/** Not in the configuration, so that its bucket gets the name that is recommended. */
const BANK_C = ['--member', 'bank-c'];
const ALL = ['--kms', '--object-lock-days', '30', '--grant-reads'];
/** What is there before has to be named where nothing is made. */
const NAMED = ['--bucket', BUCKET];

const justPolicy = (text: string): MemberPolicies => ({ bucketPolicy: JSON.parse(text) as PolicyDocument });
const TEMPLATES = [
  ['json', justPolicy, NAMED, ['--kms', KEY, '--grant-reads', ...NAMED]],
  ['cloudformation', parseCloudFormationPolicies, [], ALL],
  ['terraform', parseTerraformPolicies, [], ALL],
  ['cdk', synthesizeCdkPolicies, [], ALL],
] as const;

const role = (account: string, name: string) => `arn:aws:iam::${account}:role/${name}`;
const DELIVERY = role(OPERATOR, 'ledgerhold-acme_Delivery');
const SESSION = `arn:aws:sts::${OPERATOR}:assumed-role/ledgerhold-acme_Delivery/a-run`;
const ADMIN = role(MEMBER, 'admin');
const FILE = 'ledgerhold/acme/bank-c/chain/chain-1/2026-11-24T16:00:00Z-block-0-99.rlp.gz';

/** As the delivery writes. */
const once = { 's3:if-none-match': '*', 's3:ObjectCreationOperation': 'true' };
const part = { 's3:ObjectCreationOperation': 'false' };
const encrypted = (by: string, key?: string) => ({
  's3:x-amz-server-side-encryption': by,
  ...(key && { 's3:x-amz-server-side-encryption-aws-kms-key-id': key }),
});
const customers = { 's3:x-amz-server-side-encryption-customer-algorithm': 'AES256' };

type Case = readonly [why: string, call: MemberCall];
const put = (why: string, rest: Partial<MemberCall> = {}): Case => [
  why,
  { by: DELIVERY, action: 's3:PutObject', key: FILE, context: once, ...rest },
];
const does = (action: string, rest: Partial<MemberCall> = {}): Case => [
  action,
  { by: DELIVERY, action: `s3:${action}`, ...rest },
];
const onFile = (action: string, rest: Partial<MemberCall> = {}) => does(action, { key: FILE, ...rest });

const ALLOWED: readonly Case[] = [
  put('a file'),
  put('a file, by a session of the role', { by: SESSION }),
  put('the format', { key: 'ledgerhold/acme/bank-c/format.json' }),
  put('a manifest', { key: 'ledgerhold/acme/bank-c/chain/chain-1/manifests/00000001.json' }),
  put('a key', { key: 'ledgerhold/acme/bank-c/keys/0123.pem' }),
  put('a record', { key: 'ledgerhold/acme/bank-c/chain/chain-1/records/0-99.json' }),
  put('evidence', { key: 'ledgerhold/acme/bank-c/chain/chain-1/runs/x/1/agreement.json' }),
  put('a part of a large file', { context: part }),
  put('a part of a large file, by a session', { context: part, by: SESSION }),
  onFile('AbortMultipartUpload'),
  onFile('AbortMultipartUpload', { by: SESSION }),
  // The member goes on ruling its own bucket.
  does('ListBucket', { by: ADMIN }),
  does('GetBucketPolicy', { by: ADMIN }),
  does('PutBucketPolicy', { by: ADMIN }),
  does('DeleteBucket', { by: ADMIN }),
  onFile('GetObject', { by: ADMIN }),
  onFile('DeleteObject', { by: ADMIN }),
  onFile('DeleteObjectVersion', { by: ADMIN }),
  onFile('GetObjectVersion', { by: ADMIN }),
  put('something of its own elsewhere', { by: ADMIN, key: 'mine/notes.txt', context: {} }),
];

const DENIED: readonly Case[] = [
  put('over what is there', { context: { 's3:ObjectCreationOperation': 'true' } }),
  put('over what is there, by a session', { by: SESSION, context: { 's3:ObjectCreationOperation': 'true' } }),
  put('over what is there, by the member itself', { by: ADMIN, context: { 's3:ObjectCreationOperation': 'true' } }),
  put('beside the prefix', { key: 'notes.txt' }),
  put('under another member’s prefix', { key: FILE.replace('bank-c', 'bank-a') }),
  put('under a prefix that starts alike', { key: FILE.replace('bank-c', 'bank-c2') }),
  put('under another network’s prefix', { key: FILE.replace('acme', 'acme-2') }),
  put('a part of a file beside the prefix', { key: 'large.bin', context: part }),
  put('over plain HTTP', { context: { ...once, 'aws:SecureTransport': 'false' } }),
  put('by another role of the operator', { by: role(OPERATOR, 'ledgerhold-acme-second-vault') }),
  put('by another network’s delivery', { by: role(OPERATOR, 'ledgerhold-acme-2_Delivery') }),
  put('by a role of this name under a path', { by: role(OPERATOR, 'x/ledgerhold-acme_Delivery') }),
  put('by a role of this name in another account', { by: role(OTHERS, 'ledgerhold-acme_Delivery') }),
  put('by the operator’s root', { by: `arn:aws:iam::${OPERATOR}:root` }),
  put('by a key of the operator’s', {
    context: { ...once, ...encrypted('aws:kms', KEY.replace(MEMBER, OPERATOR)) },
  }),
  put('by whichever key the writer has', { context: { ...once, ...encrypted('aws:kms') } }),
  put('by a key that only the writer knows', { context: { ...once, ...customers } }),
  put('parts by a key that only the writer knows', { context: { ...part, ...customers } }),
  ...['ListBucket', 'ListBucketVersions', 'ListBucketMultipartUploads', 'GetBucketPolicy', 'PutBucketPolicy'].map(
    (action) => does(action),
  ),
  ...['DeleteBucketPolicy', 'DeleteBucket', 'PutBucketVersioning', 'PutLifecycleConfiguration'].map((action) =>
    does(action),
  ),
  ...['PutBucketAcl', 'PutEncryptionConfiguration', 'PutBucketObjectLockConfiguration'].map((action) => does(action)),
  ...['DeleteObject', 'DeleteObjectVersion', 'GetObjectVersion', 'PutObjectAcl', 'PutObjectTagging'].map((action) =>
    onFile(action),
  ),
  ...['BypassGovernanceRetention', 'PutObjectRetention', 'PutObjectLegalHold', 'RestoreObject'].map((action) =>
    onFile(action),
  ),
  ...['ListMultipartUploadParts', 'GetObjectTagging', 'GetObjectAcl'].map((action) => onFile(action)),
  does('AbortMultipartUpload', { key: 'large.bin' }),
  does('GetObject', { key: 'notes.txt' }),
  onFile('GetObject', { by: role(OTHERS, 'admin') }),
];

/** Only where the member's key encrypts, or only where the keys of S3 do. */
const OWN_KEY = put('by the member’s key, by name', { context: { ...once, ...encrypted('aws:kms', KEY) } });
const S3_KEYS = put('by the keys of S3, by name', { context: { ...once, ...encrypted('AES256') } });
const READ = onFile('GetObject');

const evaluateCases = async (policy: PolicyDocument, cases: readonly Case[]) => {
  const judge = createMemberIamSimulator(policy);
  const judged = await Promise.all(cases.map(async ([why, call]) => ({ why, allowed: await judge(call) })));
  return { allowed: judged.filter(({ allowed }) => allowed), denied: judged.filter(({ allowed }) => !allowed) };
};

/** Each is printed and read once: an app of CDK takes its seconds. */
const known = new Map<string, Promise<MemberPolicies>>();

function reads(parse: (typeof TEMPLATES)[number][1], args: readonly string[]): Promise<MemberPolicies> {
  const found = known.get(args.join(' ')) ?? cli(...BANK_C, ...args).then(({ stdout }) => parse(stdout));
  known.set(args.join(' '), found);
  return found;
}

/** A statement that the member, or somebody else, might add beside ours. */
const WIDE = { Sid: 'Wide', Effect: 'Allow', Principal: '*', Action: 's3:*' } as const;
const widened = ({ Version, Statement }: PolicyDocument): PolicyDocument => {
  const Resource = [`arn:aws:s3:::${BUCKET}`, `arn:aws:s3:::${BUCKET}/*`];
  return { Version, Statement: [...Statement, { ...WIDE, Resource }] };
};

describe.each(TEMPLATES)(
  'a consortium member’s bucket template in %s format gives our upload role only the access it needs',
  (kind, parse, plainly, fully) => {
    let plain: MemberPolicies;
    let full: MemberPolicies;
    beforeAll(async () => {
      [plain, full] = await Promise.all([
        reads(parse, ['--for', kind, ...plainly]),
        reads(parse, ['--for', kind, ...fully]),
      ]);
    });

    test('a member’s bucket policy lets the upload role add files, and gives the owner full control', async () => {
      expect((await evaluateCases(plain.bucketPolicy, [...ALLOWED, S3_KEYS])).denied).toEqual([]);
      expect((await evaluateCases(full.bucketPolicy, [...ALLOWED, OWN_KEY, READ])).denied).toEqual([]);
    });

    test('a consortium member’s bucket template grants nothing beyond what our upload role needs', async () => {
      expect((await evaluateCases(plain.bucketPolicy, [...DENIED, OWN_KEY, READ])).allowed).toEqual([]);
      expect((await evaluateCases(full.bucketPolicy, [...DENIED, S3_KEYS])).allowed).toEqual([]);
    });

    test('a member’s bucket policy still restricts our upload role if a broad Allow is added', async () => {
      const ofTheRole = [...DENIED, READ].filter(([, { by }]) => by === DELIVERY || by === SESSION);
      expect(ofTheRole.length).toBeGreaterThanOrEqual(20);
      expect((await evaluateCases(widened(plain.bucketPolicy), ofTheRole)).allowed).toEqual([]);
    });
  },
);

describe('the KMS key that a template creates', () => {
  const viaS3 = { 'kms:ViaService': `s3.${REGION}.amazonaws.com` };
  const ofBucket = { 'kms:EncryptionContext:aws:s3:arn': `arn:aws:s3:::${BUCKET}` };
  const kms = (action: string, rest: Partial<MemberCall> = {}): Case => [
    action,
    { by: DELIVERY, action: `kms:${action}`, context: { ...viaS3, ...ofBucket }, ...rest },
  ];
  const ofObject = { 'kms:EncryptionContext:aws:s3:arn': `arn:aws:s3:::${BUCKET}/${FILE}` };
  const MAY = [
    kms('GenerateDataKey'),
    kms('Decrypt'),
    kms('Decrypt', { by: SESSION }),
    kms('Decrypt', { context: { ...viaS3, ...ofObject } }),
    kms('ScheduleKeyDeletion', { by: ADMIN, context: {} }),
  ];
  const MAY_NOT = [
    kms('Decrypt', { context: ofBucket }),
    kms('Decrypt', { context: viaS3 }),
    kms('Decrypt', { context: { ...ofBucket, 'kms:ViaService': 's3.us-east-1.amazonaws.com' } }),
    kms('Decrypt', { context: { ...viaS3, 'kms:EncryptionContext:aws:s3:arn': 'arn:aws:s3:::another' } }),
    kms('GenerateDataKey', { by: role(OPERATOR, 'another') }),
    kms('Decrypt', { by: role(OTHERS, 'ledgerhold-acme_Delivery') }),
    ...['Encrypt', 'ReEncryptFrom', 'CreateGrant', 'PutKeyPolicy', 'ScheduleKeyDeletion', 'DescribeKey'].map((action) =>
      kms(action),
    ),
  ];

  test.each(TEMPLATES.filter(([kind]) => kind !== 'json'))(
    'the bucket template for %s allows use of the member’s KMS key only through S3, for that bucket',
    async (kind, parse, _plainly, fully) => {
      const { keyPolicy = { Version: '2012-10-17', Statement: [] } } = await reads(parse, ['--for', kind, ...fully]);
      expect((await evaluateCases(keyPolicy, MAY)).denied).toEqual([]);
      expect((await evaluateCases(keyPolicy, MAY_NOT)).allowed).toEqual([]);
    },
  );
});

describe('the Terraform module', () => {
  test('the Terraform bucket is private, versioned and locked, and aborts unfinished uploads', async () => {
    const { blocks } = parseTerraformModule((await cli('--for', 'terraform', ...BANK_C, ...ALL)).stdout);
    const of = (type: string) => blocks[`resource.${type}.ledgerhold`];
    expect(of('aws_s3_bucket')).toMatchObject({
      attributes: { bucket: BUCKET, bucket_namespace: 'account-regional', object_lock_enabled: true },
      blocks: { lifecycle: { attributes: { prevent_destroy: true } } },
    });
    expect(of('aws_s3_bucket_public_access_block')?.attributes).toEqual({
      bucket: BUCKET,
      block_public_acls: true,
      block_public_policy: true,
      ignore_public_acls: true,
      restrict_public_buckets: true,
    });
    expect(JSON.stringify(of('aws_s3_bucket_ownership_controls'))).toContain('"BucketOwnerEnforced"');
    expect(JSON.stringify(of('aws_s3_bucket_versioning'))).toContain('"status":"Enabled"');
    expect(JSON.stringify(of('aws_s3_bucket_lifecycle_configuration'))).toContain('"days_after_initiation":7');
    expect(JSON.stringify(of('aws_s3_bucket_object_lock_configuration'))).toContain('{"mode":"GOVERNANCE","days":30}');
    expect(JSON.stringify(of('aws_s3_bucket_server_side_encryption_configuration'))).toContain(
      `{"sse_algorithm":"aws:kms","kms_master_key_id":"${KEY}"}`,
    );
  });

  test.each([[[]], [ALL]])(
    'the Terraform template for a consortium member uses the configured bucket name (options %j)',
    async (args) => {
      const { stdout } = await cli('--for', 'terraform', '--member', 'bank-a', ...args);
      const attributes = parseTerraformModule(stdout).blocks['resource.aws_s3_bucket.ledgerhold']?.attributes;
      expect(attributes).toMatchObject({ bucket: 'bank-a-ledger' });
      expect(attributes).not.toHaveProperty('bucket_namespace');
    },
  );

  (hasTerraform() ? test : test.skip)(
    'the Terraform module is formatted as `terraform fmt` would, if Terraform is installed',
    async () => {
      for (const args of [[], ALL]) {
        const { stdout } = await cli('--for', 'terraform', ...BANK_C, ...args);
        expect(execFileSync('terraform', ['fmt', '-'], { input: stdout, encoding: 'utf8', stdio: 'pipe' })).toBe(
          stdout,
        );
      }
    },
  );
});

function hasTerraform(): boolean {
  try {
    execFileSync('terraform', ['version'], { stdio: 'ignore', env: { ...process.env, CHECKPOINT_DISABLE: '1' } });
    return true;
  } catch {
    return false;
  }
}

describe('ledgerhold members policy', () => {
  test('`members policy` prints only the template for a consortium member’s configured bucket', async () => {
    const { exit, stdout, stderr } = await cli('--for', 'json', '--member', 'bank-a');
    expect({ exit, stderr }).toEqual({ exit: 0, stderr: '' });
    expect(JSON.stringify(JSON.parse(stdout))).toContain('arn:aws:s3:::bank-a-ledger/ledgerhold/acme/bank-a/*');
  });

  test('`members policy` defaults to the only consortium member if none is named', async () => {
    await writeFile(join(cwd, 'one.yaml'), CONFIG.replace(/^ {2}- \{ id: bank-f.*$/m, ''));
    const { json } = await cli('--for', 'terraform', '--config', 'one.yaml', '--json');
    expect(json()).toMatchObject({ ok: true, member: 'bank-a', bucket: 'bank-a-ledger' });
  });

  test('`members policy --json` prints the member, bucket location, IAM role and bucket template', async () => {
    const { json } = await cli('--for', 'cloudformation', '--member', 'bank-a', '--json');
    expect(json()).toEqual({
      ok: true,
      code: 'POLICY',
      for: 'cloudformation',
      network: 'acme',
      member: 'bank-a',
      bucket: 'bank-a-ledger',
      prefix: 'ledgerhold/acme/bank-a/',
      role: DELIVERY,
      template: (await cli('--for', 'cloudformation', '--member', 'bank-a')).stdout.trimEnd(),
    });
  });

  test('`members policy` includes the AWS Region in the upload role’s name if the config asks for that', async () => {
    const further = CONFIG.replace(`region: ${REGION} }`, 'region: us-east-1, regionInNames: true }');
    await writeFile(join(cwd, 'further.yaml'), further);
    const ours = role(OPERATOR, 'ledgerhold-acme_us-east-1_Delivery');
    for (const kind of ['cloudformation', 'terraform', 'cdk', 'json']) {
      const args = ['--for', kind, '--config', 'further.yaml', '--member', 'bank-a', '--json'];
      expect((await cli(...args)).json()).toMatchObject({ ok: true, role: ours });
    }
    const { bucketPolicy } = justPolicy((await cli('--for', 'json', '--config', 'further.yaml', ...BANK_A)).stdout);
    expect(JSON.stringify(bucketPolicy)).toContain(ours);
    expect(JSON.stringify(bucketPolicy)).not.toContain(DELIVERY);
    const { stdout } = await cli('--for', 'cdk', '--config', 'further.yaml', ...BANK_C);
    expect(stdout).toContain("'LedgerholdMember-acme-us-east-1'");
    expect(stdout).toContain("operatorRegion: 'us-east-1'");
    const formed = JSON.parse((await cli('--for', 'cloudformation', '--config', 'further.yaml', ...BANK_C)).stdout);
    expect(formed.Resources.Bucket.Properties.BucketNamePrefix).toBe('ledgerhold-us-east-1-acme-bank-c');
  });

  test('`members policy` prints the statement to add to an existing KMS key’s policy', async () => {
    const args = ['--for', 'cloudformation', ...BANK_C, '--kms', KEY];
    const { keyStatement } = (await cli(...args, '--json')).json();
    expect((await cli(...args)).stderr).toContain(JSON.stringify(keyStatement));
    const made = await reads(parseCloudFormationPolicies, ['--for', 'cloudformation', '--kms']);
    expect(made.keyPolicy?.Statement).toContainEqual(keyStatement);
  });

  test.each([
    ['a key in another account', ['--member', 'bank-a', '--kms', KEY.replace(MEMBER, OTHERS)], OTHERS],
    ['a key in another Region', ['--member', 'bank-a', '--kms', KEY.replace(REGION, 'eu-west-1')], 'eu-west-1'],
    ['a bucket of another account', ['--member', 'bank-a', '--bucket', BUCKET.replace(MEMBER, OTHERS)], OTHERS],
    [
      'a key in another account than the named bucket',
      [...BANK_C, ...NAMED, '--kms', KEY.replace(MEMBER, OTHERS)],
      OTHERS,
    ],
    ['a KMS alias', [...BANK_C, '--kms', 'alias/mine'], '--kms'],
    ['an invalid bucket name', [...BANK_C, '--bucket', 'Bank_C'], '--bucket'],
    ['an Object Lock of zero days', [...BANK_C, '--object-lock-days', '0'], '--object-lock-days'],
    ['an Object Lock of half a day', [...BANK_C, '--object-lock-days', '0.5'], '--object-lock-days'],
    ['an invalid member id', ['--member', 'bank/c'], '--member'],
    ['a member with a folder', ['--member', 'bank-f'], 'bank-f has a folder'],
    ['to guess among several members', [], 'has 2 members'],
  ])('members policy refuses %s with a named error', async (_what, args, named) => {
    const { exit, stdout, stderr } = await cli('--for', 'cdk', ...args);
    expect({ exit, stdout }).toEqual({ exit: 2, stdout: '' });
    expect(stderr).toContain(named);
  });

  test.each([
    [[], '--bucket'],
    [[...NAMED, '--kms'], '--kms ARN'],
    [[...NAMED, '--object-lock-days', '3'], '--object-lock-days'],
  ])('`members policy --for json` exits with 2 for the options %j', async (args, named) => {
    const { exit, stderr } = await cli('--for', 'json', ...BANK_C, ...args);
    expect(exit).toBe(2);
    expect(stderr).toContain(named);
  });

  test('`members policy` refuses a bucket name that contains another AWS account’s id', async () => {
    await writeFile(join(cwd, 'itself.yaml'), CONFIG.replace(`, bucket: bank-a-ledger, region: ${REGION}`, ''));
    const args = ['--for', 'cdk', '--config', 'itself.yaml', '--member', 'bank-a'];
    expect((await cli(...args)).exit).toBe(0);
    const refused = await cli(...args, '--bucket', BUCKET.replace(MEMBER, OTHERS));
    expect({ exit: refused.exit, stdout: refused.stdout }).toEqual({ exit: 2, stdout: '' });
    expect(refused.stderr).toContain(OTHERS);
  });

  test('`members policy` warns if the named consortium member is not in the config', async () => {
    expect((await cli('--for', 'cdk', ...BANK_C)).stderr).toContain('no member bank-c yet');
  });

  test('`members policy` exits with 2 if the config names no AWS account', async () => {
    await writeFile(join(cwd, 'nowhere.yaml'), CONFIG.replace(/^aws: .*$/m, ''));
    const { exit, stderr } = await cli('--for', 'cdk', '--member', 'bank-a', '--config', 'nowhere.yaml');
    expect(exit).toBe(2);
    expect(stderr).toContain('AWS account');
  });
});

test('`members policy` prints an upload-only user policy for a non-AWS S3 server', async () => {
  const there = ['--member', 'bank-c', '--endpoint', 'https://s3.bank-c.example', '--bucket', 'ledger'];
  const { exit, stdout, stderr } = await cli('--for', 'json', ...there);
  expect(exit).toBe(0);
  expect(JSON.parse(stdout)).toEqual({
    Version: '2012-10-17',
    Statement: [
      {
        Effect: 'Allow',
        Action: ['s3:PutObject', 's3:AbortMultipartUpload'],
        Resource: ['arn:aws:s3:::ledger/ledgerhold/acme/bank-c/*'],
      },
    ],
  });
  expect(stderr).toContain('turn on versioning in ledger');
  expect((await cli('--for', 'terraform', ...there)).exit).toBe(2);
});
