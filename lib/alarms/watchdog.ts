import { Duration, Lazy, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import type { Construct } from 'constructs';
import { MESSAGE_TOPIC, MESSAGES_PREFIX } from '#core/checks/messages.ts';
import type { SourceNode, WatchedNode } from '#core/checks/watched-node.ts';
import type { DeclaredQuotas } from '#core/snapshots/quota.ts';
import { watchdog } from '#lambdas/watchdog/contract.ts';
import { ensureScheduleStack, isInCrowdedStack } from '../app/crowded.ts';
import { addRolePermission, formatArn } from '../permissions/grants.ts';
import { createScheduleRole } from '../steps/schedule-starts.ts';
import { StepLambda } from '../steps/step-lambda.ts';
import { allowReadingPublicKey, type Storage } from '../storage/storage.ts';
import { DOCUMENTS } from '../storage/vault-documents.ts';
import { allowReadingVersions } from '../storage/version-grants.ts';

/** The nodes that one schedule watches. */
export interface WatchedGroup {
  /** The number of the node group, starting at 1. */
  readonly group: number;
  readonly nodes: readonly WatchedNode[];
  /** The nodes of the whole network that these are compared with. Default: none. */
  readonly sources?: readonly SourceNode[] | undefined;
  /** Whether to check RDS snapshots. */
  readonly snapshots: boolean;
  readonly snapshotQuotas?: DeclaredQuotas | undefined;
  /** Whether this schedule's invocation also publishes the network-wide metrics. */
  readonly ofNetwork: boolean;
  /** ARNs, in the watchdog's stack, of the KMS keys that encrypt these nodes' identity secrets. Default: none. */
  readonly keys?: readonly string[];
  /** Fingerprints of earlier signing keys. Default: those of the first group. */
  readonly earlierKeys?: readonly string[] | undefined;
}

/** More would outgrow the ten managed policies of a role. */
const MAX_NAMED_SECRETS = 300;

/** The Lambda that checks the vault every 5 minutes. It starts no run, and writes only which messages it has sent. */
export class Watchdog extends StepLambda<typeof watchdog> {
  readonly scheduleRole: Role;
  readonly #network: string;
  #canDescribeSnapshots = false;
  #canDescribeAllSecrets = false;
  #secretCount = 0;
  #earlierKeys: readonly string[] | undefined;
  /** The KMS keys of all groups. The first group's schedule checks them all, including those of groups added later. */
  readonly #keys = new Set<string>();
  /** The nodes of all groups. The first group's schedule reports damage of every other node in the vault. */
  readonly #watched = new Set<string>();

  constructor(scope: Construct, storage: Storage, messageTopicArn: string) {
    super(scope, 'Watchdog', {
      step: watchdog,
      // Shorter than the 5 minutes until the next invocation.
      timeout: Duration.seconds(280),
      memoryMiB: 1024,
      environment: {
        ...storage.environment,
        SIGNING_KEY: storage.signingKey.keyArn,
        ENVELOPE_KEY: storage.envelopeKey.keyArn,
        BUCKET_KEY: storage.bucketKey.keyArn,
      },
      grant: (role) => allowCheckingVault(role, storage),
    });
    this.#network = storage.network;
    this.lambda.addEnvironment(MESSAGE_TOPIC, messageTopicArn);
    // No retries: the next scheduled invocation takes the same measurements.
    this.lambda.configureAsyncInvoke({ retryAttempts: 0, maxEventAge: Duration.minutes(5) });
    this.scheduleRole = createScheduleRole(this, {
      because: 'The schedule calls the watchdog.',
      actions: ['lambda:InvokeFunction'],
      resources: [this.lambda.functionArn],
    });
  }

  /** Adds a schedule with a group's nodes as input. An input may have 256 KB, a Lambda's environment only 4 KB. */
  expect(watched: WatchedGroup): CfnSchedule {
    const { group, nodes, sources, snapshots, snapshotQuotas, ofNetwork, keys = [], earlierKeys } = watched;
    this.#earlierKeys ??= earlierKeys;
    this.#allowDescribingSecrets(nodes);
    for (const { node } of nodes) this.#watched.add(node);
    for (const key of keys) this.#keys.add(key);
    if (snapshots && !this.#canDescribeSnapshots) allowDescribingSnapshots(this.role);
    this.#canDescribeSnapshots ||= snapshots;

    const scope = group > 1 && isInCrowdedStack(this) ? ensureScheduleStack(this) : this;
    return new CfnSchedule(scope, `Schedule${group}`, {
      scheduleExpression: 'rate(5 minutes)',
      flexibleTimeWindow: { mode: 'OFF' },
      target: {
        arn: this.lambda.functionArn,
        roleArn: this.scheduleRole.roleArn,
        input: Stack.of(this).toJsonString({
          network: this.#network,
          stack: Stack.of(this).stackName,
          // A source may be in RDS although no node of this group is.
          snapshots: sources === undefined ? snapshots : this.#canDescribeSnapshots,
          snapshotQuotas,
          ofNetwork,
          nodes,
          sources,
          earlierKeys: this.#earlierKeys,
          keys: ofNetwork ? Lazy.any({ produce: () => [...this.#keys] }) : [],
          watched: ofNetwork ? Lazy.any({ produce: () => [...this.#watched] }) : undefined,
        }),
        retryPolicy: { maximumRetryAttempts: 0, maximumEventAgeInSeconds: 300 },
      },
    });
  }

  #allowDescribingSecrets(nodes: readonly WatchedNode[]): void {
    const arns = nodes.flatMap(({ credentials, identities }) => [
      ...credentials,
      ...(identities === undefined ? [] : [this.#buildSecretArnPattern(identities)]),
    ]);
    if (this.#canDescribeAllSecrets || arns.length === 0) return;

    this.#secretCount += arns.length;
    this.#canDescribeAllSecrets = isInCrowdedStack(this) || this.#secretCount > MAX_NAMED_SECRETS;
    addRolePermission(this.role, {
      because: 'It checks whether a secret is scheduled for deletion. It cannot read the value.',
      actions: ['secretsmanager:DescribeSecret'],
      resources: this.#canDescribeAllSecrets ? [`arn:${Stack.of(this).partition}:secretsmanager:*:*:secret:*`] : arns,
    });
  }

  /** Secrets Manager adds a hyphen and six characters to the name. */
  #buildSecretArnPattern(name: string): string {
    return formatArn(this, 'secretsmanager', `secret:${name}-??????`);
  }
}

function allowCheckingVault(role: Role, storage: Storage): void {
  storage.grant(role, { read: DOCUMENTS, writeOnce: [`${MESSAGES_PREFIX}*`], setsLocks: false });
  const documents = DOCUMENTS.map((pattern) => `${storage.network}/${pattern}`);
  allowReadingVersions(role, storage.bucket, documents, 'It looks for records that were deleted or overwritten.');
  addRolePermission(role, {
    because: 'It says when a lifecycle rule deletes their earlier versions.',
    actions: ['s3:GetLifecycleConfiguration'],
    resources: [storage.bucket.bucketArn],
  });
  allowReadingPublicKey(
    role,
    storage,
    'It checks signatures with the public key from KMS, not with the one in the vault.',
  );
  addRolePermission(role, {
    because:
      'It checks whether a key that backups need is scheduled for deletion. Those of nodes and snapshots are known only at run time.',
    actions: ['kms:DescribeKey'],
    resources: [formatArn(role, 'kms', 'key/*')],
  });
}

function allowDescribingSnapshots(role: Role): void {
  addRolePermission(role, {
    because: 'It lists the snapshots of the nodes’ databases, or all manual ones if a database was renamed.',
    actions: ['rds:DescribeDBSnapshots', 'rds:DescribeDBClusterSnapshots'],
    resources: ['db:*', 'cluster:*', 'snapshot:*', 'cluster-snapshot:*'].map((each) => formatArn(role, 'rds', each)),
  });
  addRolePermission(role, {
    because:
      'It checks how databases replicate, and that the groups for a restore exist. Those are known only at run time.',
    actions: [
      'DBInstances',
      'DBClusters',
      'DBSubnetGroups',
      'DBParameterGroups',
      'DBClusterParameterGroups',
      'OptionGroups',
    ].map((each) => `rds:Describe${each}`),
    resources: ['db', 'cluster', 'subgrp', 'pg', 'cluster-pg', 'og'].map((each) => formatArn(role, 'rds', `${each}:*`)),
  });
  addRolePermission(role, {
    because: 'It checks that the security groups for a restore exist. EC2 allows this only for all of them.',
    actions: ['ec2:DescribeSecurityGroups'],
    resources: ['*'],
  });
  addRolePermission(role, {
    because: 'It reads how much of the snapshot quota is used. The quota belongs to the account and has no ARN.',
    actions: ['rds:DescribeAccountAttributes'],
    resources: ['*'],
  });
}
