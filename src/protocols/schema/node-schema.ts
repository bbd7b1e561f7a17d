import * as z from 'zod';
import { VerifyTls } from '#core/aws/dump-task.ts';
import { ComponentName } from '#core/names.ts';
import { MODES } from '#core/replication/posture.ts';
import { findCopyName } from '#core/restore/copy-names.ts';
import { RdsIdentifier } from '#core/snapshots/snapshots.ts';
import type { EthereumNode } from './chain-node.ts';
import { Deployment } from './deployment-schema.ts';
import { common, DumpFrom, Postgres, ProbePlacement, Standby } from './node-fields.ts';
import { Resumes } from './resumes.ts';
import { Retention } from './retention.ts';
import { Seconds } from './values.ts';

const NodeDatabase = RdsIdentifier.refine((id) => findCopyName(id) === undefined, {
  error: 'this database belongs to a `restore copy`, which the stack deletes. To recover a node, use `restore run`',
});

const source = {
  postgres: Postgres,
  rds: NodeDatabase.describe('RDS instance, by its identifier'),
  rdsCluster: NodeDatabase.describe('Aurora or Multi-AZ cluster, by its identifier'),
};

/** PostgreSQL connection settings used to read how far a restored RDS database has got in the ledger. */
const Positions = Postgres.pick({ url: true, password: true, sslRootCert: true }).extend({
  databaseName: z
    .string()
    .min(1)
    .optional()
    .describe('Replaces the database in url, which may also be a JSON secret of RDS'),
  findDatabase: z
    .boolean()
    .optional()
    .describe('With `probe`: finds the database by its tables, even if the secret names one. The construct sets it'),
});

/** How a component's database is replicated to its standby server. */
const Replication = z.strictObject({
  mode: z.enum(MODES).optional().describe('What `doctor` and `serve` expect: synchronous, asynchronous or none'),
  standby: Standby.optional().describe('The standby that takes over. `restore failover` reads its position'),
});

/** Config of one database of a node: where it is captured from. Its `role` defaults to the component's name. */
const Component = z
  .strictObject({
    ...z.strictObject(source).partial().shape,
    role: z.string().min(1).optional(),
    reads: ComponentName.optional().describe(
      'The component that it reads from, such as participant-2. Default: every one that its role reads from',
    ),
    resumes: Resumes.optional().describe(
      'For an application: whether it has records of its own. Default: it goes back with its participant',
    ),
    positions: Positions.optional().describe(
      'For RDS: user and database for reading positions, by `probe` and after a restore. The host comes from RDS',
    ),
    masterSecret: z
      .string()
      .startsWith('arn:')
      .optional()
      .describe('For RDS: ARN of the JSON secret whose password the master user gets after a restore'),
    inApp: z
      .boolean()
      .optional()
      .describe('For RDS: your app creates this database, also in the second account. The construct sets it'),
    replication: Replication.optional(),
    dumpFrom: DumpFrom,
  })
  .refine((value) => Object.keys(source).filter((key) => key in value).length === 1, {
    error: `give exactly one of ${Object.keys(source).join(', ')}`,
    when: (payload) => typeof payload.value === 'object' && payload.value !== null,
  });
export type ComponentConfig = z.infer<typeof Component>;

const Components = z
  .record(ComponentName, Component)
  .refine((components) => Object.keys(components).length > 0, {
    error: 'name at least one component',
  })
  .refine((components) => Object.keys(components).length < 32, { error: 'name at most 31 components' });

/** For ledgers whose nodes may have no databases. */
export const OptionalComponents = Components.default({});

export type DeploymentConfig = z.infer<typeof Deployment>;

/** Fargate allows only certain CPU and memory combinations; others fail when the stack is deployed. */
const Fargate = z.strictObject({
  cpu: z.literal([256, 512, 1024, 2048, 4096, 8192, 16_384]).default(1024).describe('CPU units; 1024 are one CPU'),
  memory: z.int().min(512).max(122_880).default(2048).describe('MiB'),
  verifyTls: z
    .union([VerifyTls, z.literal(false)])
    .optional()
    .describe(
      'Verifies each server’s certificate and name. true trusts the authorities of RDS and the public ones, { secretsManager: ARN } only the PEM certificates in that secret',
    ),
});

/** RDS snapshots cannot be locked, count against a quota, and need their engine version. Dumps have none of these limits. */
const Archive = z.strictObject({
  every: Seconds.refine((seconds) => seconds >= 3600, { error: 'write at least 1 hour' }).describe(
    'Time between two archives, such as 3 days',
  ),
  at: common.at,
  retention: Retention.optional().describe('Which archives are kept. It may have `history`. Default: all'),
  vpc: common.vpc.describe('The private network of the dump tasks. Default: the node’s'),
  fargate: Fargate.prefault({}).describe('The size of the dump tasks. They always verify the server’s certificate'),
});

const Probe = ProbePlacement.extend({
  automatic: z
    .boolean()
    .optional()
    .describe('Until it has read a database’s positions, it fails no backup. The construct sets it on a default probe'),
});

const tasks = {
  fargate: Fargate.optional().describe('Dumps the databases in Fargate tasks of this size, in vpc'),
};
const VPC_MISSING = { error: 'fargate needs vpc, the network of its tasks', path: ['fargate'] };
const hasVpcIfNeeded = ({ fargate, vpc }: { readonly fargate?: unknown; readonly vpc?: unknown }): boolean =>
  fargate === undefined || vpc !== undefined;

/** Schema for a node that is backed up as sets. `extraFields` are those that only this ledger has. */
export const defineSetNodeSchema = <Name extends string, More extends z.ZodRawShape>(
  protocol: Name,
  extraFields: More,
  components: typeof Components | typeof OptionalComponents = Components,
) =>
  z
    .strictObject({
      ...common,
      retention: Retention.optional().describe(
        'Replaces the network’s `retention` for this node, but not `secondVault.retention`',
      ),
      protocol: z.literal(protocol),
      ...extraFields,
      components,
      deployment: Deployment.optional(),
      stackGroup: z
        .string()
        .min(1)
        .max(40)
        .optional()
        .describe('On AWS: any name. Nodes share a stack only if they have the same one, or none'),
      probe: Probe.or(z.literal(false).transform(() => undefined))
        .optional()
        .describe(
          'On AWS: a Lambda that reads the node’s RDS databases for backups, `doctor` and recoveries. It logs in with `positions`. false accepts unchecked snapshots',
        ),
      machine: z
        .strictObject({ role: z.string().min(1).describe('The name of the IAM role with which it runs `serve`') })
        .optional()
        .describe('On AWS: a machine of yours backs the node up. The stack prunes, copies and watches its backups'),
      archive: Archive.optional().describe(
        'For a node in RDS: also stores encrypted dumps in the vault, as the node NAME-archive. They log in with `positions`',
      ),
      ...tasks,
    })
    .refine(hasVpcIfNeeded, VPC_MISSING);

/** A node that is backed up as sets, for any ledger. */
export type SetNode = Omit<z.infer<typeof AnySetNode>, 'protocol'> & {
  readonly protocol: string;
  /** The chain node that this node is derived from. Its blocks are backed up first, and only it is in the config. */
  readonly chain?: EthereumNode;
  /** The node in RDS from whose `archive` this node is derived. Both stand for the same databases. */
  readonly archiveOf?: string;
};
const AnySetNode = defineSetNodeSchema('', {});
