/** What becomes of each prop of the construct. The compiler asks for a row for every prop of these interfaces. */

import type { IRole } from 'aws-cdk-lib/aws-iam';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import { parseEncryption } from '#core/storage/server-side-encryption.ts';
import { toDeploymentConfig } from '../operator/ecs-deployment.ts';
import type {
  ArchiveProps,
  ChainProps,
  CommonNodeProps,
  LedgerholdProps,
  NodeProps,
  ProbeProps,
  RetentionProps,
  SecondVaultProps,
  Settings,
} from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { isSecret } from './prop-values.ts';

/** The key is null if the prop has no config key of its own. A comment then says what reads it. */
export type Row<Value, Props> = {
  /** The prop must be a plain object. */
  readonly isObject?: true;
  /** `true` and `false` may stand for the object. */
  readonly isSwitch?: true;
  /** The prop turns the restore tests on, and is refused with `testRestoreEvery: false`. */
  readonly needsTests?: true;
  /** The rows of the prop's own fields. Their keys start at `key`. */
  readonly fields?: PropTable<Exclude<Value, boolean>>;
} & (
  | { readonly key: null }
  | {
      /** The config key, with dots between its parts. */
      readonly key: string;
      /** Default: the value as it is. A `Duration` or an `ISecret` needs no conversion. */
      convert?(value: Value, props: Props): unknown;
    }
);

export type PropTable<Props> = { readonly [Name in keyof Props]-?: Row<NonNullable<Props[Name]>, Props> };

/** The table of any interface. */
export type AnyPropTable = Readonly<Record<string, Row<unknown, object>>>;

/** The construct uses the resource itself. */
const RESOURCE = { key: null } as const;

/** `own-vpc.ts` and `node-networks.ts` turn these into the ids of the config's `vpc`. */
const VPC: PropTable<ProbeProps> = { vpc: RESOURCE, vpcSubnets: RESOURCE, securityGroups: RESOURCE };

/** Merged over the keys of the other props. */
const SETTINGS = { key: null, isObject: true } as const;

const RETENTION = { key: 'retention', convert: toRetention } as const;

const SECOND_VAULT: PropTable<SecondVaultProps> = {
  account: { key: 's3.account' },
  bucket: { key: 's3.bucket' },
  region: { key: 's3.region' },
  serverSideEncryption: { key: 's3.serverSideEncryption', convert: parseEncryption },
  coldStorage: { key: 'coldStorage' },
  intermediateCopies: { key: 'intermediateCopies' },
  vpc: { key: 'vpc' },
  testRestore: { key: 'drills' },
  snapshotQuota: { key: 'snapshotQuota' },
  retention: RETENTION,
};

export const NETWORK_PROPS: PropTable<LedgerholdProps> = {
  network: { key: 'network' },
  timeZone: { key: 'timeZone' },
  retention: RETENTION,
  members: { key: 'members' },
  notify: { key: 'notify' },
  otherRegion: { key: 'restore.otherRegion' },
  recipients: { key: 'encryption.recipients' },
  secondVault: { key: 'secondVault', isObject: true, fields: SECOND_VAULT },
  earlierKeys: { key: 'signing.earlier', convert: (keys) => (keys.length === 0 ? undefined : keys) },
  // `chooseDefaults` has replaced `true`, and a missing value.
  testRestoreEvery: { key: 'aws.drills.every', convert: (every) => (every === false ? undefined : every) },
  testRestoreOldestEvery: { key: 'aws.drills.oldestEvery', needsTests: true },
  testRestoreInFargate: { key: 'aws.drills.fargate', needsTests: true },
  testRestoreVpc: { ...RESOURCE, needsTests: true },
  testRestoreSubnets: { ...RESOURCE, needsTests: true },
  testRestoreStack: RESOURCE,
  recoveryWorkflow: { key: 'aws.recoveryWorkflow' },
  snapshotQuota: { key: 'aws.snapshotQuota' },
  retained: { key: 'aws.retained', isObject: true },
  rolePath: { key: 'aws.rolePath' },
  serverSideEncryption: { key: 'aws.serverSideEncryption', convert: parseEncryption },
  ...VPC,
  alarmTopic: RESOURCE,
  pagerTopic: RESOURCE,
  bucket: RESOURCE,
  encryptionKey: RESOURCE,
  signingKey: RESOURCE,
  // `applyAdoptedVault` replaces it by other props.
  adoptedVault: { key: null },
  // Each has the rows of `NODE_PROPS` or `CHAIN_PROPS`.
  nodes: { key: null },
  settings: SETTINGS,
};

const COMMON: PropTable<CommonNodeProps> = {
  name: { key: 'name' },
  enabled: { key: 'enabled' },
  deployment: { key: 'deployment', convert: (_, node) => toDeploymentConfig(node) },
  ...VPC,
  connectsTo: RESOURCE,
  stack: RESOURCE,
  settings: SETTINGS,
};

const ARCHIVE: PropTable<ArchiveProps> = { every: { key: 'every' }, at: { key: 'at' }, retention: RETENTION, ...VPC };

export const NODE_PROPS: PropTable<NodeProps> = {
  ...COMMON,
  protocol: { key: 'protocol' },
  at: { key: 'at' },
  every: { key: 'every' },
  pruningWindow: { key: 'pruningWindow' },
  dumpJobs: { key: 'dumpJobs' },
  retention: RETENTION,
  archive: { key: 'archive', isObject: true, fields: ARCHIVE },
  identities: { key: 'identities', convert: toIdentities },
  machine: { key: 'machine.role', convert: toRoleName },
  folder: { key: 'folder' },
  acceptLoss: { key: 'acceptLoss' },
  blockchain: { key: 'blockchain' },
  rpc: { key: 'rpc' },
  rpcUser: { key: 'auth.user' },
  rpcPassword: { key: 'auth.password' },
  walletFolder: { key: 'walletFolder' },
  walletPassphrase: { key: 'walletPassphrase' },
  // `Components` converts them, and collects their databases.
  components: { key: null, isObject: true },
  // `NodeNetworks` places it.
  probe: { key: null, isObject: true, isSwitch: true, fields: VPC },
};

export const CHAIN_PROPS: PropTable<ChainProps> = {
  ...COMMON,
  protocol: { key: 'protocol' },
  at: { key: 'at' },
  client: { key: 'client' },
  timesADay: { key: 'timesADay' },
  genesis: { key: 'restore.genesis' },
  clientImage: { key: 'restore.image' },
  storeState: { key: 'restore.storeState' },
  keySecrets: { key: 'restore.keySecrets', convert: toSecretArns },
  monitor: { key: 'monitor.rpc' },
  validators: { key: 'validators', convert: (all) => Object.entries(all).map(([name, rpc]) => ({ name, rpc })) },
};

function toRetention({ historyForever, ...rules }: RetentionProps): Settings {
  if (historyForever !== true) return rules;
  if (rules.history !== undefined)
    throw new PropsInvalid('a `retention` has both `history` and `historyForever`', 'Give only one of them.');
  return { ...rules, history: 'forever' };
}

function toRoleName(role: IRole, { name, stack }: NodeProps): string {
  if (typeof role.roleName !== 'string')
    throw new PropsInvalid(
      `the \`machine\` of ${name} is not an \`iam.IRole\``,
      'Import a name with `Role.fromRoleName`.',
    );
  if (stack !== undefined)
    throw new PropsInvalid(`${name} has a \`machine\`, so its alarms stay with the vault`, 'Leave out its `stack`.');
  return role.roleName;
}

function toSecretArns(secrets: readonly ISecret[], { name }: ChainProps): string[] {
  const arns = [secrets].flat().map((each) => (isSecret(each) ? each.secretFullArn : undefined));
  if (arns.every((arn) => arn !== undefined)) return arns;

  const remedy = 'Give each as an `ISecret`. Import one with `Secret.fromSecretCompleteArn`.';
  throw new PropsInvalid(`the full ARN of one of the \`keySecrets\` of ${name} is not known`, remedy);
}

function toIdentities(identities: NonNullable<NodeProps['identities']>): unknown {
  const isLogin = typeof identities === 'object' && 'url' in identities && !('keptElsewhere' in identities);
  if (!isLogin) return identities;

  const { url, ...auth } = identities;
  return { url, auth };
}
