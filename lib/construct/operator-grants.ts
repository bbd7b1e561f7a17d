import { type IResource, Resource, Stack, Token } from 'aws-cdk-lib';
import { Grant, Group, type IGrantable, Policy, Role, User } from 'aws-cdk-lib/aws-iam';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import { getSnapshotPrefix } from '../../src/core/deployed-names.ts';
import { buildViaServicePattern } from '../../src/core/partitions.ts';
import { PropsInvalid } from '../props-invalid.ts';
import type { Storage } from '../storage.ts';

type Conditions = Record<string, Record<string, unknown>>;
type Permission = readonly [actions: string[], resources: string[], conditions?: Conditions];

/** What a person or a program needs for the command line. Each level has the ones before it. None deletes. */
const LEVELS = ['read', 'backup', 'restore'] as const;

export interface GrantContext {
  /** The secrets with which a restore reads positions and sets passwords. */
  readonly logins: ReadonlySet<ISecret>;
  /** The app's resources that the construct refers to. */
  readonly used: readonly (IResource | undefined)[];
}

/** A stack that ours refers to cannot refer back to the vault, so the policy for a role there is in our stack. */
function avoidStackCycle(grantee: IGrantable, storage: Storage, { used }: GrantContext): IGrantable {
  const identity: unknown = grantee?.grantPrincipal;
  if (identity === undefined)
    throw new PropsInvalid('a grant needs an `iam.IGrantable`', 'Give the role, not its name.');
  if (!(identity instanceof Role || identity instanceof User || identity instanceof Group)) return grantee;
  const isUsed = used.some((each) => each?.stack === identity.stack && Resource.isOwnedResource(each));
  if (!isUsed || identity.stack === Stack.of(storage)) return grantee;
  const id = `Grants-${identity.node.addr}`;
  const policy = (storage.node.tryFindChild(id) as Policy | undefined) ?? new Policy(storage, id);
  identity.attachInlinePolicy(policy);
  return policy;
}

export function grantOperator(
  given: IGrantable,
  storage: Storage,
  level: (typeof LEVELS)[number],
  context: GrantContext = { logins: new Set(), used: [] },
): Grant {
  const grantee = avoidStackCycle(given, storage, context);
  const permissions = listPermissions(storage, context);
  return LEVELS.slice(0, LEVELS.indexOf(level) + 1)
    .flatMap((each) => permissions[each])
    .filter(([, resources]) => resources.length > 0)
    .map(([actions, resourceArns, conditions]) =>
      Grant.addToPrincipal({ grantee, actions, resourceArns, ...(conditions && { conditions }) }),
    )
    .reduce((all, each) => all.combine(each));
}

function listPermissions(
  storage: Storage,
  { logins, used }: GrantContext,
): Record<(typeof LEVELS)[number], Permission[]> {
  const { network, bucket, bucketKey, envelopeKey, signingKey } = storage;
  const { partition, region, account, stackId, stackName } = Stack.of(storage);
  const arn = (service: string, resource: string) => `arn:${partition}:${service}:${region}:${account}:${resource}`;
  const via = (service: string) => ({ StringLike: { 'kms:ViaService': buildViaServicePattern(service, region) } });
  const objects = bucket.arnForObjects(`${network}/*`);
  const machines = arn('states', `stateMachine:ledgerhold-${network}_*`);
  const databases = [arn('rds', 'db:*'), arn('rds', 'cluster:*')];
  const snapshots = ['snapshot', 'cluster-snapshot'].map((kind) =>
    arn('rds', `${kind}:${getSnapshotPrefix(network)}*`),
  );
  // A change of the key goes through a snapshot with the name of the new database.
  const copies = arn('rds', 'snapshot:*-new-??????');
  const groups = ['subgrp', 'pg', 'cluster-pg', 'og', 'auto-backup', 'cluster-auto-backup'];
  // A call by name may be judged before the stack's id is known.
  const stacks = [stackId, arn('cloudformation', `stack/${stackName}/*`)];
  const usedStacks = [...new Set(used.flatMap((each) => each?.stack.stackName ?? []))]
    .filter((name) => name !== stackName && !Token.isUnresolved(name))
    .map((name) => arn('cloudformation', `stack/${name}/*`));
  return {
    read: [
      [['cloudformation:DescribeStacks'], stacks],
      [['s3:ListBucket', 's3:GetBucketVersioning', 's3:GetBucketObjectLockConfiguration'], [bucket.bucketArn]],
      [['s3:GetLifecycleConfiguration'], [bucket.bucketArn]],
      [['s3:GetObject'], [objects]],
      [['kms:Decrypt'], [bucketKey.keyArn], via('s3')],
      [['kms:GetPublicKey'], [signingKey.keyArn]],
      [['kms:DescribeKey'], [arn('kms', 'key/*')]],
      [['states:ListExecutions'], [machines]],
      [
        ['states:DescribeExecution', 'states:GetExecutionHistory'],
        [arn('states', `execution:ledgerhold-${network}_*`)],
      ],
      [['secretsmanager:DescribeSecret'], [arn('secretsmanager', 'secret:*')]],
      // RDS lists all of a kind or nothing.
      [['rds:Describe*', 'ec2:DescribeSecurityGroups'], ['*']],
    ],
    backup: [[['states:StartExecution'], [machines]]],
    restore: [
      [['kms:Decrypt'], [envelopeKey.keyArn]],
      [['secretsmanager:GetSecretValue'], [...logins].map(({ secretArn }) => secretArn)],
      [['kms:Decrypt'], [...logins].flatMap(({ encryptionKey }) => encryptionKey?.keyArn ?? []), via('secretsmanager')],
      [['cloudformation:GetTemplate'], [...stacks, ...usedStacks]],
      // A restore leaves signed records.
      [['kms:Sign'], [signingKey.keyArn]],
      [['s3:PutObject', 's3:PutObjectRetention'], [objects]],
      [['kms:GenerateDataKey'], [bucketKey.keyArn], via('s3')],
      [
        [
          'rds:RestoreDBInstanceFromDBSnapshot',
          'rds:RestoreDBClusterFromSnapshot',
          'rds:RestoreDBInstanceToPointInTime',
          'rds:RestoreDBClusterToPointInTime',
          'rds:CreateDBInstance',
          'rds:ModifyDBInstance',
          'rds:ModifyDBCluster',
          'rds:CopyDBSnapshot',
          'rds:AddTagsToResource',
        ],
        [...databases, ...snapshots, copies, ...groups.map((kind) => arn('rds', `${kind}:*`))],
      ],
      [
        ['kms:Decrypt', 'kms:GenerateDataKeyWithoutPlaintext', 'kms:CreateGrant', 'kms:ReEncrypt*'],
        [arn('kms', 'key/*')],
        via('rds'),
      ],
    ],
  };
}
