import * as z from 'zod';
import { getSecondVaultRoleName } from '#core/aws/deployed-names.ts';
import { KEY_ARN, REGION_NAME } from '#core/aws/partitions.ts';
import { RolePath } from '#core/aws/role-path.ts';
import { DrillTaskSize } from '#core/drills/task.ts';
import { NetworkName } from '#core/names.ts';
import { RegionNameMap } from '#core/restore/other-region.ts';
import { hasKeySecrets, listOwnFiles } from '#protocols/schema/chain-node.ts';
import { FunctionVpc, TestVpc } from '#protocols/schema/node-fields.ts';
import { Objectives } from '#protocols/schema/objectives.ts';
import { Retention } from '#protocols/schema/retention.ts';
import {
  Bytes,
  BytesPerSecond,
  defineExactlyOneSchema,
  Seconds,
  Secret,
  ServiceUrl,
  TimeZone,
} from '#protocols/schema/values.ts';
import { LOCATION_SCHEMAS } from '#stores/kinds.ts';
import { AwsAccount, Days, EncryptionSetting, ObjectLockSettings, S3Settings } from '#stores/s3/kind.ts';
import { Node } from './nodes.ts';
import { isChainNode } from './order.ts';
import { findEncryptionProblems, inheritEncryption } from './sections/bucket-encryption.ts';
import { COLD_STORAGE_NEEDS_STACK, ColdStorage } from './sections/cold-storage.ts';
import { ConsoleConfig } from './sections/console.ts';
import { explainUnusableMachine, isMachineNode } from './sections/machines.ts';
import { explainAwsUnsupported } from './sections/not-on-aws.ts';
import { Smtp } from './sections/smtp.ts';

const Region = z.string().regex(REGION_NAME, { error: 'write a Region, such as eu-central-1' });

/** The location of a vault: a folder on this machine, or a bucket. */
export const VaultLocation = defineExactlyOneSchema(LOCATION_SCHEMAS, {
  readOnly: z.boolean().describe('Nothing is written to this vault, as suits the copy that a member receives'),
});
export type VaultLocation = z.infer<typeof VaultLocation>;

const explainInvalidRecipient = (text: string): string =>
  text.startsWith('AGE-SECRET-KEY-')
    ? 'this is the private key: keep it off this machine, and write its recipient instead: age1…'
    : 'write an age recipient: age1…';

const Encryption = z.union([
  z.literal('none'),
  defineExactlyOneSchema({
    recipients: z
      .array(z.string().regex(/^age1[a-z0-9-]+$/, { error: ({ input }) => explainInvalidRecipient(String(input)) }))
      .min(1)
      .max(20),
    kms: z.string().min(1),
  }),
]);

const Signing = defineExactlyOneSchema(
  {
    keyFile: z.string().min(1).describe('Private key, ECDSA P-256, PEM'),
    kms: z.string().min(1),
  },
  {
    earlier: z
      .array(z.string().min(1))
      .min(1)
      .max(50)
      .describe('Public keys of earlier signing keys. Each is a PEM file, its text, or its fingerprint'),
  },
);

const memberCommon = { id: NetworkName, enabled: z.boolean().default(true) };
const Member = z.union([
  z
    .strictObject({
      ...memberCommon,
      account: AwsAccount,
      bucket: z.string().min(3).max(63).optional().describe('Not needed if the member registers it by the API'),
      region: Region.optional(),
      endpoint: S3Settings.shape.endpoint,
      credentials: S3Settings.shape.credentials,
    })
    .refine(({ endpoint, credentials }) => credentials === undefined || endpoint !== undefined, {
      error: 'write `endpoint` too: on AWS, deliveries use a role and no credentials',
    })
    .refine(({ bucket, region }) => (bucket === undefined) === (region === undefined), {
      error: 'write both bucket and region, or neither if the member registers its bucket',
    }),
  z.strictObject({ ...memberCommon, folder: z.string().min(1) }),
  z.strictObject({ ...memberCommon, gcs: LOCATION_SCHEMAS.gcs }),
  z.strictObject({ ...memberCommon, azure: LOCATION_SCHEMAS.azure }),
]);

/** Whoever knows the address of a chat's webhook can post there, so it may be a secret. */
const Chat = z.strictObject({ url: z.union([ServiceUrl, Secret]) });

const Repeat = z.union(
  [Seconds.refine((seconds) => seconds >= 60, { error: 'write at least 1 minute' }), z.literal('never')],
  {
    error: 'write a duration such as "4 hours", or never',
  },
);

const Notify = z
  .strictObject({
    command: z.array(z.string().min(1)).min(1).describe('Program and arguments. It gets the report on stdin'),
    webhook: z.strictObject({ url: ServiceUrl, secret: Secret.optional() }),
    slack: Chat.describe('An incoming webhook of Slack, or of a chat that takes its format'),
    teams: Chat.describe('A webhook of Microsoft Teams, from its Workflows app'),
    pagerDuty: z.strictObject({
      routingKey: Secret.describe('The integration key of an Events API v2 integration'),
      url: ServiceUrl.optional().describe('Default: https://events.pagerduty.com/v2/enqueue'),
    }),
    deadMansSwitch: z.strictObject({ url: ServiceUrl, every: Seconds.optional() }),
    repeatEvery: z
      .strictObject({
        command: Repeat,
        webhook: Repeat,
        slack: Repeat,
        teams: Repeat,
        pagerDuty: Repeat,
        emails: Repeat,
      })
      .partial()
      .describe('How often a receiver gets an open alarm again. Default: 4 hours, but never for command and webhook'),
    emails: z
      .array(z.email())
      .min(1)
      .max(20)
      .describe('Addresses that get every alarm. `serve` needs smtp; on AWS, each must confirm the subscription'),
    smtp: Smtp,
    pager: ServiceUrl.describe('On AWS: an HTTPS endpoint that SNS calls for urgent alarms'),
  })
  .partial();

const KeyArn = z.string().regex(KEY_ARN, { error: 'write the full ARN of a KMS key' });

const isDefined = (value: unknown): boolean => value !== undefined;

/** A retained vault's location fields must be all set or all absent, and so must its keys. Keys need a location. */
const areRetainedVaultFieldsConsistent = (locationFields: readonly unknown[], keyFields: readonly unknown[]): boolean =>
  new Set(locationFields.map(isDefined)).size === 1 &&
  new Set(keyFields.map(isDefined)).size === 1 &&
  (isDefined(locationFields[0]) || !isDefined(keyFields[0]));

const Retained = z
  .strictObject({
    bucket: z.string().min(3).max(63).optional().describe('The vault. Default: the one that the stack has'),
    accessLogs: z.string().min(3).max(63).optional().describe('The bucket of its access logs'),
    keys: z
      .strictObject({
        vault: KeyArn.optional().describe('Encrypts the bucket'),
        backups: KeyArn.optional().describe('Encrypts dumps and identities. Default: a new key'),
        signing: KeyArn.optional(),
        identities: KeyArn.optional().describe('Encrypts the secrets. Default: a new key'),
      })
      .default({}),
    secrets: z
      .array(
        z
          .string()
          .regex(/^arn:[a-z-]+:secretsmanager:.+:secret:ledgerhold\/.+-\w{6}$/, { error: 'write the full ARN' }),
      )
      .default([])
      .describe('The secrets with the identities of nodes. All others are created'),
    second: z
      .strictObject({ key: KeyArn, accessLogs: z.string().min(3).max(63).optional() })
      .optional()
      .describe('The key of the second vault’s bucket, and the bucket of its access logs. Default: a new bucket'),
  })
  .refine(
    ({ bucket, keys: { vault, backups, signing } }) =>
      areRetainedVaultFieldsConsistent([bucket, vault], [backups ?? signing, signing]),
    {
      error:
        'a vault is adopted with its three keys: write `bucket`, `keys.vault`, `keys.backups` and `keys.signing`; leave out the last two only if they were lost with their Region',
    },
  );
export type Retained = z.infer<typeof Retained>;

const QuotaValue = z.int().min(1).max(1_000_000);

/** RDS has one quota for the manual snapshots of instances, and one for those of clusters. A number stands for both. */
const SnapshotQuota = z.union([QuotaValue, z.strictObject({ instances: QuotaValue, clusters: QuotaValue }).partial()], {
  error: 'write a whole number of snapshots, such as 300, or { instances: 300, clusters: 100 }',
});
export type SnapshotQuota = z.infer<typeof SnapshotQuota>;

const Aws = z.strictObject({
  account: AwsAccount.describe('The account for `cdk deploy`'),
  region: Region,
  regionInNames: z
    .boolean()
    .optional()
    .describe(
      'If this network is deployed in another Region of the account already: gives roles and the dashboard names with this Region',
    ),
  secretKeys: z
    .array(
      z
        .string()
        .regex(/^arn:[\w-]+:kms:[\w-]+:\d{12}:key\/[\w-]+$/, { error: 'write the ARN of a KMS key, not of an alias' }),
    )
    .max(10)
    .optional()
    .describe(
      'Customer managed keys of the secrets in this config. The roles that read secrets may then decrypt with them',
    ),
  rolePath: RolePath.optional().describe(
    'The path of all IAM roles, such as /company/. Set it before the first deployment',
  ),
  vpc: FunctionVpc.optional().describe('Runs all functions in this VPC, except those that have their own'),
  tags: z
    .record(z.string().min(1).max(128), z.string().max(256))
    .optional()
    .describe('Tags for everything that is deployed'),
  objectLock: ObjectLockSettings,
  snapshotQuota: SnapshotQuota.optional().describe(
    'The account’s quota of manual RDS snapshots, if AWS has raised it. It changes no retention. Default: 100',
  ),
  serverSideEncryption: EncryptionSetting,
  drills: z
    .strictObject({
      every: Days,
      oldestEvery: Days.optional().describe('Also restores each node’s oldest kept backup, such as every 90 days'),
      fargate: DrillTaskSize.optional().describe('Also restores dumps and chains, in Fargate tasks of this size'),
      vpc: TestVpc.optional().describe('Existing subnets for the tests. Default: the stack creates a VPC'),
      open: z
        .boolean()
        .optional()
        .describe(
          'Lets restore tests decrypt dumps and identities. They then open those of nodes without databases in RDS too',
        ),
    })
    .or(z.literal(false).transform(() => undefined))
    .optional()
    .describe(
      'Restores the newest backup of each node with databases in RDS, in an isolated VPC, such as every 30 days. false accepts untested snapshots',
    ),
  encryptionKey: z
    .string()
    .min(1)
    .optional()
    .describe('A KMS key to which a machine encrypts besides `encryption.recipients`. The stack sets it'),
  recoveryWorkflow: z
    .boolean()
    .optional()
    .describe('Deploys a Step Functions workflow that recovers nodes in RDS. Only a person starts it'),
  reports: z
    .strictObject({ every: z.enum(['day', 'week', 'month', 'quarter']) })
    .optional()
    .describe('Stores a signed report in the vault, under reports/, after each day, week, month or quarter'),
  apiLogs: z
    .boolean()
    .optional()
    .describe(
      'Lets API Gateway log each call of the members’ API. The account must have its logging role in this Region',
    ),
  retained: Retained.optional().describe(
    'What an earlier deployment of this network has left. The stacks use it and create none. `ledgerhold init --retained` writes it',
  ),
});

const CopyDrills = z.strictObject({
  every: Days,
  identitySecret: z
    .string()
    .regex(/^arn:[a-z-]+:secretsmanager:.+:secret:.+-\w{6}$/, { error: 'write the full ARN of the secret' })
    .optional()
    .describe('A secret of the second account with an age private key that opens dumps and identities'),
  fargate: DrillTaskSize.prefault({}),
  vpc: TestVpc.optional().describe('Existing subnets of the second account. Default: the stack creates a VPC'),
});

/** The most consortium members that a config may list. Tested up to this number; more is probably a mistake. */
const MAX_MEMBERS = 10_000;

/** More than any operator has, and the largest number of nodes that was tested. More is probably a mistake. */
const MAX_NODES = 1000;

const Parts = z.strictObject({
  network: NetworkName,
  rehearsal: z
    .boolean()
    .optional()
    .describe(
      'On a spare machine: only tests, dry runs and reading work. `ledgerhold init --vault --rehearsal` writes it',
    ),
  recoveryStarted: z.iso
    .date({ error: 'write a date, such as 2027-01-31' })
    .optional()
    .describe(
      'With an adopted vault: for 14 days from this date, `cdk` and `doctor` only warn of what they would refuse. `ledgerhold init --vault` writes it',
    ),
  vault: VaultLocation,
  secondVault: defineExactlyOneSchema(LOCATION_SCHEMAS, {
    retention: Retention.describe(
      'Which backups the second vault keeps, also of nodes with their own `retention`. Default: a bucket all, a folder as `retention`',
    ),
    coldStorage: ColdStorage,
    snapshotQuota: SnapshotQuota.describe(
      'On AWS: the quota of manual RDS snapshots in its account and Region. Default: 100',
    ),
    intermediateCopies: z
      .boolean()
      .describe(
        'On AWS: snapshots under `aws/rds` reach another account through an intermediate copy under a new KMS key. Default: false',
      ),
    vpc: FunctionVpc.describe('On AWS: runs the functions of the second vault’s stack in this VPC of its account'),
    drills: CopyDrills.describe('On AWS: the second account tests restores of its copies, in Fargate'),
  })
    .optional()
    .describe(
      'A copy of the vault in another place. With `aws`, a bucket here gets its own stack, in the given account and Region',
    ),
  encryption: Encryption,
  signing: Signing,
  aws: Aws.optional().describe('The account and Region for `cdk deploy`. Nodes that AWS can reach are backed up there'),
  timeZone: TimeZone.default('UTC'),
  nodes: z.array(Node).min(1).max(MAX_NODES),
  members: z
    .array(Member)
    .max(MAX_MEMBERS)
    .refine((all) => new Set(all.map(({ id }) => id)).size === all.length, { error: 'two members have the same id' })
    .optional(),
  retention: Retention.optional().describe('Which backups to keep of each node: those that any rule keeps'),
  objectives: Objectives.optional().describe(
    'Your own targets, which the report and `doctor` check. They change no alarm',
  ),
  readBack: z
    .strictObject({ perDay: Bytes.describe('The most that is read back of each node a day. Default: 100 GB') })
    .optional(),
  backgroundRateLimit: BytesPerSecond.optional().describe(
    'Highest speed of all copies, read-backs and deliveries on this machine together, such as 20 MB/s. A recovery ignores it',
  ),
  restoreTests: z
    .strictObject({
      every: Seconds.describe('Time between two tests of a node, such as 7 days'),
      dir: z
        .string()
        .min(1)
        .optional()
        .describe('Folder for the decrypted data during a test. Default: the system’s temporary one'),
    })
    .optional()
    .describe('`serve` restores new backups into a temporary server, without your decryption key'),
  restore: z
    .strictObject({
      people: z
        .int()
        .min(1)
        .max(5)
        .default(1)
        .describe('How many people `restore apply` needs. The others run `restore approve` for the same plan'),
      otherRegion: RegionNameMap.optional().describe(
        'If the Region of the databases is lost: for each subnet, security, parameter and option group that they had there, the one to use in `aws.region`',
      ),
    })
    .optional(),
  notify: Notify.optional(),
  console: ConsoleConfig.optional().describe('Makes `serve` host the web console for a team'),
});

/** IAM's limit for the length of a role name. */
const MAX_ROLE_NAME_LENGTH = 64;

/** All of `ledgerhold.yaml`. */
export const Config = Parts.superRefine(({ network, aws, vault, secondVault, nodes, encryption }, { addIssue }) => {
  const maxLength =
    aws?.regionInNames === true ? MAX_ROLE_NAME_LENGTH - getSecondVaultRoleName('', aws.region).length : Infinity;
  if (network.length > maxLength) {
    const message = `with \`aws.regionInNames\` the name of the network may have ${maxLength} characters, because names of roles have the Region`;
    addIssue({ code: 'custom', path: ['network'], message });
  }
  for (const [index, node] of nodes.entries()) {
    const why = explainAwsUnsupported(node);
    if (aws !== undefined && why !== undefined) {
      const message = `${why}. Name the IAM role of that machine in \`machine\`, or give the node a config without \`aws\`, and run \`ledgerhold serve\` with that`;
      addIssue({ code: 'custom', path: ['nodes', index, 'protocol'], message });
    }
    const unusable = isMachineNode(node) ? explainUnusableMachine(node, aws !== undefined) : undefined;
    if (unusable !== undefined) addIssue({ code: 'custom', path: ['nodes', index, 'machine'], message: unusable });
    if (encryption === 'none' && isChainNode(node) && listOwnFiles(node).length > 0) {
      const message = 'a node’s key and files are only stored encrypted: set `encryption: { recipients: [age1…] }`';
      addIssue({ code: 'custom', path: ['nodes', index, 'restore'], message });
    }
    if (isChainNode(node) && hasKeySecrets(node) && (encryption === 'none' || encryption.recipients === undefined)) {
      const message =
        'validators’ keys must outlive the AWS account, so they need `encryption: { recipients: [age1…] }` (in the construct, `recipients`)';
      addIssue({ code: 'custom', path: ['nodes', index, 'restore', 'keySecrets'], message });
    }
    if (aws === undefined || !isChainNode(node) || node.components === undefined) continue;
    const message =
      'a chain’s components can be captured only by the machine that runs `serve`, not on AWS: remove `aws`';
    addIssue({ code: 'custom', path: ['nodes', index, 'components'], message });
  }
  for (const [name, each] of Object.entries({ vault, secondVault })) {
    if (aws === undefined || (each?.gcs ?? each?.azure) === undefined) continue;
    const message =
      'a deployment on AWS cannot write to Google or Azure: use `s3`, or remove `aws` and run `ledgerhold serve`';
    addIssue({ code: 'custom', path: [name], message });
  }
  for (const problem of findEncryptionProblems({ aws, vault, secondVault })) addIssue({ code: 'custom', ...problem });
  const s3 = secondVault?.s3;
  for (const [name, each] of Object.entries({ vault: vault.s3, secondVault: s3 })) {
    const isDeployed = aws !== undefined && (name === 'vault' || each?.endpoint === undefined);
    if (isDeployed && each?.objectLock !== undefined) {
      const message = 'with `aws`, the deployed roles lock the files in this bucket: write this as `aws.objectLock`';
      addIssue({ code: 'custom', path: [name, 's3', 'objectLock'], message });
    }
    if (!isDeployed || each?.credentials === undefined) continue;
    const message = 'with `aws`, the deployed roles write to this bucket: remove this';
    addIssue({ code: 'custom', path: [name, 's3', 'credentials'], message });
  }
  if (aws === undefined || s3 === undefined || s3.endpoint !== undefined) {
    if (secondVault?.coldStorage !== undefined)
      addIssue({ code: 'custom', path: ['secondVault', 'coldStorage'], message: COLD_STORAGE_NEEDS_STACK });
    for (const key of ['drills', 'vpc'] as const)
      if (secondVault?.[key] !== undefined)
        addIssue({ code: 'custom', path: ['secondVault', key], message: 'this needs a bucket on AWS: remove it' });
    if (secondVault?.intermediateCopies === true) {
      const message = 'only a deployment on AWS copies snapshots, to a second vault on AWS: remove this';
      addIssue({ code: 'custom', path: ['secondVault', 'intermediateCopies'], message });
    }
    return;
  }
  for (const name of ['account', 'region'] as const) {
    const message = `write the ${name} of the second vault's bucket: with \`aws\` the bucket is deployed there`;
    if (s3[name] === undefined) addIssue({ code: 'custom', path: ['secondVault', 's3'], message });
  }
}).overwrite(inheritEncryption);
export type Config = z.infer<typeof Config>;
