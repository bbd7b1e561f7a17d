import { Annotations, type IResource, Resource, Stack, Token } from 'aws-cdk-lib';
import {
  Grant,
  Group,
  type IGrantable,
  type IIdentity,
  type IRole,
  type IUser,
  ManagedPolicy,
  Policy,
  Role,
  User,
} from 'aws-cdk-lib/aws-iam';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import { Construct, type IConstruct } from 'constructs';
import {
  getDeliveryDispatchMachineName,
  getRecoveryMachineName,
  getSnapshotCopyPattern,
  getSnapshotPrefix,
} from '#core/aws/deployed-names.ts';
import { HOLD_STATEMENTS_PREFIX } from '#core/sets/hold.ts';
import { DEFAULT_LOCK } from '#core/storage/object-lock.ts';
import { acknowledgeWildcards } from '../permissions/acknowledge-wildcards.ts';
import { listBucketKeyArns } from '../permissions/bucket-encryption.ts';
import { buildViaServiceCondition, formatAnyKeyArn, formatArn, isDefinedInApp } from '../permissions/grants.ts';
import {
  estimatePolicyCharacters,
  INLINE_LIMITS,
  MAX_MANAGED_POLICIES,
  watchPolicyCount,
  watchPolicyLimits,
} from '../permissions/policy-limits.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { listProbeArnPatterns } from '../sets/probe.ts';
import { listIamLoginArns } from '../sets/rds-logins.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';
import type { EcsPermissions } from './ecs-deployment.ts';
import { formatEksFunctionPattern } from './eks-deployment.ts';
import {
  findArnCharacters,
  listConfigFilePatterns,
  listLivePatterns,
  listSharedOldPatterns,
  shortenToPrefixes,
} from './fleet-grants.ts';
import { buildAlarmsPermission, listMonitoringPermissions } from './monitoring.ts';
import {
  estimateCharacters,
  findMembers,
  type GrantedDatabase,
  listCopyPatterns,
  listCopyPermissions,
  listDatabasePatterns,
  listNetworkPatterns,
  type Permission,
  splitIntoPolicies,
} from './restore-grants.ts';
import { listSecondVaultPermissions, THAW_ACTION } from './second-vault.ts';

/** What a person or a program needs for the command line, each with the permissions that it includes. None deletes. */
const LEVELS = {
  read: ['read'],
  backup: ['read', 'backup'],
  maintenance: ['read', 'maintenance'],
  hold: ['read', 'hold'],
  members: ['read', 'members'],
  restore: ['read', 'backup', 'restore'],
} as const;
type Level = keyof typeof LEVELS;

export interface GrantContext {
  readonly ecs?: EcsPermissions | undefined;
  /** The secrets with which a restore reads positions and sets passwords. */
  readonly logins: ReadonlySet<ISecret>;
  readonly databases: readonly GrantedDatabase[];
  /** The app's resources that the construct refers to. */
  readonly used: readonly (IResource | undefined)[];
  /** The ARNs of such secrets that only a config names. */
  readonly secretArns?: readonly string[];
  /** The addresses of the dumped databases with an IAM login. */
  readonly iamLoginUrls?: readonly string[];
  /** The network has the recovery workflow. */
  readonly hasWorkflow?: boolean;
  /** A node has a function that stops and starts it on EKS. */
  readonly hasEks?: boolean;
  /** A node has a machine, whose alarm `status` reads. */
  readonly hasMachines?: boolean;
  /** The grantee is that workflow, which never starts a thaw. */
  readonly isUnattended?: boolean;
  /** The constructs whose logs a person who restores may read. */
  readonly parts?: readonly IConstruct[];
  readonly secondVault?: SecondPlace | undefined;
  /** For `notify test`, which only people run. */
  readonly watchdogArn?: string;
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

export function grantOperator(given: IGrantable, storage: Storage, level: Level, context: GrantContext): Grant {
  const grantee = avoidStackCycle(given, storage, context);
  const permissions = listPermissions(storage, context);
  const included: readonly Level[] = LEVELS[level];
  // `status` asks the probes, which only read. `backup` has them in its own statement, because a policy's size is limited.
  const probes: Permission[] = included.includes('backup')
    ? []
    : [[['lambda:InvokeFunction'], listProbeArnPatterns(storage)]];
  const alarms = context.hasMachines === true ? [buildAlarmsPermission(storage)] : [];
  const fixed = [...included.flatMap((each) => permissions[each]), ...probes, ...alarms];
  return [
    ...addPermissions(grantee, storage, fixed),
    ...(level === 'restore' ? grantDatabases(given, grantee, storage, context, measure(storage, fixed)) : []),
    ...(level === 'restore' ? addPermissions(grantee, storage, listOwnPolicyPermissions(given)) : []),
  ].reduce((all, each) => all.combine(each));
}

/** A recovery simulates the policies of its own identity before it stops a node. */
function listOwnPolicyPermissions({ grantPrincipal }: IGrantable): Permission[] {
  const { roleArn, userArn } = grantPrincipal as Partial<IRole & IUser>;
  const arn = roleArn ?? userArn;
  return arn === undefined ? [] : [[['iam:GetRole', 'iam:SimulatePrincipalPolicy'], [arn]]];
}

const WILDCARD_REASON =
  'Backups, executions and restored databases are named at run time, as are the groups and keys that a restore only reads or uses.';

/**
 * The characters that the permissions take in a policy, at most. The thaw's action fits into each policy's spare
 * characters. Counting it could give a deployed role with ten managed policies an eleventh.
 */
const measure = (storage: Storage, permissions: readonly Permission[]): number =>
  estimatePolicyCharacters(
    Stack.of(storage).resolve(
      permissions
        .filter(([, resources]) => resources.length > 0)
        .map(([actions, Resource, Condition]) => ({
          Effect: 'Allow',
          Action: actions.filter((each) => each !== THAW_ACTION),
          Resource,
          Condition,
        })),
    ),
  );

function addPermissions(grantee: IGrantable, storage: Storage, permissions: readonly Permission[]): Grant[] {
  const { environment, nested } = Stack.of(storage);
  // Elsewhere, CDK does not refer to our resources in a way that can be foreseen.
  const isForeseeable = (stack: Stack) =>
    stack === Stack.of(storage) || (stack.environment === environment && !stack.nested && !nested);
  if (Construct.isConstruct(grantee)) watchPolicyLimits(grantee);
  if (Construct.isConstruct(grantee) && isForeseeable(Stack.of(grantee)))
    acknowledgeWildcards(
      grantee,
      permissions.flatMap(([, resources]) => resources),
      WILDCARD_REASON,
    );
  return permissions
    .filter(([, resources]) => resources.length > 0)
    .map(([actions, resourceArns, conditions]) =>
      Grant.addToPrincipal({ grantee, actions, resourceArns, ...(conditions && { conditions }) }),
    );
}

/** Of a role's inline policies, this much is left for the actions on its databases, and for its own permissions. */
const SPARE_CHARACTERS = 1_000;
/** Up to this size of the names, released versions attach no managed policy. */
const RELEASED_INLINE_CHARACTERS = 3_000;

/**
 * The permissions that grow with the network. Those of a large one, or one in ECS, go into managed policies. `used`: the
 * characters of the other permissions.
 */
function grantDatabases(
  given: IGrantable,
  inline: IGrantable,
  storage: Storage,
  context: GrantContext,
  used: number,
): Grant[] {
  warnOfUnknownMembers(storage, context);
  const { growing, shared, reserved, policies, isFleet } = chooseLayout(storage, context);
  const all = policies.flat();
  const grant = (grantee: IGrantable, arns: readonly string[], index = 0) =>
    addPermissions(grantee, storage, [
      ...(index === 0 ? shared : []),
      ...growing.map(
        ([actions, own, ...rest]): Permission => [actions, arns.filter((arn) => own.includes(arn)), ...rest],
      ),
    ]);
  const identity = given.grantPrincipal as IIdentity;
  const kind = (['role', 'user', 'group'] as const).find((each) => `${each}Name` in identity);
  const fitsInline =
    context.ecs === undefined && used + reserved + estimateCharacters(all) + SPARE_CHARACTERS <= INLINE_LIMITS.Roles;
  // CDK gives a role that was imported as immutable no inline policy, but would attach a managed one.
  const isImmutable =
    kind === 'role' && inline === given && !identity.node.findAll().some((each) => each instanceof Policy);
  const staysUntouched =
    isImmutable && context.ecs === undefined && estimateCharacters(all) <= RELEASED_INLINE_CHARACTERS;
  if (kind === undefined || fitsInline || staysUntouched) return grant(inline, all);
  watchPolicyCount(storage, identity, policies.length, isFleet);
  const scope = Resource.isOwnedResource(identity) && inline === given ? identity : storage;
  return policies.flatMap((arns, index) => {
    const id = `Restore-${storage.network}-${identity.node.addr}-${index}`;
    return scope.node.tryFindChild(id)
      ? []
      : grant(new ManagedPolicy(scope, id, { [`${kind}s`]: [identity] }), arns, index);
  });
}

/** The permissions that grow with the network, divided between managed policies. */
interface PolicyLayout {
  readonly growing: readonly Permission[];
  /** These go into the first policy, where they take `reserved` characters. */
  readonly shared: readonly Permission[];
  readonly reserved: number;
  /** The ARNs of `growing` in each policy. */
  readonly policies: readonly string[][];
  readonly isFleet: boolean;
}

/** The most exact layout that fits into a role, or else the smallest. */
function chooseLayout(storage: Storage, context: GrantContext): PolicyLayout {
  const exact = buildLayout(storage, context);
  if (exact.policies.length <= MAX_MANAGED_POLICIES || context.databases.length === 0) return exact;

  const note = (id: string, text: string) =>
    Annotations.of(storage).addInfoV2(`ledgerhold:${id}`, `to fit into IAM’s policies, ${text}. See docs/fleet.md.`);
  const patterns = listSharedOldPatterns(context.databases).join(' or ');
  note('shared-old-names', `a role that restores may modify any replaced database that matches ${patterns}`);

  const forConfigFile = buildLayout(storage, context, listConfigFilePatterns);
  const forStack = buildLayout(storage, context, listLivePatterns);
  const savesPolicies = forStack.policies.length < forConfigFile.policies.length;
  if (forConfigFile.policies.length <= MAX_MANAGED_POLICIES || !savesPolicies) return forConfigFile;

  note(
    'restore-by-stack',
    'the recovery workflow and `grantRestore` allow only recoveries that begin in the workflow or with `--stack`',
  );
  return forStack;
}

function buildLayout(
  storage: Storage,
  context: GrantContext,
  listFleetPatterns?: (database: GrantedDatabase) => string[],
): PolicyLayout {
  const isFleet = listFleetPatterns !== undefined;
  const toArns = (patterns: readonly string[]) => patterns.map((each) => formatArn(storage, 'rds', each));
  const databases = toArns(context.databases.flatMap(listFleetPatterns ?? listDatabasePatterns));
  const growing: Permission[] = [
    [[...RESTORE_ACTIONS, ...TAGGING_ACTIONS], databases, NEVER_PUBLIC],
    [['secretsmanager:GetSecretValue'], listSecretArns(context)],
    ...(context.ecs ? [context.ecs.services] : []),
  ];

  const replaced = isFleet ? toArns(listSharedOldPatterns(context.databases)) : [];
  const shared: Permission[] = [
    [SOURCE_ACTIONS, replaced],
    ...listMonitoringPermissions(storage, context.parts ?? []),
    ...listSecondVaultPermissions(storage, context.secondVault),
    ...(context.ecs?.shared ?? []),
  ];

  const reserved = measure(storage, shared);
  const arns = [...new Set(growing.flatMap(([, resources]) => resources))];
  const policies = splitIntoPolicies(arns, reserved, isFleet ? (arn) => findArnCharacters(storage, arn) : undefined);
  return { growing, shared, reserved, policies, isFleet };
}

const listSecretArns = ({ logins, secretArns = [] }: GrantContext): string[] => [
  ...[...logins].map(({ secretArn }) => secretArn),
  ...secretArns,
];

function warnOfUnknownMembers(storage: Storage, { databases }: GrantContext): void {
  for (const { id, construct } of databases.filter((each) => each.kind === 'cluster' && !findMembers(each))) {
    const remedy = `${construct ? 'import it' : 'give the cluster in `nodes`, imported'} with its \`instanceIdentifiers\``;
    const text = `\`grantRestore\` may modify every RDS instance of the Region, because those of ${construct?.node.path ?? id} are not known: ${remedy}`;
    Annotations.of(storage).addWarningV2('ledgerhold:cluster-instances', text);
  }
}

/** What a restore does with a database that exists. A second try reads the log of the one that was replaced. */
const SOURCE_ACTIONS = [
  'rds:ModifyDBInstance',
  'rds:ModifyDBCluster',
  'rds:RestoreDBInstanceToPointInTime',
  'rds:RestoreDBClusterToPointInTime',
];
const RESTORE_ACTIONS = [
  'rds:RestoreDBInstanceFromDBSnapshot',
  'rds:RestoreDBClusterFromSnapshot',
  'rds:CreateDBInstance',
  ...SOURCE_ACTIONS,
];
/** RDS cannot tell tags at creation from later ones, so only names may limit these, or any database could be made ours. */
const TAGGING_ACTIONS = ['rds:CopyDBSnapshot', 'rds:AddTagsToResource'];

/** Only the calls that create an instance have this key. */
const NEVER_PUBLIC = { BoolIfExists: { 'rds:PubliclyAccessible': 'false' } };

const DESCRIBE_ACTIONS = [
  'DBInstances',
  'DBSnapshots',
  'DBInstanceAutomatedBackups',
  'DBParameterGroups',
  'DBSubnetGroups',
  'DBClusters',
  'DBClusterSnapshots',
  'DBClusterAutomatedBackups',
  'DBClusterParameterGroups',
  'DBEngineVersions',
  'DBProxies',
  'DBProxyTargets',
  'BlueGreenDeployments',
  'Integrations',
  'GlobalClusters',
  'OptionGroups',
  'OrderableDBInstanceOptions',
  'AccountAttributes',
].map((each) => `rds:Describe${each}`);

/** A statement with more ARNs would fit into no policy. */
const MAX_LISTED_ARNS = 64;

/** The other stacks whose templates a recovery reads. If each customer has one, they match by their first letters. */
function listUsedStackPatterns(ownName: string, { used }: GrantContext): string[] {
  const names = [...new Set(used.flatMap((each) => each?.stack.stackName ?? []))].filter(
    (name) => name !== ownName && !Token.isUnresolved(name),
  );
  return names.length <= MAX_LISTED_ARNS ? names : shortenToPrefixes(names);
}

function listPermissions(storage: Storage, context: GrantContext): Record<Level, Permission[]> {
  const { logins, databases, hasWorkflow = false } = context;
  const { network, bucket, bucketKey, envelopeKey, signingKey } = storage;
  const { stackId, stackName } = Stack.of(storage);
  const arn = (service: string, resource: string) => formatArn(storage, service, resource);
  const via = (service: string) => buildViaServiceCondition(storage, service);
  const objects = bucket.arnForObjects(`${network}/*`);
  const machines = arn('states', `stateMachine:ledgerhold-${network}_*`);
  const ofWorkflow = (kind: string, suffix = '') =>
    hasWorkflow ? [arn('states', `${kind}:${getRecoveryMachineName(network)}${suffix}`)] : [];
  const inRds = (names: readonly string[]) => (databases.length === 0 ? [] : names.map((each) => arn('rds', each)));
  const snapshots = ['snapshot', 'cluster-snapshot'].flatMap((kind) =>
    [`${getSnapshotPrefix(network)}*`, getSnapshotCopyPattern(network)].map((name) => `${kind}:${name}`),
  );
  const copies = context.isUnattended === true ? [] : listCopyPatterns(network);
  const restored = [...listNetworkPatterns(network), ...copies];
  const groups = ['subgrp', 'pg', 'cluster-pg', 'og', 'auto-backup', 'cluster-auto-backup'];
  // A call by name may be judged before the stack's id is known.
  const stacks = [stackId, arn('cloudformation', `stack/${stackName}/*`)];
  const usedStacks = listUsedStackPatterns(stackName, context).map((name) => arn('cloudformation', `stack/${name}/*`));
  // A config file without `aws.objectLock` has the default. The day more is for a clock that is ahead.
  const lockDays = Math.max(storage.lock.recordDays, storage.lock.artifactDays, DEFAULT_LOCK.recordDays) + 1;
  const boundedLock = { NumericLessThanEqualsIfExists: { 's3:object-lock-remaining-retention-days': lockDays } };
  const write = (patterns: string[], otherActions: string[] = []): Permission[] => [
    [
      ['s3:PutObject', 's3:PutObjectRetention', ...otherActions],
      patterns.map((key) => bucket.arnForObjects(`${network}/${key}`)),
      boundedLock,
    ],
    [['kms:GenerateDataKey'], listBucketKeyArns(bucketKey), via('s3')],
  ];
  const writeSigned: typeof write = (...args) => [[['kms:Sign'], [signingKey.keyArn]], ...write(...args)];
  const areKeysKnown = (context.secretArns ?? []).length === 0 && listSecretArns(context).every(isDefinedInApp);
  const knownKeys = [...new Set([...logins].flatMap(({ encryptionKey }) => encryptionKey?.keyArn ?? []))];
  const secretKeys = areKeysKnown && knownKeys.length <= MAX_LISTED_ARNS ? knownKeys : [formatAnyKeyArn(storage)];
  return {
    read: [
      [['cloudformation:DescribeStacks'], stacks],
      [
        [
          's3:ListBucket',
          's3:ListBucketVersions',
          's3:GetBucketVersioning',
          's3:GetBucketObjectLockConfiguration',
          's3:GetLifecycleConfiguration',
        ],
        [bucket.bucketArn],
      ],
      [['s3:GetObject', 's3:GetObjectVersion', 's3:GetObjectRetention'], [objects]],
      [['kms:Decrypt'], listBucketKeyArns(bucketKey), via('s3')],
      [['kms:GetPublicKey'], [signingKey.keyArn]],
      [['kms:DescribeKey'], [formatAnyKeyArn(storage)]],
      [['states:ListExecutions'], [machines]],
      [
        ['states:DescribeExecution', 'states:GetExecutionHistory'],
        [arn('states', `execution:ledgerhold-${network}_*`)],
      ],
      [['states:DescribeStateMachine', 'states:ListExecutions'], ofWorkflow('stateMachine')],
      [
        ['states:DescribeExecution', 'states:DescribeStateMachineForExecution', 'states:GetExecutionHistory'],
        ofWorkflow('execution', ':*'),
      ],
      [['secretsmanager:DescribeSecret'], [arn('secretsmanager', 'secret:*')]],
      // RDS lists all of a kind or nothing.
      [[...DESCRIBE_ACTIONS, 'ec2:DescribeSecurityGroups'], ['*']],
    ],
    backup: [
      [['states:StartExecution'], [machines]],
      [['lambda:InvokeFunction'], [...listProbeArnPatterns(storage), context.watchdogArn ?? []].flat()],
    ],
    hold: writeSigned(['holds/*', `${HOLD_STATEMENTS_PREFIX}*`, 'keys/*.pem']),
    maintenance: writeSigned(['maintenance/*', 'keys/*.pem', 'format.json']),
    members: [
      ...write(['members/*', 'format.json']),
      [['states:StartExecution'], [arn('states', `stateMachine:${getDeliveryDispatchMachineName(network)}`)]],
    ],
    restore: [
      [['states:StartExecution'], ofWorkflow('stateMachine')],
      [['states:StopExecution'], ofWorkflow('execution', ':*')],
      [['lambda:InvokeFunction'], context.hasEks === true ? [formatEksFunctionPattern(storage, network)] : []],
      [['kms:Decrypt'], [envelopeKey.keyArn]],
      [['kms:Decrypt'], secretKeys, via('secretsmanager')],
      [['rds-db:connect'], listIamLoginArns(storage, context.iamLoginUrls ?? [])],
      [['cloudformation:GetTemplate'], [...stacks, ...usedStacks]],
      // A restore leaves signed records. The thaw shares their statement, to save space.
      ...writeSigned(['*'], context.isUnattended === true ? [] : [THAW_ACTION]),
      [[...RESTORE_ACTIONS, ...TAGGING_ACTIONS], inRds([...restored, ...snapshots]), NEVER_PUBLIC],
      ...(databases.length === 0 ? [] : listCopyPermissions(storage, context.parts ?? [])),
      // These actions name a group, but cannot change it.
      [[...RESTORE_ACTIONS, 'rds:CopyDBSnapshot'], inRds(groups.map((kind) => `${kind}:*`))],
      [
        [
          'kms:Decrypt',
          'kms:GenerateDataKeyWithoutPlaintext',
          'kms:CreateGrant',
          'kms:ReEncryptFrom',
          'kms:ReEncryptTo',
        ],
        [formatAnyKeyArn(storage)],
        via('rds'),
      ],
    ],
  };
}
