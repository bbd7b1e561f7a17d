import { parseArgs } from 'node:util';
import {
  CloudFormationClient,
  CreateStackCommand,
  DeleteStackCommand,
  DescribeStacksCommand,
  waitUntilStackCreateComplete,
  waitUntilStackDeleteComplete,
} from '@aws-sdk/client-cloudformation';
import { CreateDBClusterSnapshotCommand, RDSClient } from '@aws-sdk/client-rds';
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
import { credentialsIn } from '../src/aws/assumed-role.ts';
import { s3Destination } from '../src/aws/members/s3-destination.ts';
import { memberClient, s3Client } from '../src/aws/s3/client.ts';
import { statusOf } from '../src/aws/s3/errors.ts';
import { memberPolicy } from '../src/core/members/policy.ts';
import { memberPrefix } from '../src/core/names.ts';
import { partitionOf } from '../src/core/partitions.ts';
import { sha256 } from '../src/io/digest.ts';

const USAGE = `node scripts/try-on-aws.ts --account DIGITS --region REGION

Tries on real AWS what the tests take for granted about it, because AWS's pages contradict each other or no emulator
does it. Makes a stack with two small buckets and a role, which cost less than a cent, and deletes them again. Needs
credentials of an administrator of this account, best of one for experiments.`;

const STACK = 'ledgerhold-try-on-aws';
const [NETWORK, MEMBER] = ['try', 'member'];
const PREFIX = memberPrefix(NETWORK, MEMBER);
const BODY = Buffer.from('a file');
const FILE = 'chain/file';

interface World {
  readonly account: string;
  readonly region: string;
  readonly s3: S3Client;
  readonly rds: RDSClient;
  /** Like a vault's bucket, and like a member's with its policy. */
  readonly vault: string;
  readonly bucket: string;
  /** May read objects of `vault`, and not list them. */
  readonly reader: S3Client;
}

interface Claim {
  readonly what: string;
  /** Where AWS says it. */
  readonly page: string;
  /** The answers that the code is ready for. */
  readonly assumed: readonly string[];
  readonly seen: (world: World) => Promise<string>;
}

const DONE = 'done';

/** The answer to a call: `done`, or status and name of the error. */
const answerOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => DONE,
    (error: Error) => `${statusOf(error) ?? ''} ${error.name}`.trim(),
  );

const target = ({ bucket }: World, key: string) => ({ Bucket: bucket, Key: PREFIX + key });
const source = ({ vault }: World) => ({ CopySource: `${vault}/${FILE}` });

/** Names a cluster that does not exist, so nothing is made. */
const clusterSnapshot = ({ rds }: World, length: number): Promise<string> =>
  answerOf(
    rds.send(
      new CreateDBClusterSnapshotCommand({
        DBClusterSnapshotIdentifier: 'l'.repeat(length),
        DBClusterIdentifier: 'ledgerhold-no-such-cluster',
      }),
    ),
  );

const deliver = async (world: World): Promise<string> => {
  const { s3: client, account, region, bucket, vault } = world;
  const from = { client, bucket: vault, account };
  const to = s3Destination(
    { client, bucket, account, region, prefix: PREFIX, partition: partitionOf(region), source: from },
    { now: () => new Date() },
  );
  const item = { key: FILE, size: BODY.length, sha256: sha256(BODY), kind: 'file' } as const;
  const none = async function* () {};
  return (await to.put(item, none, AbortSignal.any([]))).outcome;
};

const CLAIMS: readonly Claim[] = [
  {
    what: 'a delivery copies a file into a bucket whose policy demands If-None-Match',
    page: 'S3 User Guide, Enforce conditional writes on Amazon S3 buckets',
    assumed: ['written'],
    seen: deliver,
  },
  {
    what: 'the same delivery again finds the file there',
    page: 'S3 API reference, CompleteMultipartUpload',
    assumed: ['there'],
    seen: deliver,
  },
  {
    what: 'CopyObject with If-None-Match into that bucket (the guide: 501, the API reference: it copies)',
    page: 'S3 User Guide, Enforce conditional writes on Amazon S3 buckets; S3 API reference, CopyObject',
    assumed: ['501 NotImplemented', DONE],
    seen: (world) =>
      answerOf(world.s3.send(new CopyObjectCommand({ ...target(world, 'copy'), ...source(world), IfNoneMatch: '*' }))),
  },
  {
    what: 'a write without If-None-Match into that bucket is refused',
    page: 'S3 User Guide, Enforce conditional writes on Amazon S3 buckets',
    assumed: ['403 AccessDenied'],
    seen: (world) => answerOf(world.s3.send(new PutObjectCommand({ ...target(world, 'put'), Body: BODY }))),
  },
  {
    what: 'a range of an object under 5 MB cannot be copied',
    page: 'S3 API reference, UploadPartCopy',
    assumed: ['400 InvalidRequest'],
    seen: async (world) => {
      const at = target(world, 'range');
      const { UploadId } = await world.s3.send(new CreateMultipartUploadCommand(at));
      const part = { ...at, ...source(world), UploadId, PartNumber: 1, CopySourceRange: 'bytes=0-2' };
      const answer = await answerOf(world.s3.send(new UploadPartCopyCommand(part)));
      await world.s3.send(new AbortMultipartUploadCommand({ ...at, UploadId }));
      return answer;
    },
  },
  {
    what: 'a missing object is 403 for a role that may not list the bucket',
    page: 'S3 API reference, HeadObject',
    assumed: ['403 403', '403 Forbidden', '403 Unknown', '403 AccessDenied'],
    seen: ({ reader, vault }) => answerOf(reader.send(new HeadObjectCommand({ Bucket: vault, Key: 'missing' }))),
  },
  {
    what: 'the name of a cluster’s snapshot may have 63 characters',
    page: 'RDS API reference, CreateDBClusterSnapshot',
    assumed: ['404 DBClusterNotFoundFault'],
    seen: (world) => clusterSnapshot(world, 63),
  },
  {
    what: 'the name of a cluster’s snapshot may not have 64 characters',
    page: 'RDS API reference, CreateDBClusterSnapshot',
    assumed: ['400 InvalidParameterValue'],
    seen: (world) => clusterSnapshot(world, 64),
  },
];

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
              Statement: [{ Effect: 'Allow', Action: 's3:GetObject', Resource: { 'Fn::Sub': '${Vault.Arn}/*' } }],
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

interface Place {
  readonly account: string;
  readonly region: string;
  /** Of an emulator, if a test runs this. */
  readonly endpoint?: string;
}

/** Tries all claims, and prints each. Resolves to the number of those that differ. Removes all that it has made. */
async function tryAll(place: Place, stop: AbortSignal): Promise<number> {
  const cloudFormation = new CloudFormationClient({ region: place.region });
  const s3 = s3Client(place);
  const create = {
    StackName: STACK,
    TemplateBody: JSON.stringify(TEMPLATE),
    Capabilities: ['CAPABILITY_IAM' as const],
  };
  // Rejects if there is such a stack, which is then not ours to delete.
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
    const access = { network: NETWORK, member: MEMBER, operatorAccount: place.account, bucket };
    const Policy = JSON.stringify(memberPolicy({ ...access, partition: partitionOf(place.region) }));
    await s3.send(new PutBucketPolicyCommand({ Bucket: bucket, Policy }));
    await s3.send(new PutObjectCommand({ Bucket: vault, Key: FILE, Body: BODY }));
    const reader = await readerAs(Reader, place, vault);
    const world = {
      ...place,
      s3: memberClient(place),
      rds: new RDSClient({ region: place.region }),
      vault,
      bucket,
      reader,
    };
    return await tellAll(world, stop);
  } finally {
    await remove(cloudFormation, s3, buckets);
  }
}

/** A new role is known everywhere only after some seconds. */
async function readerAs(RoleArn: string, place: Place, vault: string): Promise<S3Client> {
  const sts = new STSClient({ region: place.region });
  for (let tries = 1; ; tries += 1) {
    try {
      const answer = await sts.send(new AssumeRoleCommand({ RoleArn, RoleSessionName: 'try-on-aws' }));
      const credentials = credentialsIn(answer);
      if (credentials === undefined) throw new Error('STS gave incomplete credentials');
      const reader = memberClient({ ...place, credentials });
      await reader.send(new HeadObjectCommand({ Bucket: vault, Key: FILE }));
      return reader;
    } catch (error) {
      if (tries === 20) throw error;
      await new Promise((resolve) => setTimeout(resolve, 3_000));
    }
  }
}

async function tellAll(world: World, stop: AbortSignal): Promise<number> {
  let differ = 0;
  for (const { what, page, assumed, seen } of CLAIMS) {
    stop.throwIfAborted();
    const answer = await seen(world).catch((error: Error) => `${error.name}: ${error.message}`);
    const fits = assumed.includes(answer);
    if (!fits) differ += 1;
    console.log(`${fits ? 'as assumed' : 'DIFFERS   '}  ${what}: ${answer}`);
    if (!fits) console.log(`            assumed: ${assumed.join(', or ')} (${page})`);
  }
  return differ;
}

async function remove(client: CloudFormationClient, s3: S3Client, buckets: readonly string[]): Promise<void> {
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
  const { account, region } = parseArgs({
    options: { account: { type: 'string' }, region: { type: 'string' } },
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
  const differ = await tryAll({ account, region, ...(endpoint === undefined ? {} : { endpoint }) }, stop.signal);
  console.log(differ === 0 ? 'Nothing differs.' : `${differ} of ${CLAIMS.length} differ.`);
  return differ === 0 ? 0 : 1;
}

if (import.meta.main) process.exitCode = await main();
