import { LedgerholdError } from '#core/errors.ts';
import type { LeftOut } from '#core/restore/left-out.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Context } from '#features/shared/context.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { formatPasswordHintIfLoginRole, parseCreatedRole } from '#io/postgres/dumps/entry-sql.ts';
import { quoteIdentifier } from '#io/postgres/quote.ts';
import { listManualRestoreSteps, listMissingReplacePermission } from '#io/postgres/restores/preflight.ts';
import { parseDatabaseOptions } from '#io/postgres/servers/database-options.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { VerifiedSet } from '#vault/verify/verified-set.ts';
import { resolvePlanSources } from '../../shared/sources.ts';
import { readOrWarn } from '../../shared/unread.ts';

type PreflightItems = NonNullable<RestorePlan['foreseen']>;
type Fixes = ReturnType<typeof listManualRestoreSteps>;
type Notes = Readonly<Record<string, string>>;

/**
 * Lists what each restored database will be missing, with the SQL that adds it. Also works if a server is unreachable.
 */
export async function predictMissingObjects(
  ctx: Context | undefined,
  plan: RestorePlan,
  { proof }: VerifiedSet,
  { acceptsOtherLocale = false } = {},
): Promise<PreflightItems> {
  const placed = plan.components.filter(({ target }) => target.kind === 'database');
  const sources =
    ctx && placed.length > 0
      ? await readOrWarn(ctx, `the logins of ${plan.node}`, () => resolvePlanSources(ctx, plan))
      : undefined;
  // Query concurrently, because each server may hang until the connection times out.
  const all = await mapConcurrent(placed, async ({ component, target }): Promise<PreflightItems> => {
    const source = sources?.get(component);
    const notes = proof.receipts.get(component)?.end?.value.notes ?? {};
    const database = target.kind === 'database' ? target.database : '';
    const items =
      ctx === undefined || source === undefined
        ? listFixesForUnreachableServer(notes, source, database)
        : await listFixesForServer(ctx, notes, source, { database, acceptsOtherLocale });
    return items.map((each) => ({ component, ...each }));
  });
  return dedupeStatementsPerServer(plan, [...all.flat(), ...listRoleStatementsForFileTargets(plan, proof)]);
}

/**
 * Lists the items for an unreachable server. It may be the old server or a new one, so each statement works on both.
 */
function listFixesForUnreachableServer(notes: Notes, source: PostgresSource | undefined, database: string): Fixes {
  const all = listManualRestoreSteps(notes, undefined, database);
  const user = source && parseConnection(source).user;
  const userRole = all.find(({ make }) => parseCreatedRole(make) === user);
  const repeatable = all.map((each) => ({ ...each, make: makeCreateRoleIdempotent(each.make) }));
  if (user === undefined || userRole?.make.includes(' CREATEDB') === true) return repeatable;
  const create =
    userRole === undefined ? `${makeCreateRoleIdempotent(`CREATE ROLE ${quoteIdentifier(user)} LOGIN;`)}\n` : '';
  const why = 'a restore creates a new database; give this user the password of the config, if that has one';
  const make = `${create}ALTER ROLE ${quoteIdentifier(user)} CREATEDB;`;
  return [...repeatable, { what: `the permission CREATEDB for ${user}`, why, make, when: 'before' }];
}

/** PostgreSQL has no `CREATE ROLE IF NOT EXISTS`. */
const makeCreateRoleIdempotent = (sqlStatement: string): string =>
  parseCreatedRole(sqlStatement) === undefined
    ? sqlStatement
    : `DO $role$ BEGIN ${sqlStatement} EXCEPTION WHEN duplicate_object THEN NULL; END $role$;`;

/** Removes repeated statements: on one server the second one would fail. */
function dedupeStatementsPerServer({ components }: RestorePlan, preflightItems: PreflightItems): PreflightItems {
  const seen = new Set<string>();
  return preflightItems.filter(({ component, make, when }) => {
    const target = components.find((each) => each.component === component)?.target;
    const key = JSON.stringify([target?.kind === 'database' ? target.server : '', when === 'after' && component, make]);
    return !seen.has(key) && seen.add(key);
  });
}

/** Lists the statements that create the roles of dumps that are restored by hand. */
function listRoleStatementsForFileTargets(
  { components }: RestorePlan,
  { receipts }: VerifiedSet['proof'],
): PreflightItems {
  return components.flatMap(({ component, target }) => {
    const { roles } = receipts.get(component)?.end?.value.notes ?? {};
    if (target.kind !== 'file' || roles === undefined) return [];
    return listManualRestoreSteps({ roles }, undefined, '').map((each) => ({
      ...each,
      component,
      why: `unless the server has it${formatPasswordHintIfLoginRole(each.make)}`,
      make: makeCreateRoleIdempotent(each.make),
    }));
  });
}

const NEW_SERVER = 'If the server is lost, start a new server at this address, with the same or a newer PostgreSQL.';

async function listFixesForServer(
  ctx: Context,
  notes: Notes,
  source: PostgresSource,
  { database, acceptsOtherLocale }: { readonly database: string; readonly acceptsOtherLocale: boolean },
): Promise<Fixes> {
  const toBefore = (missing: LeftOut) => ({ ...missing, when: 'before' as const });
  try {
    return await withDatabaseServer(source, { environment: ctx.childEnv }, async (server) => {
      const ownership = await server.queryOwnership(database);
      const missing = ownership === undefined ? [] : listMissingReplacePermission(database, ownership);
      const options = parseDatabaseOptions(notes['database'] ?? '');
      const locales = acceptsOtherLocale ? [] : await server.listMissingLocales(options);
      return [
        ...[...missing, ...locales].map(toBefore),
        ...listManualRestoreSteps(notes, await server.queryFacts(), database),
      ];
    });
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    const make = `-- ${error.remedy}\n-- ${NEW_SERVER}`;
    const connection = toBefore({ what: 'a connection to the server', why: error.message, make });
    return [connection, ...listFixesForUnreachableServer(notes, source, database)];
  }
}
