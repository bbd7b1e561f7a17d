import type { Duration, Stack } from 'aws-cdk-lib';
import type { IConnectable, ISecurityGroup, ISubnet, IVpc, SubnetSelection } from 'aws-cdk-lib/aws-ec2';
import type { IBaseService } from 'aws-cdk-lib/aws-ecs';
import type { ICluster, IClusterRef } from 'aws-cdk-lib/aws-eks';
import type { IRole } from 'aws-cdk-lib/aws-iam';
import type { IKey } from 'aws-cdk-lib/aws-kms';
import type { IDatabaseCluster, IDatabaseInstance } from 'aws-cdk-lib/aws-rds';
import type { IBucket } from 'aws-cdk-lib/aws-s3';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import type { ITopic } from 'aws-cdk-lib/aws-sns';

/** Resources of your own app, for a network from props or from a config file. */
export interface ResourceProps {
  /**
   * Gets every alarm.
   * @default - a new topic
   */
  readonly alarmTopic?: ITopic;
  /**
   * Gets the alarms that should wake a person.
   * @default - a new topic
   */
  readonly pagerTopic?: ITopic;
  /**
   * The vault, under the network's name. It needs versioning, Object Lock and a KMS key.
   * @default - a new bucket, which outlives the stack
   */
  readonly bucket?: IBucket;
  /**
   * Encrypts dumps and identities. Whoever may decrypt with it can read them.
   * @default - a new key, which outlives the stack
   */
  readonly encryptionKey?: IKey;
  /**
   * Signs backups. It must be `ECC_NIST_P256`, for `SIGN_VERIFY`.
   * @default - a new key, which outlives the stack
   */
  readonly signingKey?: IKey;
}

/** One network. */
export interface LedgerholdProps extends ResourceProps {
  /** Its name: at most 40 lower-case letters, digits and single hyphens. It cannot be changed. */
  readonly network: string;
  /** What to back up. Add new nodes at the end. */
  readonly nodes: readonly (NodeProps | ChainProps)[];
  /**
   * Public age keys that also open dumps and identities, so that these outlive the account and the Region. Required if
   * a `secondVault` receives any.
   * @default - only `encryptionKey` opens them
   */
  readonly recipients?: readonly string[];
  /**
   * How many backups of each node to keep.
   * @default - `{ keepLast: 12, daily: 14, weekly: 4 }` for a node in RDS, and all for any other
   */
  readonly retention?: RetentionProps;
  /**
   * The account's quota of manual RDS snapshots, if AWS has raised it. It changes no retention.
   * @default 100
   */
  readonly snapshotQuota?: number;
  /**
   * How often the newest backup of each node in RDS is restored as a test, in whole days. `false` turns the tests off.
   * @default - every 30 days, except during a take-over
   */
  readonly testRestoreEvery?: Duration | boolean;
  /**
   * How often the oldest kept backup of each tested node is restored too, in whole days. A failure only notifies.
   * @default - never
   */
  readonly testRestoreOldestEvery?: Duration;
  /**
   * Extends those tests to dumps and chains, in Fargate tasks of this size. `{}` takes the defaults. It needs Docker.
   * @default - dumps and chains are not restored
   */
  readonly testRestoreInFargate?: TaskSizeProps;
  /**
   * Another stack of the same account and Region for the restore tests. In Fargate they take 9 resources for each node.
   * @default - the stack of the construct
   */
  readonly testRestoreStack?: Stack;
  /**
   * An existing VPC for the restore tests. They get security groups of their own.
   * @default - a new VPC
   */
  readonly testRestoreVpc?: IVpc;
  /**
   * Subnets of `testRestoreVpc` in at least two Availability Zones, without a route to the live network.
   * @default - the isolated subnets
   */
  readonly testRestoreSubnets?: SubnetSelection;
  /**
   * Runs all functions in this VPC, except those of a node with its own `vpc`, probes, and the reader of restore tests.
   * @default - they run outside any VPC
   */
  readonly vpc?: IVpc;
  /**
   * Subnets of `vpc` with a NAT gateway, or with the VPC endpoints in the stack output `Endpoints`.
   * @default - the private subnets
   */
  readonly vpcSubnets?: SubnetSelection;
  /**
   * The security groups of the functions in `vpc`. They must allow outbound HTTPS.
   * @default - a new group, which allows all outbound traffic
   */
  readonly securityGroups?: readonly ISecurityGroup[];
  /**
   * Deploys a Step Functions workflow that recovers nodes in RDS. Only the roles of `grantRestore` may start it.
   * @default false
   */
  readonly recoveryWorkflow?: boolean;
  /**
   * A copy in another account or Region. It gets a stack of its own, `secondVaultStack`.
   * @default - no copy
   */
  readonly secondVault?: SecondVaultProps;
  /**
   * The consortium members that receive the chains' files, with their AWS accounts.
   * @default - none
   */
  readonly members?: readonly MemberProps[];
  /**
   * The public keys that signed the vault's backups before this stack's key did. Each is a PEM file, its text or its
   * fingerprint.
   * @default - only this stack's key is trusted
   */
  readonly earlierKeys?: readonly string[];
  /**
   * What a destroyed stack of this network has left. `ledgerhold init --retained --network NAME` prints it.
   * @default - a new vault, keys and secrets
   */
  readonly retained?: RetainedProps;
  /**
   * After a lost account or Region: the second vault, which becomes the vault. `ledgerhold init --take-over --vault URL`
   * prints it. It overrides `bucket`, and while `secondVault` names the same bucket, also that and `retention`.
   * @default - nothing is lost
   */
  readonly adoptedVault?: AdoptedVaultProps;
  /**
   * For imported databases: by the name of each of their groups, the one to use in the second vault's account and Region.
   * @default - the groups of the databases that the app has there
   */
  readonly otherRegion?: OtherRegionProps;
  /**
   * Addresses that get every alarm, and an HTTPS endpoint for the urgent ones. The second account uses them too.
   * @default - only the topics
   */
  readonly notify?: NotifyProps;
  /**
   * The IANA time zone of schedules and retention.
   * @default 'UTC'
   */
  readonly timeZone?: string;
  /**
   * The path of all its IAM roles, such as `/company/`. Set it before the first deployment.
   * @default '/'
   */
  readonly rolePath?: string;
  /**
   * For a policy that demands server-side encryption in each upload: `aws:kms` for each vault's own key, `AES256`, or
   * the fixed ARN of another KMS key for the first vault.
   * @default - no such header, and each bucket encrypts with its own key
   */
  readonly serverSideEncryption?: string;
  /**
   * Any other key of `ledgerhold.yaml`, such as `{ aws: { reports: { every: 'month' } } }`.
   * @default - none
   */
  readonly settings?: Settings;
}

/** A backup is kept if any of these keeps it. */
export interface RetentionProps {
  /**
   * The newest backups.
   * @default - none by this rule
   */
  readonly keepLast?: number;
  /**
   * Every backup of this period before the newest one.
   * @default - none by this rule
   */
  readonly within?: Duration;
  /**
   * Days of which one backup is kept.
   * @default - none by this rule
   */
  readonly daily?: number;
  /**
   * Weeks of which one backup is kept.
   * @default - none by this rule
   */
  readonly weekly?: number;
  /**
   * Months of which one backup is kept.
   * @default - none by this rule
   */
  readonly monthly?: number;
  /**
   * Years of which one backup is kept.
   * @default - none by this rule
   */
  readonly yearly?: number;
  /**
   * The fewest backups that contain all transactions of this period. It needs another rule, and dumps.
   * @default - none by this rule
   */
  readonly history?: Duration;
  /**
   * Like `history`, without an end.
   * @default false
   */
  readonly historyForever?: boolean;
}

/** A member of the consortium. */
export interface MemberProps {
  /** Its name in the network. */
  readonly id: string;
  /** The AWS account that has its bucket. */
  readonly account: string;
}

/** Who is told of alarms. */
export interface NotifyProps {
  /**
   * They get every alarm.
   * @default - none
   */
  readonly emails?: readonly string[];
  /**
   * An HTTPS endpoint for the alarms that should wake a person.
   * @default - none
   */
  readonly pager?: string;
}

/** By the name of a group here, the one to use there. */
export interface OtherRegionProps {
  /**
   * Subnet groups.
   * @default - none
   */
  readonly subnetGroups?: Readonly<Record<string, string>>;
  /**
   * Security groups, by id.
   * @default - none
   */
  readonly securityGroups?: Readonly<Record<string, string>>;
  /**
   * Parameter groups of instances and clusters.
   * @default - none
   */
  readonly parameterGroups?: Readonly<Record<string, string>>;
  /**
   * Option groups.
   * @default - none
   */
  readonly optionGroups?: Readonly<Record<string, string>>;
}

export type GroupKind = keyof OtherRegionProps;

/** The config's `deployment`. Give one of them. */
export interface DeploymentProps {
  /**
   * The Deployments that are scaled to 0 and back.
   * @default - none
   */
  readonly kubernetes?: Settings & { readonly namespace: string; readonly deployments: readonly string[] };
  /**
   * The Deployments on EKS that a function of the stack stops and starts. The recovery workflow and `grantRestore` may
   * invoke it.
   * @default - none
   */
  readonly eks?: EksDeploymentProps;
  /**
   * The ECS services that are scaled to 0 and back. `grantRestore` allows that.
   * @default - none
   */
  readonly ecs?: EcsDeploymentProps;
  /**
   * Shell commands.
   * @default - none
   */
  readonly commands?: Settings & { readonly stop: string; readonly start: string };
  /**
   * A Compose project on the machine that runs the recovery.
   * @default - none
   */
  readonly compose?: Settings;
  /**
   * Units on the machine that runs the recovery.
   * @default - none
   */
  readonly systemd?: Settings;
}

/** A node's Deployments on EKS. The construct creates the access entry, and you apply `ledgerhold start-block manifest`. */
export interface EksDeploymentProps {
  /** The cluster or its name. It is in the stack's account and Region, and allows access entries. */
  readonly cluster: ICluster | IClusterRef | string;
  /** The namespace of the Deployments. */
  readonly namespace: string;
  /** The Deployments of the node itself, such as its participant. */
  readonly deployments: readonly string[];
  /**
   * The Deployments of its apps, which start after the others.
   * @default - those of `deployments` whose names are not those of a Canton node
   */
  readonly apps?: readonly string[];
  /**
   * Declares that Argo CD or Flux ignores their replicas, so that no start block is needed.
   * @default - false
   */
  readonly replicasIgnored?: boolean;
  /**
   * Private subnets that reach the cluster's endpoint and the EKS API.
   * @default - those of the node's probe, or else of its `vpc`
   */
  readonly subnets?: readonly ISubnet[];
  /**
   * Security groups from which the cluster accepts HTTPS. The construct adds that rule to an `eks.ICluster`.
   * @default - those of the node's probe, or else of its `vpc`
   */
  readonly securityGroups?: readonly ISecurityGroup[];
}

/** A node's services, which are all in one ECS cluster. */
export interface EcsDeploymentProps {
  /** The services of the node itself, such as its participant. */
  readonly services: readonly IBaseService[];
  /**
   * The services of its apps, which start after the others.
   * @default - none
   */
  readonly apps?: readonly IBaseService[];
}

/** A second vault that was taken over. No value may be a token. */
export interface AdoptedVaultProps {
  /** The name of its bucket. */
  readonly bucket: string;
  /** The ARN of the key that encrypts the bucket and the copies of snapshots. */
  readonly key: string;
  /** The fingerprints of the keys that signed its backups. */
  readonly earlierKeys: readonly string[];
  /**
   * The name of the bucket of its access logs.
   * @default - none
   */
  readonly accessLogs?: string;
  /**
   * Gives roles names with the Region, because those of a lost Region still exist in the account.
   * @default - false
   */
  readonly regionInNames?: boolean;
  /**
   * The date of the take-over, such as `2027-01-31`. For 14 days, `cdk` only warns of what it would refuse.
   * @default - no recovery is in progress
   */
  readonly recoveryStarted?: string;
}

/** Resources that the stack uses, and does not create. No value may be a token. */
export interface RetainedProps {
  /**
   * The name of the vault's bucket. It needs `keys.vault`.
   * @default - a new bucket, or your own
   */
  readonly bucket?: string;
  /**
   * The name of the bucket of its access logs.
   * @default - none
   */
  readonly accessLogs?: string;
  /**
   * The ARNs of the keys, by their tag `purpose`.
   * @default - new keys, or your own
   */
  readonly keys?: RetainedKeysProps;
  /**
   * The ARNs of the secrets with the nodes' identities.
   * @default - new secrets
   */
  readonly secrets?: readonly string[];
  /**
   * The key of the second vault, and the bucket of its access logs.
   * @default - a new second vault
   */
  readonly second?: RetainedSecondVaultProps;
}

/** The ARNs of keys that a destroyed stack has left. */
export interface RetainedKeysProps {
  /**
   * Encrypts the vault's bucket.
   * @default - a new key
   */
  readonly vault?: string;
  /**
   * Encrypts dumps and identities.
   * @default - a new key
   */
  readonly backups?: string;
  /**
   * Signs backups.
   * @default - a new key
   */
  readonly signing?: string;
  /**
   * Encrypts the secrets with the nodes' identities.
   * @default - a new key
   */
  readonly identities?: string;
}

/** What a destroyed stack of the second vault has left. */
export interface RetainedSecondVaultProps {
  /** The ARN of its key. */
  readonly key: string;
  /**
   * The name of the bucket of its access logs.
   * @default - none
   */
  readonly accessLogs?: string;
}

/** The bucket that `secondVaultStack` creates. No value may be a token. */
export interface SecondVaultProps {
  /** Its name. */
  readonly bucket: string;
  /** Its AWS account. */
  readonly account: string;
  /** Its Region. */
  readonly region: string;
  /**
   * How many backups of each node the second account keeps. Required if a node is in RDS.
   * @default - all
   */
  readonly retention?: RetentionProps;
  /**
   * Moves old backup files to a colder storage class.
   * @default - nothing moves
   */
  readonly coldStorage?: ColdStorageProps;
  /**
   * The quota of manual RDS snapshots in its account and Region.
   * @default 100
   */
  readonly snapshotQuota?: number;
  /**
   * Lets snapshots under `aws/rds` reach another account, through an intermediate copy under a new KMS key.
   * @default false
   */
  readonly intermediateCopies?: boolean;
  /**
   * Restore tests of the copies, in Fargate.
   * @default - none
   */
  readonly testRestore?: CopyTestProps;
  /**
   * Runs the functions of `secondVaultStack` in this VPC of its account.
   * @default - they run outside any VPC
   */
  readonly vpc?: VpcIdsProps;
  /**
   * `aws:kms`, `AES256`, or the ARN of a KMS key in its account and Region.
   * @default - the algorithm of the network's `serverSideEncryption`
   */
  readonly serverSideEncryption?: string;
}

/** Subnets in the second vault's account and Region. No value may be a token. */
export interface SubnetIdsProps {
  /** The id of their VPC. */
  readonly id: string;
  /** The ids of the subnets. */
  readonly subnets: readonly string[];
}

/** Where the functions of the second vault run. */
export interface VpcIdsProps extends SubnetIdsProps {
  /** The ids of security groups that allow outbound HTTPS. */
  readonly securityGroups: readonly string[];
}

/** When the second vault's old files move, and to which class. Records stay readable. */
export interface ColdStorageProps {
  /** The age at which a file moves, in whole days, and at least 30. */
  readonly after: Duration;
  /**
   * `GLACIER`, `DEEP_ARCHIVE`, `GLACIER_IR` or `STANDARD_IA`.
   * @default 'GLACIER'
   */
  readonly storageClass?: string;
}

/** The second account's restore tests. */
export interface CopyTestProps {
  /** How often each node is tested, in whole days. */
  readonly every: Duration;
  /**
   * The full ARN of a secret in the second account with the private key of one of `recipients`.
   * @default - none, which is refused for dumps and identities
   */
  readonly identitySecret?: string;
  /**
   * The size of the tasks.
   * @default - 2048 CPU units, 8192 MiB of memory and 200 GiB of disk
   */
  readonly fargate?: TaskSizeProps;
  /**
   * Existing subnets in at least two Availability Zones, which reach the services in the output `TestEndpoints`.
   * @default - a new VPC with an internet gateway
   */
  readonly vpc?: SubnetIdsProps;
}

/** The size of a task in Fargate. */
export interface TaskSizeProps {
  /**
   * CPU units.
   * @default 2048
   */
  readonly cpu?: number;
  /**
   * MiB of memory.
   * @default 8192
   */
  readonly memory?: number;
  /**
   * GiB of disk.
   * @default 200
   */
  readonly disk?: number;
}

/** Keys of the config. A value may also be a `Duration`, an `ISecret` or a token. */
export type Settings = Readonly<Record<string, unknown>>;

/** What nodes and chains have in common. */
export interface CommonNodeProps {
  /** At most 24 lower-case letters, digits and single hyphens. A new name starts a new history. */
  readonly name: string;
  /**
   * Whether it is backed up on schedule.
   * @default true
   */
  readonly enabled?: boolean;
  /**
   * The network from which its addresses can be reached. Snapshots in RDS need none.
   * @default - only public addresses are called
   */
  readonly vpc?: IVpc;
  /**
   * Where in `vpc` the functions and tasks run.
   * @default - the private subnets
   */
  readonly vpcSubnets?: SubnetSelection;
  /**
   * The security groups of the functions and tasks.
   * @default - one new group for each VPC
   */
  readonly securityGroups?: readonly ISecurityGroup[];
  /**
   * Databases and load balancers that admit those security groups at their default port, or at those of their listeners.
   * @default - none; see `connections`
   */
  readonly connectsTo?: readonly IConnectable[];
  /**
   * Another stack of the same account and Region for its resources. Define its databases and secrets elsewhere.
   * @default - the stack of the construct
   */
  readonly stack?: Stack;
  /**
   * How a recovery stops and starts it, as in docs/stop-and-start.md.
   * @default - a person does
   */
  readonly deployment?: DeploymentProps;
  /**
   * Any other key of this node in `ledgerhold.yaml`, such as `{ scan: 'https://…' }`.
   * @default - none
   */
  readonly settings?: Settings;
}

/** A node whose state is in databases or keys. */
export interface NodeProps extends CommonNodeProps {
  /** The ledger, such as `splice`, `splice-sv`, `canton`, `multichain` or `lightning`. */
  readonly protocol: string;
  /**
   * Its databases by role, such as `participant`, `validator-app`, `sequencer` or `mediator`.
   * @default - none
   */
  readonly components?: Readonly<Record<string, Database | ComponentProps>>;
  /**
   * Where a Splice validator's identities are fetched, or where you keep them.
   * @default - none; Splice needs it
   */
  readonly identities?: IdentitiesProps | IdentitiesElsewhereProps;
  /**
   * The time between two backups: a divisor of an hour, whole hours up to a day, or whole days.
   * @default - the ledger's, 4 hours for Splice
   */
  readonly every?: Duration;
  /**
   * The time of day in `timeZone` from which `every` is counted, such as `02:30`.
   * @default - midnight
   */
  readonly at?: string;
  /**
   * How much history the node keeps when it prunes. Retention leaves no gap longer than this between two backups.
   * @default - gaps of up to 30 days
   */
  readonly pruningWindow?: Duration;
  /**
   * Replaces the network's `retention` for this node, but not the second vault's.
   * @default - the network's
   */
  readonly retention?: RetentionProps;
  /**
   * Deploys a Lambda that reads its RDS databases for backups, `doctor` and recoveries. It logs in with `positions`.
   * With `false`, backups do not detect an emptied database, a changed identity or a stalled node.
   * @default - a probe, if the app shows the databases' VPC, their secrets and a route. Otherwise, `cdk` asks you to choose
   */
  readonly probe?: ProbeProps | boolean;
  /**
   * For a node in RDS: also stores encrypted dumps in the locked vault, as the node `NAME-archive`.
   * @default - only snapshots, which cannot be locked
   */
  readonly archive?: ArchiveProps;
  /**
   * The number of connections, up to 16, over which each dump or archive reads its large tables. Snapshots ignore it.
   * @default 1, or up to 8 if one connection is too slow
   */
  readonly dumpJobs?: number;
  /**
   * The IAM role of the machine that backs it up with `ledgerhold --stack NAME serve`. It gets read access, and may add
   * this node's backups, but not decrypt or delete any.
   * @default - the stack backs it up; Lightning needs a machine
   */
  readonly machine?: IRole;
  /**
   * Lightning and MultiChain: the node's data folder on its `machine`, as an absolute path.
   * @default - none; Lightning needs it
   */
  readonly folder?: string;
  /**
   * What may be lost with the node: `channels` for Lightning, `chain` and `off-chain-items` for MultiChain.
   * @default - nothing, so the node is restorable only if another machine has those
   */
  readonly acceptLoss?: readonly string[];
  /**
   * MultiChain: the name of the blockchain, as `multichain-cli` takes it.
   * @default - none; MultiChain needs it
   */
  readonly blockchain?: string;
  /**
   * MultiChain: the address of the node's JSON-RPC.
   * @default - none; MultiChain needs it
   */
  readonly rpc?: string;
  /**
   * MultiChain: `rpcuser` in `multichain.conf`.
   * @default - multichainrpc
   */
  readonly rpcUser?: string;
  /**
   * MultiChain: `rpcpassword` in `multichain.conf`, as plain text.
   * @default - none; MultiChain needs it
   */
  readonly rpcPassword?: ISecret;
  /**
   * MultiChain: where the node temporarily writes its wallet files on its `machine`, such as `/dev/shm`.
   * @default - the wallet's files are not backed up
   */
  readonly walletFolder?: string;
  /**
   * MultiChain: the passphrase of an encrypted wallet, as plain text.
   * @default - the wallet must be unlocked
   */
  readonly walletPassphrase?: ISecret;
}

/** Where a node's database probe runs. The databases and `connectsTo` are opened to it. */
export interface ProbeProps {
  /**
   * The network from which the databases can be reached.
   * @default - the node's `vpc`, or else that of its databases
   */
  readonly vpc?: IVpc;
  /**
   * Subnets with a NAT gateway, or with VPC endpoints for RDS and Secrets Manager.
   * @default - those of the node, or else the private subnets
   */
  readonly vpcSubnets?: SubnetSelection;
  /**
   * The security groups of the probe.
   * @default - those of the node, or else one new group for each VPC
   */
  readonly securityGroups?: readonly ISecurityGroup[];
}

/** The dumps of a node in RDS. Fargate tasks take them with the secrets of its databases. */
export interface ArchiveProps {
  /** The time between two archives, such as 3 days. It must be shorter than `pruningWindow`. */
  readonly every: Duration;
  /**
   * Which archives are kept.
   * @default - all
   */
  readonly retention?: RetentionProps;
  /**
   * The time of day in `timeZone` at which an archive is taken, such as `02:30`.
   * @default - midnight
   */
  readonly at?: string;
  /**
   * The network from which the databases can be reached.
   * @default - that of the probe or the node, or else that of its databases
   */
  readonly vpc?: IVpc;
  /**
   * Subnets with a NAT gateway, or with the VPC endpoints that dump tasks need.
   * @default - those of the probe or the node, or else the private subnets
   */
  readonly vpcSubnets?: SubnetSelection;
  /**
   * The security groups of the dump tasks.
   * @default - those of the probe or the node, or else one new group for each VPC
   */
  readonly securityGroups?: readonly ISecurityGroup[];
}

/** A database in RDS, which is backed up by snapshots. */
export type Database = IDatabaseInstance | IDatabaseCluster;

/** One database of a node. */
export interface ComponentProps {
  /** In RDS, or a secret with a `postgres://` address, which is dumped in Fargate and needs `vpc`. */
  readonly database: Database | ISecret;
  /**
   * Its role in the ledger.
   * @default - the component's name
   */
  readonly role?: string;
  /**
   * The component that it reads from.
   * @default - every one that its role reads from
   */
  readonly reads?: string;
  /**
   * For an application: whether it has records of its own, and where it stores its last record time.
   * @default - it goes back with its participant
   */
  readonly resumes?: ResumesProps;
  /**
   * For RDS: the credentials with which the probe and a restore read the database's position in the ledger.
   * @default - the database's own secret, if the node has a probe, or if it has `vpc` and no other component is in that database
   */
  readonly positions?: PositionsProps;
  /**
   * For a database that is dumped: a standby from which the dumps are taken.
   * @default - the primary is dumped
   */
  readonly dumpFrom?: DumpFromProps;
}

/** How an application continues after its participant was restored. */
export interface ResumesProps {
  /** `record-time`: it has records of its own, so it is kept unless it is lost. `offset`: it goes back with its participant. */
  readonly by: 'record-time' | 'offset';
  /**
   * The table with the record time of the last ingested update, or `SCHEMA.TABLE`.
   * @default - a recovery says how to look the offset up
   */
  readonly table?: string;
  /**
   * Its column with that time: a timestamp, ISO 8601 text, or microseconds since 1970. The highest value counts.
   * @default - none. `table` needs it
   */
  readonly column?: string;
  /**
   * Its column with the synchronizer's id.
   * @default - the participant has one synchronizer
   */
  readonly synchronizerColumn?: string;
  /**
   * The longest time from the request of a payment to its record time.
   * @default - a recovery gives the time to which you add it
   */
  readonly paymentTtl?: Duration;
}

/** A standby for dumps. The node's dump tasks must reach it: add it to `connectsTo`, or open it to `connections`. */
export interface DumpFromProps {
  /** A secret with the standby's `postgres://` address. */
  readonly url: ISecret;
  /**
   * Whether the backup fails if the standby cannot be used.
   * @default - the primary is then dumped, with a warning
   */
  readonly required?: boolean;
}

/** A login to a database in RDS. `grantRestore` allows reading it. */
export interface PositionsProps {
  /**
   * The JSON secret of a database, or a secret with a `postgres://` address.
   * @default - the database's own secret
   */
  readonly secret?: ISecret;
  /**
   * The PostgreSQL database that has the component's tables.
   * @default - the one that the secret names. The probe finds it by its tables if the secret names none
   */
  readonly databaseName?: string;
  /**
   * A database user with the role `rds_iam`, as which the probe logs in with IAM. Needs `databaseName`, and no `secret`.
   * @default - the login in the secret
   */
  readonly iamUser?: string;
}

/** A Splice validator's API, and its OAuth 2 client. */
export interface IdentitiesProps {
  /** Such as `https://wallet.validator.example.com/api/validator`. */
  readonly url: string;
  /** The token endpoint. */
  readonly tokenUrl: string;
  /** The client's id. */
  readonly clientId: string;
  /** The client's secret, as plain text. */
  readonly clientSecret: ISecret;
  /**
   * The audience of the token.
   * @default - none
   */
  readonly audience?: string;
}

/** Identities that are not backed up here. */
export interface IdentitiesElsewhereProps {
  /** Where you keep them, for the person who recovers the node. */
  readonly keptElsewhere: string;
  /**
   * The base of the app's API, which is asked for its readiness and version.
   * @default - neither is checked
   */
  readonly url?: string;
}

/** The chain of a consortium. */
export interface ChainProps extends CommonNodeProps {
  /** Marks it as a chain. */
  readonly protocol: 'ethereum';
  /** The software of its nodes. */
  readonly client: 'geth' | 'quorum' | 'besu';
  /** The JSON-RPC address that blocks are read from. Give a secret if it contains a key. */
  readonly monitor: string | ISecret;
  /** The addresses of the nodes that must agree on each block, by name. */
  readonly validators: Readonly<Record<string, string | ISecret>>;
  /**
   * The path of the genesis file that the nodes run with, from the folder in which `cdk` runs. It is read at synthesis,
   * and stored with the backups without its private keys.
   * @default - the validators' seals are not checked, and a restore needs the file from elsewhere
   */
  readonly genesis?: string;
  /**
   * Secrets with validators' keys. Each backup stores those that have changed. It needs `recipients`, who alone can decrypt them.
   * @default - no key is backed up
   */
  readonly keySecrets?: readonly ISecret[];
  /**
   * For restore tests in Fargate: an image that has the nodes' client on its PATH, with its tag or digest.
   * @default - the chain's restore is not tested
   */
  readonly clientImage?: string;
  /**
   * Whether a passed restore test stores its data directory, so that later tests and recoveries import only newer blocks.
   * @default - no state is stored
   */
  readonly storeState?: boolean;
  /**
   * Backups a day, from 1 to 4.
   * @default 4
   */
  readonly timesADay?: number;
  /**
   * The time of day in `timeZone` of one of these backups, such as `02:30`.
   * @default - midnight
   */
  readonly at?: string;
}
