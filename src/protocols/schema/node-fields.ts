import * as z from 'zod';
import { NodeName } from '#core/names.ts';
import { MAX_DUMP_JOBS } from '#core/sets/dump-jobs.ts';
import { SPREAD_SECONDS } from '#core/sets/run.ts';
import { TimeOfDay } from '#core/time/schedule.ts';
import { Objectives } from './objectives.ts';
import { BytesPerSecond, DatabasePassword, PostgresUrl, Seconds } from './values.ts';
import { Volume } from './volumes.ts';

export const Postgres = z.strictObject({
  url: PostgresUrl.describe(
    'postgres://user@host:port/database, or with several hosts, of which the primary is used. If it has a password, the place of a secret with the address',
  ),
  password: DatabasePassword.optional().describe('The password of the user in url. It is read for each connection'),
  database: z
    .strictObject({ command: z.string().min(1).describe('Prints its name, such as docker exec NODE printenv NAME') })
    .optional()
    .describe('The database that the deployment really uses. Replaces the one in url'),
  superuser: PostgresUrl.optional().describe(
    'An address of the same server with a superuser’s name and password. Only restores use it',
  ),
  sslRootCert: z
    .string()
    .optional()
    .describe(
      'Root certificate. With it, the server’s certificate is verified, and its name unless url has sslmode=verify-ca',
    ),
  sslCert: z.string().min(1).optional().describe('Client certificate, as a PEM file'),
  sslKey: z.string().min(1).optional().describe('Its private key, without a passphrase. Default: the file sslCert'),
  via: z.string().min(1).optional().describe('Command that runs the tools, such as docker exec -i NAME'),
  tools: z
    .string()
    .optional()
    .describe('Folder of pg_dump and psql. Default: installed ones with the server’s version or a newer one'),
  pgbackrest: z
    .strictObject({
      stanza: z
        .string()
        .regex(/^[\w.][\w.-]*$/)
        .describe('The server’s name in pgbackrest.conf'),
      data: z
        .string()
        .startsWith('/')
        .describe('Data folder of the server, such as /var/lib/postgresql/15/main. Restores make a new one beside it'),
      backup: z.boolean().optional().describe('Each run takes a pgBackRest backup of the server, and no dump'),
      repo: z.int().min(1).max(256).optional().describe('The repository for these backups. Default: 1'),
      fullEvery: Seconds.optional().describe(
        'Time between two full backups; the others are incremental. Default: 7 days',
      ),
    })
    .optional()
    .describe('Where pgBackRest archives the server’s log. `restore plan --at` restores by it'),
  volume: Volume.optional().describe(
    'The volume of its server, in Kubernetes or on EC2: each run takes a snapshot of it, and no dump',
  ),
});
export type PostgresConfig = z.infer<typeof Postgres>;

/** How a standby of a component's server is reached. */
export const Standby = Postgres.pick({
  url: true,
  password: true,
  sslRootCert: true,
  sslCert: true,
  sslKey: true,
  via: true,
  tools: true,
});

export const DumpFrom = Standby.extend({
  url: PostgresUrl.describe(
    'The standby’s address, or several hosts, of which the first usable one is taken. The database is that of postgres',
  ),
  required: z
    .boolean()
    .optional()
    .describe('The backup fails if the standby cannot be used. Default: the primary is dumped'),
})
  .optional()
  .describe(
    'A standby of postgres from which dumps are taken. Its password, certificates and tools default to those of postgres',
  );

const defineAwsIdSchema = (prefix: string) =>
  z
    .string()
    .regex(new RegExp(`^${prefix}-[0-9a-f]{8,17}$`), { error: `write an id such as ${prefix}-0a1b2c3d4e5f67890` });

const VpcPlacement = z.strictObject({
  id: defineAwsIdSchema('vpc').describe('The private network'),
  subnets: z.array(defineAwsIdSchema('subnet')).min(1).max(16).describe('Ids of its subnets for captures'),
  securityGroups: z.array(defineAwsIdSchema('sg')).min(1).max(5).describe('Ids of security groups for captures'),
  stackGroup: z
    .string()
    .min(1)
    .max(40)
    .optional()
    .describe('Any name. Nodes in one private network share a stack only if they have the same one, or none'),
});
/** The VPC, subnets and security groups from which a node can be reached. */
export type VpcPlacement = z.infer<typeof VpcPlacement>;

/** The VPC of all functions that have none of their own. */
export const FunctionVpc = z.strictObject({
  id: VpcPlacement.shape.id,
  subnets: VpcPlacement.shape.subnets.describe('Private subnets that reach the services in the output `Endpoints`'),
  securityGroups: VpcPlacement.shape.securityGroups.describe('Security groups that allow outbound HTTPS'),
});

/** Existing subnets for restore tests. The stack adds its own security groups. */
export const TestVpc = z.strictObject({
  id: VpcPlacement.shape.id,
  subnets: z
    .array(defineAwsIdSchema('subnet'))
    .min(2, { error: 'RDS needs subnets in at least two Availability Zones' })
    .max(16)
    .describe('Subnets in two Availability Zones, or three for Multi-AZ clusters, without a route to the live network'),
});
export type TestVpc = z.infer<typeof TestVpc>;

export const ProbePlacement = z.strictObject({
  subnets: VpcPlacement.shape.subnets.describe('Private subnets that reach the RDS API and Secrets Manager'),
  securityGroups: VpcPlacement.shape.securityGroups.describe(
    'Security groups from which the databases accept connections',
  ),
});
export type ProbePlacement = z.infer<typeof ProbePlacement>;

/** Fields that every node has in the config. */
export const common = {
  name: NodeName,
  enabled: z.boolean().default(true),
  every: Seconds.optional().describe('Time between two runs, such as 4 hours. Default: from the ledger'),
  at: TimeOfDay.optional().describe(
    'Time of day in timeZone from which runs are counted, such as 02:30. Default: midnight',
  ),
  maxSpread: Seconds.refine((seconds) => seconds >= SPREAD_SECONDS.least && seconds <= SPREAD_SECONDS.most, {
    error: 'write a time from 1 minute to 2 days',
  })
    .default(6 * 3600)
    .describe('Longest time between the starts of the first and the last capture of a run'),
  maxSetAge: Seconds.optional().describe(
    'How old a backup may be when it is restored, such as 30 days. Default: from the ledger’s documentation',
  ),
  pruningWindow: Seconds.optional().describe(
    'How much history the node keeps when it prunes, such as 7 days. Retention leaves no gap between backups that is longer than this, or than a participant’s pruning schedule keeps',
  ),
  objectives: Objectives.optional().describe('This node’s targets. Each replaces that of the network'),
  vpc: VpcPlacement.optional().describe('On AWS: the private network from which this node is backed up'),
  rateLimit: BytesPerSecond.optional().describe('Highest speed for reading a dump, such as 50 MB/s'),
  dumpJobs: z
    .int()
    .min(1)
    .max(MAX_DUMP_JOBS)
    .optional()
    .describe(
      'Number of connections over which each dump reads its large tables. Default: 1, or up to 8 if one connection is too slow',
    ),
};
