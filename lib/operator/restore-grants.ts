import { Resource, Token } from 'aws-cdk-lib';
import type { IConstruct } from 'constructs';
import { type CaptureSources, listRdsSources } from '#core/aws/capture-sources.ts';
import { getCopyPrefix } from '#core/restore/database-copy.ts';
import { buildRestoredInstanceName } from '#core/restore/plan.ts';
import { shortenToDigest } from '#core/restore/rds-names.ts';
import { type SnapshotKind, toRdsRef } from '#core/snapshots/snapshots.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { formatArn } from '../permissions/grants.ts';
import type { Database } from '../props.ts';
import { Retention } from '../sets/retention.ts';
import type { Storage } from '../storage/storage.ts';

type Conditions = Record<string, Record<string, unknown>>;
export type Permission = readonly [actions: string[], resources: string[], conditions?: Conditions];

/** A database in RDS that `grantRestore` may replace. Its names may be tokens. */
export interface GrantedDatabase {
  readonly node: string;
  readonly kind: SnapshotKind;
  readonly id: string;
  /** Undefined if a config file names the database. */
  readonly construct: Database | undefined;
}

export function listGrantedDatabases(captures: CaptureSources, given: Iterable<Database> = []): GrantedDatabase[] {
  const getKey = (each: Database) =>
    'clusterIdentifier' in each ? `cluster:${each.clusterIdentifier}` : `instance:${each.instanceIdentifier}`;
  const constructs = new Map([...given].map((each) => [getKey(each), each]));
  return Object.entries(captures).flatMap(([node, sources]) =>
    listRdsSources(sources)
      .map(toRdsRef)
      .map(({ kind, id }) => ({ node, kind, id, construct: constructs.get(`${kind}:${id}`) })),
  );
}

/** The names of a cluster's instances. Undefined if the app does not know them. */
export function findMembers({ construct }: GrantedDatabase): readonly string[] | undefined {
  if (construct === undefined || !('clusterIdentifier' in construct)) return undefined;
  try {
    return construct.instanceIdentifiers;
  } catch (error) {
    // CDK throws for a cluster that was imported without them.
    if (Resource.isOwnedResource(construct)) throw error;
    return undefined;
  }
}

/** The ends of the ARNs that have the network's digest. They follow `buildNewName` and `buildOldName`. */
export function listNetworkPatterns(network: string): string[] {
  const [restored, old] = ['new', 'old'].map((age) => `*-${shortenToDigest(network, sha256)}-${age}-??????`);
  // A change of the key goes through a snapshot with the name of the new database.
  return [`db:${restored}*`, `cluster:${restored}`, `snapshot:${restored}`, `db:${old}`, `cluster:${old}`];
}

/** The ends of the ARNs of the databases that `restore copy` creates. */
export const listCopyPatterns = (network: string): string[] =>
  ['db', 'cluster'].map((kind) => `${kind}:${getCopyPrefix(network, sha256)}*`);

/** What `restore copy` and `restore remove` need outside RDS. Only the retention function deletes a copy. */
export function listCopyPermissions(storage: Storage, parts: readonly IConstruct[]): Permission[] {
  const retention = parts.flatMap(({ node }) => node.findAll()).find((each) => each instanceof Retention);
  if (retention === undefined) return [];

  const names = `${getCopyPrefix(storage.network, sha256)}*`;
  const secretActions = ['CreateSecret', 'TagResource', 'GetSecretValue'].map((each) => `secretsmanager:${each}`);
  return [
    [secretActions, [formatArn(storage, 'secretsmanager', `secret:${names}`)]],
    [['lambda:InvokeFunction'], [retention.steps.retainNode.lambda.functionArn]],
  ];
}

/** The ends of the ARNs that have the database's own name, or its digest. */
export function listDatabasePatterns(database: GrantedDatabase): string[] {
  const { node, kind, id, construct } = database;
  // A restore from a config file adds only node and backup. Other restored databases have the network's digest.
  const restored =
    construct === undefined && !Token.isUnresolved(id)
      ? [`${id}-${node}-*`, `*-${shortenToDigest(id, sha256)}-${node}-*`]
      : [];
  const own = [...withOldName(id), ...restored];
  if (kind === 'instance') return own.map((name) => `db:${name}`);
  // Unknown instances may have any name, and a restore that is denied one stops halfway through the renames.
  const members = findMembers(database)?.flatMap(withOldName) ?? ['*'];
  const instances = [...members, ...restored.map((name) => `${name}-*`)];
  return [...own.map((name) => `cluster:${name}`), ...instances.map((name) => `db:${name}`)];
}

const withOldName = (source: string): string[] => [
  source,
  Token.isUnresolved(source)
    ? `${source}-old-??????`
    : buildRestoredInstanceName({ source, kind: 'instance', engine: '' }, 'old-??????', sha256),
];

/** A managed policy has 6,144 characters. The rest is for the actions and conditions. */
const POLICY_CHARACTERS = 5_500;
/** A secret's ARN, or the mean of those for a database with the longest name, with quotes and a comma. */
const TOKEN_ARN_CHARACTERS = 130;
/** An ECS service's ARN has two generated names. */
const ECS_ARN_CHARACTERS = 220;

export const estimateCharacters = (arns: readonly string[]): number =>
  arns.reduce((sum, arn) => {
    const name = arn.slice(arn.lastIndexOf(':') + 1);
    if (!Token.isUnresolved(name)) return sum + name.length + 68;
    return sum + (name.startsWith('service/') ? ECS_ARN_CHARACTERS : TOKEN_ARN_CHARACTERS);
  }, 0);

/** Splits ARNs into lists that each fit into a managed policy. `reserved`: the characters that the first has already. */
export function splitIntoPolicies(
  arns: readonly string[],
  reserved: number,
  findCharacters?: (arn: string) => number | undefined,
): string[][] {
  const policies: string[][] = [];
  let used = reserved;
  for (const arn of arns) {
    const characters = findCharacters?.(arn) ?? estimateCharacters([arn]);
    const last = policies.at(-1);
    used += characters;

    if (last === undefined) policies.push([arn]);
    else if (used <= POLICY_CHARACTERS) last.push(arn);
    else {
      policies.push([arn]);
      used = characters;
    }
  }
  return policies;
}
