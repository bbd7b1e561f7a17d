import { Resource } from 'aws-cdk-lib';
import { CfnDBCluster, CfnDBInstance } from 'aws-cdk-lib/aws-rds';
import { type ISecret, SecretTargetAttachment } from 'aws-cdk-lib/aws-secretsmanager';
import type { Construct } from 'constructs';
import type { SetNode } from '#config/nodes.ts';
import type { ComponentProps, Database, NodeProps, PositionsProps, Settings } from '../props.ts';
import { PropsInvalid } from '../props-invalid.ts';
import { refuseAtSynthesis } from '../refusals.ts';
import { type AnyNodeProps, isChain, isDatabase, isPlainObject, isSecret } from './prop-values.ts';

/** Converts the nodes' `components` to those of the config, and collects the resources that they name. */
export class Components {
  /** The secrets with which a restore reads positions and sets passwords. */
  readonly logins = new Set<ISecret>();
  readonly databases = new Set<Database>();
  readonly #scope: Construct;
  readonly #all: readonly ComponentProps[];

  constructor(scope: Construct, nodes: readonly AnyNodeProps[]) {
    this.#scope = scope;
    this.#all = nodes.flatMap(listComponents);
  }

  /** Throws `PropsInvalid`. */
  toConfig(node: NodeProps, probe: SetNode['probe']): Settings {
    const entries = Object.entries(node.components ?? {});
    return Object.fromEntries(
      entries.map(([name, each]) => [name, this.#toComponent(toComponentProps(each), node, probe)]),
    );
  }

  #toComponent(component: ComponentProps, node: NodeProps, probe: SetNode['probe']): Settings {
    assertNoJsonSecret(component);

    const { database, positions, ...rest } = component;
    if (!isDatabase(database)) {
      if (positions === undefined) return { ...rest, postgres: { url: database } };
      throw new PropsInvalid(`a dump of ${node.name} has \`positions\``, 'Leave them out: each dump records its own.');
    }
    this.databases.add(database);

    const login = this.#toLogin(database, positions, node, probe);
    if (isSecret(login?.['url'])) this.logins.add(login['url']);

    const master = findOwnSecret(database);
    const masterSecret = master?.secretFullArn;
    if (master !== undefined && masterSecret !== undefined) this.logins.add(master);

    const common = { ...rest, positions: login, masterSecret, inApp: Resource.isOwnedResource(database) || undefined };
    return 'clusterIdentifier' in database
      ? { ...common, rdsCluster: database.clusterIdentifier }
      : { ...common, rds: database.instanceIdentifier };
  }

  #toLogin(
    database: Database,
    positions: PositionsProps | undefined,
    { vpc, archive }: NodeProps,
    probe: SetNode['probe'],
  ): Settings | undefined {
    // A secret names one database, so it cannot stand for two components.
    const isAlone = this.#all.filter((each) => each.database === database).length === 1;
    // A dump needs a name. Whoever has asked for a probe of a whole instance relies on the name in its secret.
    const isSearched = probe !== undefined && archive === undefined && (probe.automatic === true || !isAlone);
    const isImplied = isSearched || ((vpc ?? probe ?? archive) !== undefined && isAlone);
    const login = toPositions(database, positions, isImplied);

    if (archive !== undefined && lacksDatabaseName(database, login)) {
      const text = `the secret of ${database.node.path} names no database, so every dump of its archive fails. Give its component \`positions: { databaseName }\`.`;
      refuseAtSynthesis(this.#scope, 'ledgerhold:database-name', () => text);
    }
    return isSearched && login && positions === undefined ? { ...login, findDatabase: true } : login;
  }
}

export const listComponents = (node: AnyNodeProps): ComponentProps[] =>
  isChain(node) ? [] : Object.values(node.components ?? {}).map(toComponentProps);

export const hasDumps = (node: AnyNodeProps): boolean =>
  listComponents(node).some(({ database }) => !isDatabase(database));

function assertNoJsonSecret({ database, dumpFrom }: ComponentProps): void {
  if (database instanceof SecretTargetAttachment) {
    const remedy = 'Give the database itself, or a secret whose text is a `postgres://` address.';
    throw new PropsInvalid(`${database.node.path} is the JSON secret of a database`, remedy);
  }
  if (dumpFrom?.url instanceof SecretTargetAttachment) {
    const remedy = 'Give `dumpFrom` a secret whose text is the standby’s `postgres://` address.';
    throw new PropsInvalid(`${dumpFrom.url.node.path} is the JSON secret of a database`, remedy);
  }
}

export const toComponentProps = (given: Database | ComponentProps): ComponentProps =>
  isPlainObject(given) ? (given as ComponentProps) : { database: given as Database };

export const findOwnSecret = (database: Database): ISecret | undefined =>
  'secret' in database && isSecret(database.secret) ? database.secret : undefined;

/** The secret of an instance or cluster names a database only if that was created with one. An imported one is not known. */
function lacksDatabaseName(database: Database, login: Settings | undefined): boolean {
  if (login === undefined || login['databaseName'] !== undefined || login['url'] !== findOwnSecret(database))
    return false;
  const { defaultChild: resource } = database.node;
  return (
    (resource instanceof CfnDBInstance && (resource.dbName ?? resource.dbSnapshotIdentifier) === undefined) ||
    (resource instanceof CfnDBCluster && (resource.databaseName ?? resource.snapshotIdentifier) === undefined)
  );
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
