import { Stack } from 'aws-cdk-lib';
import type { CfnCluster, FargateTaskDefinition } from 'aws-cdk-lib/aws-ecs';
import type { Role } from 'aws-cdk-lib/aws-iam';
import { Construct } from 'constructs';
import type { FargateNode } from '#config/aws/capture-sources.ts';
import type { CaptureSources, DumpPlacements } from '#core/aws/capture-sources.ts';
import { DUMP_CONTAINER, type DumpSource } from '#core/aws/dump-task.ts';
import { listRecordPatterns } from '#core/storage/vault-folders.ts';
import { addRolePermission, allowReadingSecrets, formatArn } from '../permissions/grants.ts';
import { allowStartingTasks, createCluster, createTask, createTaskImage } from '../steps/tasks.ts';
import type { Storage } from '../storage/storage.ts';
import { allowIamLogin, allowRdsLogins } from './rds-logins.ts';

export interface DumpTasksProps {
  readonly storage: Storage;
  readonly captures: CaptureSources;
  /** Fargate settings by node name. */
  readonly fargate: Readonly<Record<string, FargateNode>>;
  /** The age recipients that can decrypt the dumps. */
  readonly recipients?: readonly string[] | undefined;
}

/** Heartbeats and results of tasks in the vault, for the steps that wait for them. */
export const TASK_RECORDS = 'sets/*/tasks/*';

/** The Fargate tasks that dump databases: one cluster, and a task definition with its own roles for each node. */
export class DumpTasks extends Construct {
  readonly cluster: CfnCluster;
  /** Each node's task placement, for the step that starts captures. */
  readonly places: DumpPlacements = {};
  readonly #definitions: FargateTaskDefinition[] = [];

  constructor(scope: Construct, id: string, { storage, captures, fargate, recipients }: DumpTasksProps) {
    super(scope, id);
    this.cluster = createCluster(this);
    const nodes = Object.entries(fargate);
    const trustsRds = nodes.some(([name]) =>
      listDumps(captures[name] ?? {}).some(({ database }) => database.verifyTls === true),
    );
    const buildArgs = { RDS_CA_URL: getRdsAuthoritiesUrl(Stack.of(this).region) };
    const image = createTaskImage(this, 'dump', trustsRds ? { buildArgs } : {});
    for (const [name, node] of nodes) {
      const { definition } = createTask(new Construct(this, name), DUMP_CONTAINER, {
        ...node,
        image,
        environment: {
          ...storage.lockingEnvironment,
          ENVELOPE_KEY: storage.envelopeKey.keyArn,
          ...(recipients && { ENVELOPE_RECIPIENTS: recipients.join(' ') }),
        },
        grant: (role) => grantDumpTaskPermissions(role, storage, name, captures[name] ?? {}),
      });
      this.#definitions.push(definition);
      this.places[name] = {
        cluster: this.cluster.attrArn,
        taskDefinition: definition.taskDefinitionArn,
        subnets: [...node.vpc.subnets],
        securityGroups: [...node.vpc.securityGroups],
      };
    }
  }

  /** Allows starting these dump tasks, and no others. */
  grantStart(role: Role): void {
    const because = 'It starts the tasks that dump databases, in their own cluster.';
    allowStartingTasks(role, this.cluster, this.#definitions, because);
  }

  /** Allows describing the tasks in this cluster. */
  grantLook(role: Role): void {
    addRolePermission(role, {
      because: 'It looks at dump tasks. ECS gives each an id when it starts.',
      actions: ['ecs:DescribeTasks'],
      resources: [formatArn(this, 'ecs', `task/${this.cluster.ref}/*`)],
      conditions: { ArnEquals: { 'ecs:cluster': this.cluster.attrArn } },
    });
  }
}

/** Source: the RDS User Guides, "Using SSL/TLS to encrypt a connection to a DB instance or cluster". */
function getRdsAuthoritiesUrl(region: string): string {
  if (region.startsWith('cn-')) return 'https://rds-truststore.s3.cn-north-1.amazonaws.com.cn/global/global-bundle.pem';
  const partition = region.startsWith('us-gov-') ? 'us-gov-west-1.' : '';
  return `https://truststore.pki.${partition}rds.amazonaws.com/global/global-bundle.pem`;
}

const listDumps = (sources: CaptureSources[string]) =>
  Object.entries(sources).flatMap(([name, source]) => ('dump' in source ? [{ name, ...source.dump }] : []));

const listSecretArns = ({ urlSecretArn, password, verifyTls }: DumpSource): string[] => [
  ...(urlSecretArn === undefined ? [] : [urlSecretArn]),
  ...[password, verifyTls].flatMap((each) =>
    typeof each === 'object' && 'secretsManager' in each ? [each.secretsManager] : [],
  ),
];

/** Gives a dump task access to only its node's part of the vault. The task can encrypt, but not decrypt. */
function grantDumpTaskPermissions(role: Role, storage: Storage, node: string, sources: CaptureSources[string]): void {
  const dumps = listDumps(sources);
  storage.grant(role, {
    read: [
      `leases/${node}/*`,
      // The task reads its own encrypted dump, to check whether it was written if S3's response is lost.
      ...dumps.map(({ name }) => `sets/${node}/runs/*/${name}.dump*`),
      // The last backup has the mismatches of ACS commitments that are still open.
      `sets/${node}/manifests/*`,
      // The task reads restore records, to refuse a database that a failover has replaced.
      ...listRecordPatterns('capture', node),
    ],
    writeOnce: [
      `leases/${node}/*`,
      ...dumps.flatMap(({ name }) => [`sets/${node}/runs/*/${name}.dump*`, `sets/${node}/runs/*/*/tasks/${name}/*`]),
    ],
  });
  addRolePermission(role, {
    because: 'It encrypts the dump, and cannot decrypt it.',
    actions: ['kms:GenerateDataKey'],
    resources: [storage.envelopeKey.keyArn],
  });
  const because = 'It reads the addresses of the databases that the configuration names, with their passwords.';
  const logins = dumps.flatMap(({ database }): DumpSource[] => [database, database.standby ?? {}]);
  allowReadingSecrets(role, [...new Set(logins.flatMap(listSecretArns))], because);
  allowRdsLogins(
    role,
    dumps.flatMap(({ database }) => database.rds ?? []),
  );
  allowIamLogin(
    role,
    logins.flatMap(({ url = '', password = {} }) => ('rdsIam' in password ? [url] : [])),
  );
}
