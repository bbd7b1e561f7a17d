import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type { PolicyDocument } from '#core/members/bucket-policy.ts';
import { type HclFile, parseHcl } from './hcl.ts';
import { BUCKET, KEY, MEMBER, REGION } from './iam.ts';
import { resolveTemplate } from './resolve-template.ts';

const ROOT = join(import.meta.dirname, '../../..');

/** The policies that a template creates when it is deployed to `MEMBER` and `REGION`. */
export interface MemberPolicies {
  readonly bucketPolicy: PolicyDocument;
  readonly keyPolicy?: PolicyDocument;
}

interface Resource {
  readonly Type: string;
  readonly Properties: Readonly<Record<string, unknown>>;
}

interface Names {
  readonly BucketName?: string;
  readonly BucketNamePrefix?: string;
}

/** Resolves a template's resources, and indexes them by type. Each type must occur only once. */
export function indexResourcesByType(template: {
  readonly Resources: Record<string, Resource>;
}): Record<string, Resource> {
  const pseudo = { 'AWS::AccountId': MEMBER, 'AWS::Region': REGION, 'AWS::Partition': 'aws' };
  const names = Object.entries(template.Resources).map(([id, { Type, Properties }]) => {
    const { BucketNamePrefix = '', BucketName = `${BucketNamePrefix}-${MEMBER}-${REGION}-an` } = Properties as Names;
    const [ref, arn] = Type === 'AWS::KMS::Key' ? ['1234', KEY] : [BucketName, `arn:aws:s3:::${BucketName}`];
    return { [id]: ref, [`${id}.Arn`]: arn };
  });
  const deployed: Record<string, string> = Object.assign(pseudo, ...names);
  const resources = resolveTemplate(template.Resources, deployed) as Record<string, Resource>;
  return Object.fromEntries(Object.values(resources).map((resource) => [resource.Type, resource]));
}

export function parseCloudFormationPolicies(text: string): MemberPolicies {
  const found = indexResourcesByType(JSON.parse(text));
  const keyPolicy = found['AWS::KMS::Key']?.Properties['KeyPolicy'] as PolicyDocument | undefined;
  const bucketPolicy = found['AWS::S3::BucketPolicy']?.Properties['PolicyDocument'] as PolicyDocument;
  return { bucketPolicy, ...(keyPolicy && { keyPolicy }) };
}

/** Parses a Terraform module, with fixed values for its data sources and resources. Throws for an unknown reference. */
export function parseTerraformModule(text: string): HclFile {
  const known: Record<string, string> = {
    'data.aws_caller_identity.current.account_id': MEMBER,
    'data.aws_region.current.region': REGION,
    'data.aws_partition.current.partition': 'aws',
    'aws_kms_key.ledgerhold.arn': KEY,
    'aws_sns_topic.ledgerhold.arn': 'topic',
    'aws_s3_bucket.ledgerhold.id': BUCKET,
  };
  const { blocks } = parseHcl(text, (name) => known[name] ?? name);
  const locals = blocks['locals']?.attributes as Readonly<Record<string, string>>;
  return parseHcl(text, (name) => {
    const found = known[name] ?? locals[name.replace(/^local\./, '')];
    if (found === undefined && !(`resource.${name}` in blocks))
      throw new Error(`the module names ${name}, and has none`);
    return found ?? name;
  });
}

export function parseTerraformPolicies(text: string): MemberPolicies {
  const { blocks } = parseTerraformModule(text);
  const findPolicy = (type: string) => {
    // It is the text that `jsonencode` makes.
    const policy = blocks[`resource.${type}.ledgerhold`]?.attributes['policy'] as string | undefined;
    return policy === undefined ? undefined : (JSON.parse(policy) as PolicyDocument);
  };
  const bucketPolicy = findPolicy('aws_s3_bucket_policy');
  const keyPolicy = findPolicy('aws_kms_key');
  if (bucketPolicy === undefined) throw new Error('the module has no policy of a bucket');
  return { bucketPolicy, ...(keyPolicy && { keyPolicy }) };
}

/** Synthesizes a printed CDK app, with its import pointed at this checkout, and returns its policies. */
export async function synthesizeCdkPolicies(source: string): Promise<MemberPolicies> {
  const outdir = await mkdtemp(join(tmpdir(), 'ledgerhold-member-cdk-'));
  try {
    const here = source.replace("'ledgerhold/cdk'", `'${pathToFileURL(join(ROOT, 'lib/cdk.ts')).href}'`);
    const env = { ...process.env, CDK_OUTDIR: outdir, NODE_OPTIONS: '' };
    await promisify(execFile)(process.execPath, ['--input-type=module-typescript', '--eval', here], { cwd: ROOT, env });
    return parseCloudFormationPolicies(await readFile(join(outdir, 'LedgerholdMember-acme.template.json'), 'utf8'));
  } finally {
    await rm(outdir, { recursive: true, force: true });
  }
}
