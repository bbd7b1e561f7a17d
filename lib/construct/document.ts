import { Annotations, Duration, Resource, Token } from 'aws-cdk-lib';
import { CfnDBCluster, CfnDBInstance } from 'aws-cdk-lib/aws-rds';
import { type ISecret, SecretTargetAttachment } from 'aws-cdk-lib/aws-secretsmanager';
import { Construct } from 'constructs';
import type { SetNode } from '../../src/config/nodes.ts';
import { parseEncryption } from '../../src/core/storage/server-side-encryption.ts';
import { toDeploymentConfig } from '../operator/ecs-deployment.ts';
import type {
  ChainProps,
  ComponentProps,
  Database,
  LedgerholdProps,
  NodeProps,
  PositionsProps,
  RetentionProps,
  Settings,
} from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';

export type AnyNodeProps = NodeProps | ChainProps;

export const isChain = (node: AnyNodeProps): node is ChainProps => node.protocol === 'ethereum';

const hasField = (value: unknown, name: string): boolean => Construct.isConstruct(value) && name in value;
export const isSecret = (value: unknown): value is ISecret => hasField(value, 'secretArn');
export const isDatabase = (value: unknown): value is Database =>
  hasField(value, 'instanceIdentifier') || hasField(value, 'clusterIdentifier');

export const isPlainObject = (value: unknown): value is Settings =>
  Object.prototype.toString.call(value) === '[object Object]' &&
  Object.getPrototypeOf(Object.getPrototypeOf(value) ?? {}) === null;

/** The props as `ledgerhold.yaml` would have them, and the resources that they name. */
export interface ConfigDocument {
  /** Its strings may be tokens. */
  readonly document: Settings;
  readonly secrets: ReadonlySet<ISecret>;
  /** The secrets with which a restore reads positions and sets passwords. */
  readonly logins: ReadonlySet<ISecret>;
  readonly databases: ReadonlySet<Database>;
}

/** `placeNode` gives a node's network and stack group, and `vpcs` those of the other functions and of tests. Throws `PropsInvalid`. */
export function toConfigDocument(
  written: LedgerholdProps,
  placeNode: (node: AnyNodeProps) => Pick<SetNode, 'vpc' | 'probe' | 'stackGroup'> & { readonly archive?: Settings },
  vpcs: { readonly functions?: Settings | undefined; readonly tests?: Settings | undefined } = {},
): ConfigDocument {
  const props = sortFields(written) as LedgerholdProps;
  const { network, timeZone, retention, members, recipients, secondVault, testRestoreEvery, settings } = props;
  const { earlierKeys: earlier, retained, notify, otherRegion, rolePath } = props;
  const found = { secrets: new Set<ISecret>(), logins: new Set<ISecret>(), databases: new Set<Database>() };
  const used = props.nodes.flatMap((node) => (isChain(node) ? [] : Object.values(node.components ?? {})));
  const toComponent = (given: Database | ComponentProps, { name, vpc, probe, archive }: NodeProps) => {
    const { database, positions, ...rest } = toComponentProps(given);
    if (database instanceof SecretTargetAttachment) {
      const remedy = 'Give the database itself, or a secret whose text is a `postgres://` address.';
      throw new PropsInvalid(`${database.node.path} is the JSON secret of a database`, remedy);
    }
    if (rest.dumpFrom?.url instanceof SecretTargetAttachment) {
      const remedy = 'Give `dumpFrom` a secret whose text is the standby’s `postgres://` address.';
      throw new PropsInvalid(`${rest.dumpFrom.url.node.path} is the JSON secret of a database`, remedy);
    }
    if (!isDatabase(database)) {
      if (positions === undefined) return { ...rest, postgres: { url: database } };
      throw new PropsInvalid(`a dump of ${name} has \`positions\``, 'Leave them out: each dump records its own.');
    }
    found.databases.add(database);
    // A secret names one database, so it cannot stand for two components.
    const isAlone = used.filter((each) => toComponentProps(each).database === database).length === 1;
    const login = toPositions(database, positions, (vpc ?? probe ?? archive) !== undefined && isAlone);
    if ((probe ?? archive) !== undefined) warnOfUnnamedDatabase(database, login);
    if (isSecret(login?.['url'])) found.logins.add(login['url']);
    const master = findOwnSecret(database);
    const masterSecret = master?.secretFullArn;
    if (master !== undefined && masterSecret !== undefined) found.logins.add(master);
    const common = { ...rest, positions: login, masterSecret, inApp: Resource.isOwnedResource(database) || undefined };
    return 'clusterIdentifier' in database
      ? { ...common, rdsCluster: database.clusterIdentifier }
      : { ...common, rds: database.instanceIdentifier };
  };
  const nodes = props.nodes.map((node) => {
    const { name, protocol, enabled = true, at } = node;
    const deployment = toDeploymentConfig(node);
    const own = isChain(node) ? toChainKeys(node) : toNodeKeys(node, (each) => toComponent(each, node));
    return merge(merge({ name, protocol, enabled, at, deployment, ...placeNode(node) }, own), node.settings);
  });
  const document = {
    network,
    timeZone,
    retention: toRetention(retention),
    members,
    notify,
    restore: otherRegion && { otherRegion },
    encryption: recipients && { recipients },
    secondVault: secondVault && toSecondVault(secondVault, network),
    signing: earlier?.length ? { earlier } : undefined,
    aws: {
      drills: testRestoreEvery && {
        every: testRestoreEvery,
        oldestEvery: props.testRestoreOldestEvery,
        fargate: props.testRestoreInFargate,
        vpc: vpcs.tests,
      },
      vpc: vpcs.functions,
      recoveryWorkflow: props.recoveryWorkflow,
      snapshotQuota: props.snapshotQuota,
      retained,
      rolePath,
      serverSideEncryption: parseEncryption(props.serverSideEncryption),
    },
    nodes,
  };
  return { ...found, document: toPlainValue(merge(document, settings), '', found.secrets) as Settings };
}

/** Python passes the fields of props in its own order, which must not change the template. Maps keep theirs. */
function sortFields(value: unknown, name = ''): unknown {
  if (Array.isArray(value)) return Token.isUnresolved(value) ? value : value.map((each) => sortFields(each));
  if (!isPlainObject(value) || name === 'settings') return value;
  const keys = ['components', 'validators'].includes(name) ? Object.keys(value) : Object.keys(value).toSorted();
  return Object.fromEntries(keys.map((key) => [key, sortFields(value[key], key)]));
}

export const toComponentProps = (given: Database | ComponentProps): ComponentProps =>
  isPlainObject(given) ? (given as ComponentProps) : { database: given as Database };

const findOwnSecret = (database: Database): ISecret | undefined =>
  'secret' in database && isSecret(database.secret) ? database.secret : undefined;

/** The secret of an instance or cluster names a database only if that was created with one. An imported one is not known. */
function warnOfUnnamedDatabase(database: Database, login: Settings | undefined): void {
  if (login === undefined || login['databaseName'] !== undefined || login['url'] !== findOwnSecret(database)) return;
  const { defaultChild: resource } = database.node;
  const isUnnamed =
    (resource instanceof CfnDBInstance && (resource.dbName ?? resource.dbSnapshotIdentifier) === undefined) ||
    (resource instanceof CfnDBCluster && (resource.databaseName ?? resource.snapshotIdentifier) === undefined);
  if (!isUnnamed) return;
  const text =
    'its secret names no database, so Ledgerhold cannot read its positions. Give its component `positions: { databaseName }`.';
  Annotations.of(database).addWarningV2('ledgerhold:database-name', text);
}

function toPositions(database: Database, given: PositionsProps | undefined, isImplied: boolean): Settings | undefined {
  const own = findOwnSecret(database);
  if (given === undefined) return isImplied && own?.secretFullArn !== undefined ? { url: own } : undefined;
  const { secret = own, iamUser, ...rest } = { ...given };
  if (iamUser !== undefined) {
    if (given.secret !== undefined || rest.databaseName === undefined)
      throw new PropsInvalid(
        `the \`positions\` of ${database.node.path} have \`iamUser\``,
        'Give `databaseName` too, and no `secret`.',
      );
    // The host comes from RDS.
    return {
      url: `postgres://${encodeURIComponent(iamUser)}@unknown.invalid/postgres`,
      password: { rdsIam: true },
      ...rest,
    };
  }
  // Released apps may have the config's own keys here.
  if (isPlainObject(given) && (isSecret(secret) || 'url' in rest)) return { url: secret, ...rest };
  const remedy = 'Give `positions: { secret }` with an `ISecret`.';
  throw new PropsInvalid(`the \`positions\` of ${database.node.path} have no secret`, remedy);
}

const toChainKeys = ({
  client,
  monitor,
  validators,
  genesis,
  clientImage,
  storeState,
  timesADay,
}: ChainProps): Settings => ({
  client,
  timesADay,
  restore:
    (genesis ?? clientImage ?? storeState) === undefined ? undefined : { genesis, image: clientImage, storeState },
  monitor: { rpc: monitor },
  validators: Object.entries({ ...validators }).map(([name, rpc]) => ({ name, rpc })),
});

function toNodeKeys(
  { every, pruningWindow, retention, archive, dumpJobs, identities, components }: NodeProps,
  toComponent: (given: Database | ComponentProps) => object,
): Settings {
  const entries = Object.entries(components ?? {}).map(([name, each]) => [name, toComponent(each)] as const);
  const toLogin = ({ url, ...auth }: { readonly url: string }) => ({ url, auth });
  const isLogin =
    typeof identities === 'object' && identities !== null && 'url' in identities && !('keptElsewhere' in identities);
  return {
    every,
    pruningWindow,
    dumpJobs,
    retention: toRetention(retention),
    archive: archive && { every: archive.every, at: archive.at, retention: toRetention(archive.retention) },
    identities: isLogin ? toLogin(identities) : identities,
    components: components && Object.fromEntries(entries),
    fargate: entries.some(([, each]) => 'postgres' in each) ? {} : undefined,
  };
}

function toRetention(props: RetentionProps | undefined): Settings | undefined {
  if (props === undefined) return undefined;
  const { historyForever, ...rules } = props;
  if (historyForever !== true) return rules;
  if (rules.history !== undefined)
    throw new PropsInvalid('a `retention` has both `history` and `historyForever`', 'Give only one of them.');
  return { ...rules, history: 'forever' };
}

/** Merges objects at every depth. Of other values, the second wins. */
export function merge(base: Settings, more: Settings = {}): Settings {
  const entries = Object.entries(more).map(([key, value]) => {
    const old = base[key];
    return [key, isPlainObject(old) && isPlainObject(value) ? merge(old, value) : (value ?? old)];
  });
  return { ...base, ...Object.fromEntries(entries) };
}

/** Replaces durations and secrets by their config values, and drops what is undefined. */
function toPlainValue(value: unknown, path: string, secrets: Set<ISecret>): unknown {
  if (Array.isArray(value)) return value.map((each, index) => toPlainValue(each, `${path}[${index}]`, secrets));
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Duration) return formatDuration(value, path);
  if (isSecret(value)) {
    if (value.secretFullArn === undefined) {
      const remedy = 'Import it with `Secret.fromSecretCompleteArn`, so that only this secret can be read.';
      throw new PropsInvalid(`${path}: the full ARN of the secret is not known`, remedy);
    }
    secrets.add(value);
    return { secretsManager: value.secretFullArn };
  }
  if (!isPlainObject(value))
    throw new PropsInvalid(`${path} cannot be a ${value.constructor.name}`, 'Give what its type in the props says.');
  const entries = Object.entries(value).filter(([, each]) => each !== undefined);
  return Object.fromEntries(
    entries.map(([key, each]) => [key, toPlainValue(each, path === '' ? key : `${path}.${key}`, secrets)]),
  );
}

function formatDuration(duration: Duration, path: string): string {
  if (duration.isUnresolved())
    throw new PropsInvalid(`${path} is a token`, 'Give a fixed duration: schedules and alarms are computed from it.');
  const seconds = duration.toSeconds({ integral: false });
  return seconds % 86_400 === 0 ? `${seconds / 86_400} days` : `${seconds} seconds`;
}

const toSecondVault = (
  {
    retention,
    testRestore,
    snapshotQuota,
    coldStorage,
    intermediateCopies,
    vpc,
    ...s3
  }: NonNullable<LedgerholdProps['secondVault']>,
  prefix: string,
) => ({
  s3: { ...s3, prefix, serverSideEncryption: parseEncryption(s3.serverSideEncryption) },
  coldStorage,
  intermediateCopies,
  vpc,
  drills: testRestore,
  snapshotQuota,
  retention: toRetention(retention),
});
