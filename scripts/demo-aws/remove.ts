import * as cfn from '@aws-sdk/client-cloudformation';
import * as rds from '@aws-sdk/client-rds';
import * as s3 from '@aws-sdk/client-s3';
import { paginateListExecutions, SFNClient, StopExecutionCommand } from '@aws-sdk/client-sfn';
import { toTagRecord } from '#aws/snapshots/describe.ts';
import { DRILL_TAG } from '#core/drills/copies.ts';
import { getErrorMessage } from '#core/errors.ts';
import { COST_PARAMETER, TRIAL_NETWORK, TRIAL_STACK } from '#lib/trial/names.ts';
import type { Ministack } from '../emulator/ministack.ts';

/** The stack in which the demo deploys the member's invitation. */
export const MEMBER_STACK = `${TRIAL_STACK}-Member`;

export interface Account {
  readonly account: string;
  /** Settings for the SDK's clients. */
  readonly connection: Ministack['connection'] | { readonly region: string };
}

export interface TrialStackInfo {
  readonly id: string;
  readonly name: string;
  readonly isDeleted: boolean;
  /** False for somebody's own stack of the same name. */
  readonly isTrial: boolean;
}

/** The stacks with the trial's names, also deleted ones: CloudFormation remembers their resources for 90 days. */
export async function listTrialStacks({ connection }: Account): Promise<TrialStackInfo[]> {
  const client = new cfn.CloudFormationClient(connection);
  const found: TrialStackInfo[] = [];
  for await (const { StackSummaries = [] } of cfn.paginateListStacks({ client }, {})) {
    for (const { StackId: id = '', StackName: name = '', StackStatus } of StackSummaries) {
      if (name !== TRIAL_STACK && name !== MEMBER_STACK) continue;
      const { Stacks } = await client.send(new cfn.DescribeStacksCommand({ StackName: id }));
      const { Parameters = [], Description = '' } = Stacks?.[0] ?? {};
      const isTrial =
        Parameters.some(({ ParameterKey }) => ParameterKey === COST_PARAMETER) ||
        (name === MEMBER_STACK && Description.endsWith(` ${TRIAL_NETWORK}`)) ||
        // Such a stack has no resources yet.
        StackStatus === 'REVIEW_IN_PROGRESS';
      found.push({ id, name, isDeleted: StackStatus === 'DELETE_COMPLETE', isTrial });
    }
  }
  return found;
}

/** Goes on after a failure, so that as much as possible is removed. */
type Attempt = (what: string, work: () => Promise<unknown>) => Promise<void>;

/** Databases and functions in a VPC take long to go. */
const WAITING = { maxWaitTime: 7200, minDelay: 1, maxDelay: 15 };

/**
 * Removes the trial's stacks, and what outlives them. It finds everything through the stacks' own resources, never by a
 * pattern of names. Resolves to what is left, each with the reason. May be repeated.
 */
export async function removeTrial(target: Account): Promise<string[]> {
  const left: string[] = [];
  const attempt: Attempt = (what, work) =>
    work().then(
      () => {},
      (error: unknown) => void left.push(`${what}: ${getErrorMessage(error)}`),
    );
  await attempt(`the stacks ${TRIAL_STACK} and ${MEMBER_STACK}, if they exist`, async () => {
    for (const stack of (await listTrialStacks(target)).filter(({ isTrial }) => isTrial))
      await attempt(`the stack ${stack.name} and what it has made`, () => removeStack(target, stack, attempt));
  });
  return left;
}

export async function listStackResources({ connection }: Account, StackName: string) {
  const pages = cfn.paginateListStackResources({ client: new cfn.CloudFormationClient(connection) }, { StackName });
  return (await Array.fromAsync(pages)).flatMap((page) => page.StackResourceSummaries ?? []);
}

/** `type` is without `AWS::`. */
export const selectResourceIds = (resources: readonly cfn.StackResourceSummary[], type: string): string[] => [
  ...new Set(resources.flatMap((each) => (each.ResourceType === `AWS::${type}` && each.PhysicalResourceId) || [])),
];

async function removeStack(target: Account, { id, name, isDeleted }: TrialStackInfo, attempt: Attempt): Promise<void> {
  const client = new cfn.CloudFormationClient(target.connection);
  const resources = await listStackResources(target, id);
  const select = (type: string) => selectResourceIds(resources, type);
  if (!isDeleted) {
    for (const arn of select('StepFunctions::StateMachine')) await stopRuns(target, arn);
    await deleteExtraInstances(target, select('RDS::DBSubnetGroup'), attempt);
    await attempt(`the stack ${name}`, async () => {
      await client.send(new cfn.DeleteStackCommand({ StackName: id }));
      await cfn.waitUntilStackDeleteComplete({ client, ...WAITING }, { StackName: id });
    });
    // A stack that was still being created has more by now.
    resources.push(...(await listStackResources(target, id)));
  }
  await deleteSnapshots(target, select('RDS::DBInstance'), attempt);
  for (const bucket of select('S3::Bucket')) await attempt(`the bucket ${bucket}`, () => deleteBucket(target, bucket));
}

/** Failures do not matter here: a run that goes on either ends with its stack, or keeps that from being deleted. */
async function stopRuns({ connection }: Account, stateMachineArn: string): Promise<void> {
  const client = new SFNClient(connection);
  const pages = paginateListExecutions({ client }, { stateMachineArn, statusFilter: 'RUNNING' });
  const running = (await Array.fromAsync(pages).catch(() => [])).flatMap(({ executions = [] }) => executions);
  await Promise.allSettled(running.map(({ executionArn }) => client.send(new StopExecutionCommand({ executionArn }))));
}

/** The names that a recovery gives to a restored instance before the swap, and to the replaced one after it. */
const RECOVERY_SUFFIX = /-(new|old)-[0-9a-f]{6}$/;

/** A restore test or a recovery leaves instances in a subnet group of the stack, which then cannot be deleted. */
async function deleteExtraInstances({ connection }: Account, groups: string[], attempt: Attempt) {
  const client = new rds.RDSClient(connection);
  const pages = await Array.fromAsync(rds.paginateDescribeDBInstances({ client }, {}));
  for (const { DBInstanceIdentifier = '', DBSubnetGroup, DBInstanceStatus, TagList } of pages.flatMap(
    (page) => page.DBInstances ?? [],
  )) {
    const isExtra =
      toTagRecord(TagList)[DRILL_TAG.network] === TRIAL_NETWORK || RECOVERY_SUFFIX.test(DBInstanceIdentifier);
    if (!isExtra || !groups.includes(DBSubnetGroup?.DBSubnetGroupName ?? '')) continue;
    await attempt(`the RDS instance ${DBInstanceIdentifier}`, async () => {
      if (DBInstanceStatus !== 'deleting')
        await client.send(new rds.DeleteDBInstanceCommand({ DBInstanceIdentifier, SkipFinalSnapshot: true }));
      await rds.waitUntilDBInstanceDeleted({ client, ...WAITING }, { DBInstanceIdentifier });
    });
  }
}

async function deleteSnapshots({ connection }: Account, instances: string[], attempt: Attempt): Promise<void> {
  const client = new rds.RDSClient(connection);
  const pages = await Array.fromAsync(rds.paginateDescribeDBSnapshots({ client }, { SnapshotType: 'manual' }));
  for (const { DBSnapshotIdentifier, DBInstanceIdentifier = '' } of pages.flatMap((page) => page.DBSnapshots ?? [])) {
    if (!instances.includes(DBInstanceIdentifier.replace(RECOVERY_SUFFIX, ''))) continue;
    await attempt(`the RDS snapshot ${DBSnapshotIdentifier}`, () =>
      client.send(new rds.DeleteDBSnapshotCommand({ DBSnapshotIdentifier })),
    );
  }
}

async function deleteBucket({ connection, account }: Account, Bucket: string): Promise<void> {
  const client = new s3.S3Client({ ...connection, forcePathStyle: true });
  const bucket = { Bucket, ExpectedBucketOwner: account };
  const lock = await client.send(new s3.GetObjectLockConfigurationCommand(bucket)).catch((error: Error) => {
    if (error.name === 'NoSuchBucket' || error.name === 'ObjectLockConfigurationNotFoundError') return error.name;
    throw error;
  });
  if (lock === 'NoSuchBucket') return;
  // S3 refuses this option for a bucket without locks.
  const bypass = typeof lock === 'object' && { BypassGovernanceRetention: true };
  for (;;) {
    const { Versions = [], DeleteMarkers = [] } = await client.send(new s3.ListObjectVersionsCommand(bucket));
    const Objects = [...Versions, ...DeleteMarkers].map(({ Key, VersionId }) => ({ Key, VersionId }));
    if (Objects.length === 0) break;
    const { Errors = [] } = await client.send(
      new s3.DeleteObjectsCommand({ ...bucket, ...bypass, Delete: { Objects } }),
    );
    if (Errors.length > 0) throw new Error(`${Errors[0]?.Key}: ${Errors[0]?.Message}`);
  }
  await client.send(new s3.DeleteBucketCommand(bucket));
}
