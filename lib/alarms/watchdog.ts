import { Duration, Lazy, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { CfnSchedule } from 'aws-cdk-lib/aws-scheduler';
import type { Construct } from 'constructs';
import { type WatchedNode, watchdog } from '../../lambdas/watchdog/contract.ts';
import { rdsNamed, type SnapshotKind } from '../../src/core/snapshots/snapshots.ts';
import { allow } from '../grants.ts';
import { scheduleRole } from '../schedule-starts.ts';
import { StepLambda } from '../step-lambda.ts';
import type { Storage } from '../storage.ts';

/** The nodes that one schedule watches. */
export interface Expected {
  /** Number of their group, from 1. */
  readonly group: number;
  readonly nodes: readonly WatchedNode[];
  /** Whether to look at snapshots. */
  readonly snapshots: boolean;
  /** Whether this turn also measures what the network has only once. */
  readonly ofNetwork: boolean;
  /** ARNs of the keys of their identities' secrets, in the watchdog's stack. Default: none. */
  readonly keys?: readonly string[];
}

/** Checks the vault every 5 minutes. It writes nothing there, and starts nothing. */
export class Watchdog extends StepLambda<typeof watchdog> {
  readonly #network: string;
  readonly #scheduleRole: Role;
  #seesSnapshots = false;
  /** Keys of all groups. The first group's turn measures them, so groups that are added later must reach it. */
  readonly #keys = new Set<string>();

  constructor(scope: Construct, storage: Storage) {
    super(scope, 'Watchdog', {
      step: watchdog,
      // Ends before the next turn begins.
      timeout: Duration.seconds(280),
      memoryMiB: 1024,
      environment: {
        ...storage.environment,
        SIGNING_KEY: storage.signingKey.keyArn,
        ENVELOPE_KEY: storage.envelopeKey.keyArn,
        BUCKET_KEY: storage.bucketKey.keyArn,
      },
      grant: (role) => allowReading(role, storage),
    });
    this.#network = storage.network;
    // No retry, because the next turn measures the same.
    this.lambda.configureAsyncInvoke({ retryAttempts: 0, maxEventAge: Duration.minutes(5) });
    this.#scheduleRole = scheduleRole(this, {
      because: 'The schedule calls the watchdog.',
      actions: ['lambda:InvokeFunction'],
      resources: [this.lambda.functionArn],
    });
  }

  /** Each group has its own schedule with its nodes as input. A schedule takes 256 KB, a Lambda's environment 4. */
  expect({ group, nodes, snapshots, ofNetwork, keys = [] }: Expected): void {
    allow(this.role, {
      because: 'It checks whether a secret is scheduled for deletion. It cannot read the value.',
      actions: ['secretsmanager:DescribeSecret'],
      resources: nodes.flatMap(({ credentials, identities }) => [
        ...credentials,
        ...(identities === undefined ? [] : [this.#secretNamed(identities)]),
      ]),
    });
    allowSeeingDatabases(
      this.role,
      nodes.flatMap(({ replication }) => replication?.databases ?? []),
    );
    for (const key of keys) this.#keys.add(key);
    if (snapshots && !this.#seesSnapshots) allowSeeingSnapshots(this.role);
    this.#seesSnapshots ||= snapshots;
    new CfnSchedule(this, `Schedule${group}`, {
      scheduleExpression: 'rate(5 minutes)',
      flexibleTimeWindow: { mode: 'OFF' },
      target: {
        arn: this.lambda.functionArn,
        roleArn: this.#scheduleRole.roleArn,
        input: Stack.of(this).toJsonString({
          network: this.#network,
          snapshots,
          ofNetwork,
          nodes,
          keys: ofNetwork ? Lazy.any({ produce: () => [...this.#keys] }) : [],
        }),
        retryPolicy: { maximumRetryAttempts: 0, maximumEventAgeInSeconds: 300 },
      },
    });
  }

  /** Secrets Manager adds a hyphen and six characters to the name. */
  #secretNamed(name: string): string {
    const { partition, region, account } = Stack.of(this);
    return `arn:${partition}:secretsmanager:${region}:${account}:secret:${name}-??????`;
  }
}

function arnIn(role: Role, service: string, rest: string): string {
  const { partition, region, account } = Stack.of(role);
  return `arn:${partition}:${service}:${region}:${account}:${rest}`;
}

function allowReading(role: Role, storage: Storage): void {
  storage.grantRead(role, [
    ...['leases/*', 'keys/*', 'drills/*', 'settings/*'],
    ...['sets/*/receipts/*', 'sets/*/manifests/*', 'sets/*/tombstones/*'],
    ...['chain/*/manifests/*', 'chain/*/records/*', 'chain/*/observations.json'],
  ]);
  allow(role, {
    because: 'It checks signatures with the public key from KMS, not with the one in the vault.',
    actions: ['kms:GetPublicKey'],
    resources: [storage.signingKey.keyArn],
  });
  allow(role, {
    because:
      'It checks whether a key that backups need is scheduled for deletion. Those of nodes and snapshots are known only at run time.',
    actions: ['kms:DescribeKey'],
    resources: [arnIn(role, 'kms', 'key/*')],
  });
}

function allowSeeingDatabases(role: Role, databases: NonNullable<WatchedNode['replication']>['databases']): void {
  const named = databases.map(({ rds }) => rdsNamed(rds));
  const ofKind = (wanted: SnapshotKind, prefix: string) =>
    named.filter(({ kind }) => kind === wanted).map(({ id }) => arnIn(role, 'rds', `${prefix}:${id}`));
  const because = 'It checks whether a database replicates as the config declares.';
  allow(role, { because, actions: ['rds:DescribeDBInstances'], resources: ofKind('instance', 'db') });
  allow(role, { because, actions: ['rds:DescribeDBClusters'], resources: ofKind('cluster', 'cluster') });
}

function allowSeeingSnapshots(role: Role): void {
  allow(role, {
    because: 'It lists all snapshots of this account and Region, because RDS cannot list fewer.',
    actions: ['rds:DescribeDBSnapshots', 'rds:DescribeDBClusterSnapshots'],
    resources: ['db:*', 'cluster:*', 'snapshot:*', 'cluster-snapshot:*'].map((each) => arnIn(role, 'rds', each)),
  });
  allow(role, {
    because: 'It reads how much of the snapshot quota is used. The quota belongs to the account and has no ARN.',
    actions: ['rds:DescribeAccountAttributes'],
    resources: ['*'],
  });
}
