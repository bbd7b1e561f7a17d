import { Annotations, CfnDeletionPolicy, type IResource, Reference, Stack, Token, Tokenization } from 'aws-cdk-lib';
import { CfnKey, Key } from 'aws-cdk-lib/aws-kms';
import { CfnDBCluster, CfnDBInstance, DatabaseInstanceReadReplica } from 'aws-cdk-lib/aws-rds';
import { CfnBucket, type IBucket } from 'aws-cdk-lib/aws-s3';
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager';
import type { Construct } from 'constructs';
import { DEFAULT_KEY_REMEDY, UNENCRYPTED_REMEDY } from '#core/copies/database-keys.ts';
import { explainHarmfulRules } from '#core/storage/lifecycle-rules.ts';
import { formatShortList } from '#core/text/format-list.ts';
import { admitSnapshotCopyRole } from '../copies/snapshot-keeper.ts';
import { readProperties, warnAtSynthesis } from '../permissions/roles.ts';
import { allowDecryptingSecrets } from '../permissions/secret-keys.ts';
import type { Database, ResourceProps } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { refuseAtSynthesis } from '../refusals.ts';
import type { SecondPlace } from '../storage/second-vault-location.ts';
import type { Storage } from '../storage/storage.ts';

/** Refuses a resource that CDK knows to be in another account or Region. Throws `PropsInvalid`. */
export function assertSameEnvironment(scope: Construct, resource: IResource | Stack): void {
  const own = Stack.of(scope);
  for (const name of ['account', 'region'] as const) {
    const other = (Stack.isStack(resource) ? resource : resource.env)[name];
    if (Token.isUnresolved(own[name]) || Token.isUnresolved(other) || own[name] === other) continue;
    throw new PropsInvalid(
      `${resource.node.path} is in the ${name} ${other}, and ${scope.node.path} in ${own[name]}`,
      `Give one in ${own[name]}, or put a Ledgerhold construct into a stack of that ${name}. For a copy elsewhere, use \`secondVault\`.`,
    );
  }
}

const KINDS = [
  ['bucket', 'bucketArn', 's3.IBucket'],
  ['encryptionKey', 'keyArn', 'kms.IKey'],
  ['signingKey', 'keyArn', 'kms.IKey'],
  ['alarmTopic', 'topicArn', 'sns.ITopic'],
  ['pagerTopic', 'topicArn', 'sns.ITopic'],
] as const;

/** Refuses what cannot work. Of an imported resource, only `doctor` can tell. Throws `PropsInvalid`. */
export function assertUsableResources(props: ResourceProps, databases: Iterable<Database>): void {
  assertResourceKinds(props);
  assertUsableKeys(props);
  if (props.bucket !== undefined) assertUsableBucket(props.bucket);
  for (const topic of [props.alarmTopic, props.pagerTopic]) {
    if (topic?.fifo !== true && !topic?.masterKey?.keyId.startsWith('alias/aws/')) continue;
    const remedy = 'Give a standard topic, with a key of your own or without one.';
    throw new PropsInvalid(`CloudWatch cannot publish to ${topic?.node.path}`, remedy);
  }
  for (const database of databases)
    if (database instanceof DatabaseInstanceReadReplica)
      throw new PropsInvalid(`${database.node.path} is a replica, which may lag`, 'Give its source.');
}

/** An app in JavaScript may give a name, an ARN or another construct. */
function assertResourceKinds(props: ResourceProps): void {
  for (const [name, field, kind] of KINDS) {
    if (props[name] === undefined || field in Object(props[name])) continue;
    throw new PropsInvalid(
      `\`${name}\` is not an \`${kind}\``,
      'Give the construct. Import an existing one with its `from…Arn`.',
    );
  }
}

function assertUsableKeys({ bucket, encryptionKey, signingKey }: ResourceProps): void {
  for (const key of [bucket?.encryptionKey, encryptionKey, signingKey])
    if (key !== undefined && 'aliasName' in key)
      throw new PropsInvalid(`${key.node.path} is an alias, which no policy can name`, 'Use `Key.fromLookup`.');
  for (const [key, spec, usage] of [
    [encryptionKey, 'SYMMETRIC_DEFAULT', 'ENCRYPT_DECRYPT'],
    [signingKey, 'ECC_NIST_P256', 'SIGN_VERIFY'],
  ] as const) {
    const defined = key?.node.defaultChild;
    if (!(defined instanceof CfnKey) || (defined.keySpec ?? 'SYMMETRIC_DEFAULT') === spec) continue;
    const remedy = `Give a key with \`keySpec: KeySpec.${spec}\` and \`keyUsage: KeyUsage.${usage}\`.`;
    throw new PropsInvalid(`${key?.node.path} is another kind of key than ${spec}`, remedy);
  }
}

function assertUsableBucket(bucket: IBucket): void {
  const defined = bucket.node.defaultChild;
  const lacks = bucket.encryptionKey === undefined ? ['encryptionKey'] : [];
  if (defined instanceof CfnBucket) {
    if (defined.versioningConfiguration === undefined) lacks.push('versioned: true');
    if (defined.objectLockEnabled !== true) lacks.push('objectLockEnabled: true');
  }
  if (lacks.length === 0) return;
  const remedy = `Give it ${lacks.map((each) => `\`${each}\``).join(' and ')}, or leave out \`bucket\`.`;
  throw new PropsInvalid(`${bucket.node.path} cannot be a vault`, remedy);
}

/** Call it at synthesis: an app may add rules until then. */
export function explainLifecycleRules(bucket: IBucket | undefined, network: string): string[] {
  const defined = bucket?.node.defaultChild;
  if (!(defined instanceof CfnBucket)) return [];
  const rules: CfnBucket.RuleProperty[] = defined.stack.resolve(defined.lifecycleConfiguration)?.rules ?? [];
  const enabled = rules
    .filter(({ status }) => status === 'Enabled')
    .map(({ prefix = '', tagFilters, expirationInDays, expirationDate, transition, transitions }) => ({
      prefix: typeof prefix === 'string' ? prefix : '', // A token may turn out to be any prefix.
      needsTags: tagFilters !== undefined,
      expires: (expirationInDays ?? expirationDate) !== undefined,
      storageClasses: [transition, transitions].flat().map((each) => Object(each).storageClass),
    }));
  const harms = explainHarmfulRules(`${bucket?.node.path}`, `${network}/`, enabled);
  return harms.map(({ text, remedy }) => `${text}. ${remedy}`);
}

/** Call it at synthesis: an app may change removal policies until then. */
export function explainRemovalPolicies(props: ResourceProps, databases: Iterable<Database>): string[] {
  const { bucket, encryptionKey, signingKey } = props;
  const keys = new Set([bucket?.encryptionKey, encryptionKey, signingKey, ...[...databases].map(findDatabaseKey)]);
  const problems = [...keys].flatMap((key) => {
    const defined = key?.node.defaultChild;
    if (!(defined instanceof CfnKey) || defined.cfnOptions.deletionPolicy !== CfnDeletionPolicy.DELETE) return [];
    return `${key?.node.path} would be deleted with its stack, but backups need it. Give it \`RemovalPolicy.RETAIN\`.`;
  });
  if (bucket?.node.tryFindChild('AutoDeleteObjectsCustomResource') === undefined) return problems;
  return [...problems, `${bucket.node.path} would be emptied with its stack. Leave out \`autoDeleteObjects\`.`];
}

/** Undefined unless this app defines both the database and its key. */
function findDatabaseKey({ node: { defaultChild: defined } }: Database): Key | undefined {
  if (!(defined instanceof CfnDBInstance || defined instanceof CfnDBCluster)) return undefined;
  const reference = Tokenization.reverse(defined.kmsKeyId, { failConcat: false });
  const key = reference && Reference.isReference(reference) ? reference.target.node.scope : undefined;
  return key instanceof Key ? key : undefined;
}

/** Lets each role of `parts` that reads a secret decrypt it, if it has a key of its own. */
export function allowDecryptingSecret(parts: readonly Construct[], { encryptionKey, secretFullArn }: ISecret): void {
  if (encryptionKey !== undefined) allowDecryptingSecrets(parts, [encryptionKey.keyArn], secretFullArn ?? '');
}

/** `other`: a customer managed key, or whatever an imported or restored database has. */
function getDatabaseEncryption({ node: { defaultChild: defined } }: Database): 'none' | 'aws/rds' | 'other' {
  if (!(defined instanceof CfnDBInstance || defined instanceof CfnDBCluster)) return 'other';
  if (defined.kmsKeyId !== undefined) return defined.kmsKeyId.endsWith('alias/aws/rds') ? 'aws/rds' : 'other';

  const snapshot = defined instanceof CfnDBCluster ? defined.snapshotIdentifier : defined.dbSnapshotIdentifier;
  if (snapshot !== undefined) return 'other';
  return (defined.storageEncrypted ?? false) === false ? 'none' : 'aws/rds';
}

/** Lets the second account copy a database's snapshots. Throws `PropsInvalid` if CDK knows that it never can. */
export function shareDatabaseKey(database: Database, storage: Storage, second: SecondPlace): void {
  const { path } = database.node;
  const encryption = getDatabaseEncryption(database);
  if (encryption === 'none') {
    throw new PropsInvalid(
      `${path} is not encrypted, and the second vault accepts only encrypted snapshots`,
      `If it is not deployed yet, give it a \`storageEncryptionKey\`. If it is, CloudFormation would then replace it with an empty database. ${UNENCRYPTED_REMEDY}`,
    );
  }

  const key = findDatabaseKey(database);
  if (key !== undefined) return admitSnapshotCopyRole(key, storage, second.account);
  if (second.account === Stack.of(storage).account) return;

  const copiesDefaultKey = second.intermediateCopies === true;
  if (encryption === 'aws/rds') {
    if (copiesDefaultKey) return;
    const message = `${path} has no KMS key of its own, and RDS cannot share a snapshot under aws/rds with the second vault’s account`;
    throw new PropsInvalid(message, DEFAULT_KEY_REMEDY);
  }

  const ifDefault = copiesDefaultKey ? 'acknowledge this warning' : 'set `secondVault.intermediateCopies`';
  const text = `the key of ${path} is not defined in this app: add the statement of docs/second-vault.md to its policy. If the key is aws/rds, ${ifDefault} instead`;
  Annotations.of(storage).addWarningV2('ledgerhold:database-key', text);
}

const LOG_LOSS = 'so a recovery would lose everything since the last snapshot';

/** The properties of a database that the app defines, as the template will have them. */
function readDatabaseProperties({ node: { defaultChild: defined } }: Database) {
  return defined instanceof CfnDBInstance || defined instanceof CfnDBCluster ? readProperties(defined) : undefined;
}

const hasNoLog = (database: Database): boolean =>
  Number(readDatabaseProperties(database)?.['BackupRetentionPeriod']) === 0;

function losesLogByDefault(database: Database): boolean {
  const properties = readDatabaseProperties(database);
  if (properties === undefined || hasNoLog(database)) return false;

  const { DeleteAutomatedBackups, DeletionProtection = false } = properties;
  return DeleteAutomatedBackups === undefined && String(DeletionProtection) === 'false';
}

/**
 * Refuses the databases of the app whose transaction log RDS would delete with them by default, and warns of those
 * without a log. Sets no property itself, because CloudFormation would then apply a database's pending modifications.
 */
export function checkTransactionLogs(scope: Construct, databases: ReadonlySet<Database>): void {
  const id = 'ledgerhold:transaction-log';
  for (const database of databases) {
    const text = `${database.node.path} has no automated backups and no transaction log, ${LOG_LOSS}. Give it a \`backupRetention\` of at least one day.`;
    warnAtSynthesis(database, id, () => (hasNoLog(database) ? text : undefined));
  }

  refuseAtSynthesis(scope, id, () => {
    const paths = [...databases].filter(losesLogByDefault).map(({ node }) => node.path);
    if (paths.length === 0) return undefined;

    return `deleting ${formatShortList(paths)} would also delete its transaction log, ${LOG_LOSS}. Give each such database the prop \`deleteAutomatedBackups: false\` or \`deletionProtection: true\`. Deploying either also applies the database’s pending modifications, which can restart it, so check those first.`;
  });
}
