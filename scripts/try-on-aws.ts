import { randomUUID } from 'node:crypto';
import { parseArgs } from 'node:util';
import {
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStacksCommand,
  UpdateStackCommand,
  waitUntilStackCreateComplete,
  waitUntilStackDeleteComplete,
  waitUntilStackUpdateComplete,
} from '@aws-sdk/client-cloudformation';
import { GetRoleCommand, IAMClient } from '@aws-sdk/client-iam';
import {
  CreateDBClusterSnapshotCommand,
  DeleteDBClusterCommand,
  DescribeDBSnapshotsCommand,
  RDSClient,
} from '@aws-sdk/client-rds';
import {
  AbortMultipartUploadCommand,
  CopyObjectCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  HeadObjectCommand,
  ListObjectsV2Command,
  PutBucketPolicyCommand,
  PutObjectCommand,
  type S3Client,
  UploadPartCopyCommand,
} from '@aws-sdk/client-s3';
import { AssumeRoleCommand, GetCallerIdentityCommand, STSClient } from '@aws-sdk/client-sts';
import { extractCredentials } from '#aws/clients/assumed-role.ts';
import { createS3Destination } from '#aws/members/s3-destination.ts';
import { createMemberS3Client, createS3Client } from '#aws/s3/client.ts';
import { getHttpStatus } from '#aws/s3/errors.ts';
import { getRegionPartition } from '#core/aws/partitions.ts';
import { buildMemberBucketPolicy } from '#core/members/policy.ts';
import { getMemberPrefix } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { DEPLOYMENT_CLAIMS, type DeploymentDeps, NOT_TRIED } from './try-deployment.ts';
import { RENAME_CLAIMS } from './try-renames.ts';

const USAGE = `node scripts/try-on-aws.ts --account DIGITS --region REGION [--network NAME] [--role ARN]

Tries on real AWS what the tests take for granted about it, and what the trial (npm run demo:aws) does not reach.
Makes a stack with two small buckets and a role, which cost less than a cent, and deletes them again. Needs
credentials of an administrator of this account, best of one for experiments.

--network also reads the snapshots of a deployed network: run it in both accounts. --role, with --network, restores one
snapshot as this role, which has only \`grantRestore\`, and deletes the instance: that costs up to an hour of it.`;

const STACK = 'ledgerhold-try-on-aws';
const NETWORK = 'try';
const MEMBER = 'member';
const PREFIX = getMemberPrefix(NETWORK, MEMBER);
const BODY = Buffer.from('a file');
const FILE = 'chain/file';
/** The name of no snapshot or cluster. */
const ABSENT = `ledgerhold-absent-${randomUUID()}`;

interface Deps extends DeploymentDeps {
  readonly s3: S3Client;
  /** Bucket names: `vault` is set up like a vault's bucket, and `bucket` like a member's, with its policy. */
  readonly vault: string;
  readonly bucket: string;
  /** A client that may read the objects of `vault`, but not list them. */
  readonly reader: S3Client;
  /** A client with the rights `NARROW_RDS`. */
  readonly narrowRds: RDSClient;
  /** A client that may describe only this stack, as `grantRead` allows it. */
  readonly narrowStacks: CloudFormationClient;
}

interface Claim {
  readonly what: string;
  /** The AWS documentation page that makes the claim. */
  readonly page: string;
  /** The outcomes that Ledgerhold's code handles. */
  readonly assumed: readonly string[];
  readonly observe: (deps: Deps) => Promise<string>;
}

const DONE = 'done';

/** Resolves to `done` if the call succeeds, or else to the error's HTTP status and name. */
const describeOutcome = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => DONE,
    (error: Error) => `${getHttpStatus(error) ?? ''} ${error.name}`.trim(),
  );

const getTargetParams = ({ bucket }: Deps, key: string) => ({ Bucket: bucket, Key: PREFIX + key });
const getCopySourceParams = ({ vault }: Deps) => ({ CopySource: `${vault}/${FILE}` });

/** Tests a snapshot name of this length. The cluster does not exist, so nothing is created. */
const tryClusterSnapshotName = ({ rds }: Deps, length: number): Promise<string> =>
  describeOutcome(
    rds.send(
      new CreateDBClusterSnapshotCommand({
        DBClusterSnapshotIdentifier: 'l'.repeat(length),
        DBClusterIdentifier: 'ledgerhold-no-such-cluster',
      }),
    ),
  );

const deliver = async (deps: Deps): Promise<string> => {
  const { s3: client, account, region, bucket, vault } = deps;
  const from = { client, bucket: vault, account };
  const to = createS3Destination(
    { client, bucket, account, region, prefix: PREFIX, partition: getRegionPartition(region), source: from },
    { now: () => new Date() },
  );
  const item = { key: FILE, size: BODY.length, sha256: sha256(BODY), kind: 'file' } as const;
  const none = async function* () {};
  return (await to.put(item, none, AbortSignal.any([]))).outcome;
};

/** An update, so that a refusal rolls back only this. The output repeats a parameter, because a request has 51,200 bytes at most. */
async function measureLargeOutput({ region }: Deps): Promise<string> {
  const client = new CloudFormationClient({ region });
  const TemplateBody = JSON.stringify({
    Parameters: { Part: { Type: 'String', Default: 'x'.repeat(1000) } },
    Resources: { ...TEMPLATE.Resources, Change: { Type: 'AWS::CloudFormation::WaitConditionHandle' } },
    Outputs: { Large: { Value: { 'Fn::Sub': '${Part}'.repeat(100) } } },
  });
  await client.send(new UpdateStackCommand({ StackName: STACK, TemplateBody, Capabilities: ['CAPABILITY_IAM'] }));
  await waitUntilStackUpdateComplete({ client, maxWaitTime: 300, minDelay: 2 }, { StackName: STACK });
  const { Stacks } = await client.send(new DescribeStacksCommand({ StackName: STACK }));
  return `${Stacks?.[0]?.Outputs?.[0]?.OutputValue?.length} characters`;
}

const CLAIMS: readonly Claim[] = [
  {
    what: 'a repeated delivery of a file finds it there',
    page: 'S3 API reference, CompleteMultipartUpload',
    assumed: ['there'],
    observe: (deps) => deliver(deps).then(() => deliver(deps)),
  },
  {
    what: 'CopyObject with If-None-Match into a member’s bucket (the guide: 501, the API reference: it copies)',
    page: 'S3 User Guide, Enforce conditional writes on Amazon S3 buckets; S3 API reference, CopyObject',
    assumed: ['501 NotImplemented', DONE],
    observe: (deps) =>
      describeOutcome(
        deps.s3.send(
          new CopyObjectCommand({ ...getTargetParams(deps, 'copy'), ...getCopySourceParams(deps), IfNoneMatch: '*' }),
        ),
      ),
  },
  {
    what: 'a range of an object under 5 MB cannot be copied',
    page: 'S3 API reference, UploadPartCopy',
    assumed: ['400 InvalidRequest'],
    observe: async (deps) => {
      const at = getTargetParams(deps, 'range');
      const { UploadId } = await deps.s3.send(new CreateMultipartUploadCommand(at));
      const part = { ...at, ...getCopySourceParams(deps), UploadId, PartNumber: 1, CopySourceRange: 'bytes=0-2' };
      const result = await describeOutcome(deps.s3.send(new UploadPartCopyCommand(part)));
      await deps.s3.send(new AbortMultipartUploadCommand({ ...at, UploadId }));
      return result;
    },
  },
  {
    what: 'a missing object is 403 for a role that may not list the bucket',
    page: 'S3 API reference, HeadObject',
    assumed: ['403 403', '403 Forbidden', '403 Unknown', '403 AccessDenied'],
    observe: ({ reader, vault }) =>
      describeOutcome(reader.send(new HeadObjectCommand({ Bucket: vault, Key: 'missing' }))),
  },
  {
    what: 'the name of a cluster’s snapshot may have 63 characters',
    page: 'RDS API reference, CreateDBClusterSnapshot',
    assumed: ['404 DBClusterNotFoundFault'],
    observe: (deps) => tryClusterSnapshotName(deps, 63),
  },
  {
    what: 'the name of a cluster’s snapshot may not have 64 characters',
    page: 'RDS API reference, CreateDBClusterSnapshot',
    assumed: ['400 InvalidParameterValue'],
    observe: (deps) => tryClusterSnapshotName(deps, 64),
  },
  {
    what: 'describing a snapshot by name needs no right to its database',
    page: 'Service Authorization Reference, Amazon RDS',
    assumed: ['404 DBSnapshotNotFoundFault'],
    observe: ({ narrowRds }) =>
      describeOutcome(narrowRds.send(new DescribeDBSnapshotsCommand({ DBSnapshotIdentifier: ABSENT }))),
  },
  {
    what: 'deleting a cluster without a final snapshot needs no right to snapshots',
    page: 'Service Authorization Reference, Amazon RDS',
    assumed: ['404 DBClusterNotFoundFault'],
    observe: ({ narrowRds }) =>
      describeOutcome(
        narrowRds.send(new DeleteDBClusterCommand({ DBClusterIdentifier: ABSENT, SkipFinalSnapshot: true })),
      ),
  },
  {
    what: 'the account has the role with which RDS copies snapshots into it',
    page: 'RDS User Guide, Using service-linked roles for Amazon RDS',
    assumed: [DONE],
    observe: ({ region }) =>
      describeOutcome(new IAMClient({ region }).send(new GetRoleCommand({ RoleName: 'AWSServiceRoleForRDS' }))),
  },
  {
    what: 'the account has the role of ECS, without which its first deployment with Fargate may fail',
    page: 'ECS Developer Guide, Using service-linked roles for Amazon ECS',
    assumed: [DONE],
    observe: ({ region }) =>
      describeOutcome(new IAMClient({ region }).send(new GetRoleCommand({ RoleName: 'AWSServiceRoleForECS' }))),
  },
  {
    what: 'a role that may describe only one stack can do so by its name',
    page: 'Service Authorization Reference, AWS CloudFormation',
    assumed: [DONE],
    observe: ({ narrowStacks }) => describeOutcome(narrowStacks.send(new DescribeStacksCommand({ StackName: STACK }))),
  },
  {
    what: 'a stack output has room for the largest published config',
    page: 'CloudFormation User Guide, Understand CloudFormation quotas',
    assumed: ['100000 characters'],
    observe: measureLargeOutput,
  },
  ...DEPLOYMENT_CLAIMS,
  ...RENAME_CLAIMS,
];

const NARROW_RDS = Object.entries({ 'rds:DescribeDBSnapshots': 'snapshot', 'rds:DeleteDBCluster': 'cluster' }).map(
  ([Action, kind]) => ({
    Effect: 'Allow',
    Action,
    Resource: { 'Fn::Sub': `arn:\${AWS::Partition}:rds:\${AWS::Region}:\${AWS::AccountId}:${kind}:${ABSENT}` },
  }),
);

const TEMPLATE = {
  Resources: {
    Vault: { Type: 'AWS::S3::Bucket' },
    Bucket: { Type: 'AWS::S3::Bucket' },
    Reader: {
      Type: 'AWS::IAM::Role',
      Properties: {
        AssumeRolePolicyDocument: {
          Version: '2012-10-17',
          Statement: [{ Effect: 'Allow', Action: 'sts:AssumeRole', Principal: { AWS: { Ref: 'AWS::AccountId' } } }],
        },
        Policies: [
          {
            PolicyName: 'reads',
            PolicyDocument: {
              Version: '2012-10-17',
              Statement: [
                { Effect: 'Allow', Action: 's3:GetObject', Resource: { 'Fn::Sub': '${Vault.Arn}/*' } },
                {
                  Effect: 'Allow',
                  Action: 'cloudformation:DescribeStacks',
                  Resource: {
                    'Fn::Sub':
                      'arn:${AWS::Partition}:cloudformation:${AWS::Region}:${AWS::AccountId}:stack/${AWS::StackName}/*',
                  },
                },
                ...NARROW_RDS,
              ],
            },
          },
        ],
      },
    },
  },
  Outputs: {
    Vault: { Value: { Ref: 'Vault' } },
    Bucket: { Value: { Ref: 'Bucket' } },
    Reader: { Value: { 'Fn::GetAtt': ['Reader', 'Arn'] } },
  },
};

interface AwsTarget extends Omit<DeploymentDeps, 'rds'> {
  /** An emulator's URL, if a test runs this script. */
  readonly endpoint?: string;
}

/** Tests and prints every claim, then deletes what it created. Resolves to the number of claims that differ. */
async function testAllClaims(awsTarget: AwsTarget, stop: AbortSignal): Promise<number> {
  const cloudFormation = new CloudFormationClient({ region: awsTarget.region });
  const s3 = createS3Client(awsTarget);
  const create = {
    StackName: STACK,
    TemplateBody: JSON.stringify(TEMPLATE),
    Capabilities: ['CAPABILITY_IAM' as const],
  };
  // Rejects if the stack already exists. That happens outside the `try`, so an existing stack is never deleted.
  await cloudFormation.send(new CreateStackCommand(create));
  let buckets: readonly string[] = [];
  try {
    const waiting = { client: cloudFormation, maxWaitTime: 300, minDelay: 2, abortSignal: stop };
    await waitUntilStackCreateComplete(waiting, { StackName: STACK });
    const { Stacks } = await cloudFormation.send(new DescribeStacksCommand({ StackName: STACK }));
    const outputs = Object.fromEntries(
      (Stacks?.[0]?.Outputs ?? []).map(({ OutputKey = '', OutputValue = '' }) => [OutputKey, OutputValue]),
    );
    const { Vault: vault = '', Bucket: bucket = '', Reader = '' } = outputs;
    buckets = [vault, bucket];
    const access = { network: NETWORK, member: MEMBER, operatorAccount: awsTarget.account, bucket };
    const Policy = JSON.stringify(
      buildMemberBucketPolicy({ ...access, partition: getRegionPartition(awsTarget.region) }),
    );
    await s3.send(new PutBucketPolicyCommand({ Bucket: bucket, Policy }));
    await s3.send(new PutObjectCommand({ Bucket: vault, Key: FILE, Body: BODY }));
    const clients = await assumeReaderRole(Reader, awsTarget, vault);
    const deps = {
      ...awsTarget,
      s3: createMemberS3Client(awsTarget),
      rds: new RDSClient({ region: awsTarget.region }),
      vault,
      bucket,
      ...clients,
    };
    return await reportClaims(deps, stop);
  } finally {
    await deleteTestStack(cloudFormation, s3, buckets);
  }
}

/** Retries, because a new IAM role takes some seconds to propagate. */
async function assumeReaderRole(RoleArn: string, awsTarget: AwsTarget, vault: string) {
  const sts = new STSClient({ region: awsTarget.region });
  for (let tries = 1; ; tries += 1) {
    try {
      const result = await sts.send(new AssumeRoleCommand({ RoleArn, RoleSessionName: 'try-on-aws' }));
      const credentials = extractCredentials(result);
      if (credentials === undefined) throw new Error('STS gave incomplete credentials');
      const reader = createMemberS3Client({ ...awsTarget, credentials });
      await reader.send(new HeadObjectCommand({ Bucket: vault, Key: FILE }));
      return {
        reader,
        narrowRds: new RDSClient({ region: awsTarget.region, credentials }),
        narrowStacks: new CloudFormationClient({ region: awsTarget.region, credentials }),
      };
    } catch (error) {
      if (tries === 20) throw error;
      await new Promise((resolve) => setTimeout(resolve, 3_000));
    }
  }
}

async function reportClaims(deps: Deps, stop: AbortSignal): Promise<number> {
  let differ = 0;
  for (const { what, page, assumed, observe } of CLAIMS) {
    stop.throwIfAborted();
    const result = await observe(deps).catch((error: Error) => `${error.name}: ${error.message}`);
    if (result.startsWith(NOT_TRIED)) {
      console.log(`not tried   ${what}: ${result}`);
      continue;
    }
    const fits = assumed.includes(result);
    if (!fits) differ += 1;
    console.log(`${fits ? 'as assumed' : 'DIFFERS   '}  ${what}: ${result}`);
    if (!fits) console.log(`            assumed: ${assumed.join(', or ')} (${page})`);
  }
  return differ;
}

async function deleteTestStack(client: CloudFormationClient, s3: S3Client, buckets: readonly string[]): Promise<void> {
  try {
    for (const Bucket of buckets) {
      const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket }));
      for (const { Key } of Contents) await s3.send(new DeleteObjectCommand({ Bucket, Key }));
    }
    await client.send(new DeleteStackCommand({ StackName: STACK }));
    await waitUntilStackDeleteComplete({ client, maxWaitTime: 300, minDelay: 2 }, { StackName: STACK });
    console.log(`Removed all of it: the stack ${STACK} is deleted.`);
  } catch (error) {
    console.error(`Not all was removed: empty its buckets and delete the stack ${STACK} in CloudFormation.`);
    throw error;
  }
}

async function main(): Promise<number> {
  const { account, region, ...given } = parseArgs({
    options: {
      account: { type: 'string' },
      region: { type: 'string' },
      network: { type: 'string' },
      role: { type: 'string' },
    },
  }).values;
  if (account === undefined || region === undefined) {
    console.error(USAGE);
    return 2;
  }
  const { Account } = await new STSClient({ region }).send(new GetCallerIdentityCommand({}));
  if (Account !== account) {
    console.error(`These credentials are for account ${Account}, not ${account}.`);
    return 2;
  }
  const stop = new AbortController();
  process.once('SIGINT', () => stop.abort(new Error('stopped by Ctrl-C')));
  const endpoint = process.env['AWS_ENDPOINT_URL'];
  const differ = await testAllClaims(
    { account, region, ...given, ...(endpoint === undefined ? {} : { endpoint }) },
    stop.signal,
  );
  console.log(differ === 0 ? 'Nothing differs.' : `${differ} of ${CLAIMS.length} differ.`);
  return differ === 0 ? 0 : 1;
}

if (import.meta.main) process.exitCode = await main();
