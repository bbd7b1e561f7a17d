import type { CliContext } from '../../../cli/command.ts';
import { omitSecretVariables } from '../../../config/secrets.ts';
import { LedgerholdError } from '../../../core/errors.ts';
import type { LeftOut } from '../../../core/restore/left-out.ts';
import type { NetworkPlan } from '../../../core/restore/network-plan.ts';
import { getDatabaseNames, type RestorePlan } from '../../../core/restore/plan.ts';
import { type PostgresSource, parseConnection } from '../../../io/postgres/connection.ts';
import { formatPasswordHint, parseCreatedRole } from '../../../io/postgres/dumps/entry-sql.ts';
import { quoteIdentifier } from '../../../io/postgres/quote.ts';
import { findMissingOwnership, listPreflightItems } from '../../../io/postgres/restores/preflight.ts';
import { withDatabaseServer } from '../../../io/postgres/servers/database-server.ts';
import type { ServerFacts } from '../../../io/postgres/servers/facts.ts';
import { mapConcurrent } from '../../../vault/concurrency.ts';
import type { VerifiedSet } from '../../../vault/verify/verified-set.ts';
import { getNode, type LoadedConfig } from '../../shared/config.ts';
import { prepareNode } from '../../shared/nodes.ts';
import { restoreSources } from './sources.ts';

type Foreseen = NonNullable<RestorePlan['foreseen']>;

/** What each restored database will lack. Works without an answer of the server, too. */
export async function foresee(
  shell: CliContext,
  loaded: LoadedConfig | undefined,
  plan: RestorePlan,
  { proof }: VerifiedSet,
): Promise<Foreseen> {
  const placed = plan.components.filter(({ target }) => target.kind === 'database');
  const sources = loaded === undefined || placed.length === 0 ? undefined : await sourcesOf(loaded, plan);
  // Each server may be silent until the connection times out.
  const all = await mapConcurrent(placed, async ({ component, target }): Promise<Foreseen> => {
    const source = sources?.get(component);
    const notes = proof.receipts.get(component)?.end?.value.notes ?? {};
    const database = target.kind === 'database' ? target.database : '';
    const { facts, missing } =
      loaded === undefined || source === undefined
        ? { facts: undefined, missing: [] }
        : await askServer(shell, loaded, source, database);
    return [
      ...missing.map((each) => ({ component, ...each, when: 'before' as const })),
      ...(facts === undefined
        ? foreseeUnasked(notes, source, database)
        : listPreflightItems(notes, facts, database)
      ).map((each) => ({ component, ...each })),
    ];
  });
  return onceEach(plan, [...all.flat(), ...byHand(plan, proof)]);
}

/** A server that cannot be asked may be the old one or a new one, so each statement must work on both. */
function foreseeUnasked(
  notes: Readonly<Record<string, string>>,
  source: PostgresSource | undefined,
  database: string,
): ReturnType<typeof listPreflightItems> {
  const all = listPreflightItems(notes, undefined, database);
  const user = source && parseConnection(source).user;
  const own = all.find(({ make }) => parseCreatedRole(make) === user);
  const repeatable = all.map((each) => ({ ...each, make: makeRepeatable(each.make) }));
  if (user === undefined || own?.make.includes(' CREATEDB') === true) return repeatable;
  const create = own === undefined ? `${makeRepeatable(`CREATE ROLE ${quoteIdentifier(user)} LOGIN;`)}\n` : '';
  const why = 'a restore creates a new database; give this user the password of the config, if that has one';
  const make = `${create}ALTER ROLE ${quoteIdentifier(user)} CREATEDB;`;
  return [...repeatable, { what: `the permission CREATEDB for ${user}`, why, make, when: 'before' }];
}

/** PostgreSQL has no `CREATE ROLE IF NOT EXISTS`. */
const makeRepeatable = (make: string): string =>
  parseCreatedRole(make) === undefined
    ? make
    : `DO $role$ BEGIN ${make} EXCEPTION WHEN duplicate_object THEN NULL; END $role$;`;

/** Removes repeated statements: on one server the second one would fail. */
function onceEach({ components }: RestorePlan, all: Foreseen): Foreseen {
  const seen = new Set<string>();
  return all.filter(({ component, make, when }) => {
    const target = components.find((each) => each.component === component)?.target;
    const key = JSON.stringify([target?.kind === 'database' ? target.server : '', when === 'after' && component, make]);
    return !seen.has(key) && seen.add(key);
  });
}

/** What the plans of a network foresee. A statement that several of them have for one server is given once. */
export function joinForeseen(plans: readonly RestorePlan[]): NonNullable<NetworkPlan['foreseen']> {
  const seen = new Set<string>();
  return plans.flatMap(({ node, components, foreseen: all = [] }) =>
    all.flatMap((each) => {
      const target = components.find(({ component }) => component === each.component)?.target;
      const server = target?.kind === 'database' ? target.server : '';
      const component = `${node}/${each.component}`;
      const key = JSON.stringify([server, each.when === 'after' && component, each.make]);
      if (seen.has(key)) return [];
      seen.add(key);
      return [{ ...each, component, what: server === '' ? each.what : `${each.what}, on ${server}` }];
    }),
  );
}

/** For dumps that a person restores: the statements that create their roles. */
function byHand({ components }: RestorePlan, { receipts }: VerifiedSet['proof']): Foreseen {
  return components.flatMap(({ component, target }) => {
    const { roles } = receipts.get(component)?.end?.value.notes ?? {};
    if (target.kind !== 'file' || roles === undefined) return [];
    const why = (make: string) => `unless the server has it${formatPasswordHint(make)}`;
    return listPreflightItems({ roles }, undefined, '').map((each) => ({
      ...each,
      component,
      why: why(each.make),
      make: makeRepeatable(each.make),
    }));
  });
}

async function sourcesOf(
  loaded: LoadedConfig,
  plan: RestorePlan,
): Promise<ReadonlyMap<string, PostgresSource> | undefined> {
  try {
    const node = getNode(loaded.config, plan.node);
    return await restoreSources(loaded, await prepareNode(loaded, node, getDatabaseNames(plan)));
  } catch (error) {
    if (error instanceof LedgerholdError) return undefined;
    throw error;
  }
}

const NEW_SERVER = 'If the server is lost, start a new server at this address, with the same or a newer PostgreSQL.';

interface Answer {
  /** Undefined if the server does not answer; `missing` then has the reason. */
  readonly facts: ServerFacts | undefined;
  readonly missing: readonly LeftOut[];
}

async function askServer(
  shell: CliContext,
  { config }: LoadedConfig,
  source: PostgresSource,
  database: string,
): Promise<Answer> {
  try {
    return await withDatabaseServer(source, { environment: omitSecretVariables(shell.env, config) }, async (server) => {
      const ownership = await server.queryOwnership(database);
      return {
        facts: await server.queryFacts(),
        missing: ownership === undefined ? [] : findMissingOwnership(database, ownership),
      };
    });
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return {
      facts: undefined,
      missing: [
        { what: 'a connection to the server', why: error.message, make: `-- ${error.remedy}\n-- ${NEW_SERVER}` },
      ],
    };
  }
}
