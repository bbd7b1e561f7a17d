import type { ComponentConfig } from '#config/nodes.ts';
import { defineError, getErrorCode, LedgerholdError } from '#core/errors.ts';
import type { NoWritesEvidence, PostFailoverComponent, StandbyState } from '#core/replication/failover.ts';
import type { FailoverPlan } from '#core/replication/failover-plan.ts';
import type { Statement } from '#core/restore/takeover.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { formatSourceWithoutCredentials, type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { LoginRefused, WrongPassword } from '#io/postgres/errors.ts';
import { isServerFullError } from '#io/postgres/failures.ts';
import { type IdlePrimary, queryIdlePrimary, withStandbySnapshot } from '#io/postgres/replication/standby.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { ToolOptions } from '#io/postgres/tools.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { openDatabase } from '../../shared/databases/database-readers.ts';
import { prepareSetNode, resolvePostgresSource } from '../../shared/nodes.ts';
import { UsageError } from '../../shared/usage-error.ts';
import { type ConfiguredPart, readCurrentPosition } from '../survey/parts.ts';
import type { StartingDatabase } from '../survey/starting-databases.ts';

/** A database as it is after a failover. */
export interface Successor extends PostFailoverComponent {
  /** Absent if it cannot be read. */
  readonly starting?: StartingDatabase;
}

/** A database that moves to its standby. */
export interface StandbyMove
  extends Successor,
    Pick<ConfiguredPart, 'config'>,
    Pick<FailoverPlan['moves'][number], 'from' | 'to' | 'gone'> {
  readonly standby: StandbyState;
  readonly source: PostgresSource;
  /** The role that promotes the standby. */
  readonly superuser: string;
}

export const getComponentConfig = ({ config, component }: ConfiguredPart): ComponentConfig | undefined =>
  config.components[component];

export const NAME_STANDBY =
  'Write its address into the component: replication: { standby: { url: … } }. RDS and Aurora fail over by themselves.';

export const hasStandby = (part: ConfiguredPart): boolean =>
  getComponentConfig(part)?.replication?.standby !== undefined;

/** Checks that no old server can still write, then reads the standbys. Rejects with `OldServerActive`. */
export async function planStandbyMoves(
  ctx: Context,
  lost: readonly ConfiguredPart[],
  statement: Statement | undefined,
): Promise<StandbyMove[]> {
  const options = { environment: ctx.childEnv };
  const inspected = await Promise.all(
    lost.map(async (part) => {
      const { old, source } = await resolveFailoverPair(ctx, part);
      return { part, old, source, found: await checkOldPrimaryCannotWrite(old, statement, options) };
    }),
  );
  const active = inspected.flatMap(({ found }) => ('why' in found ? [found.why] : []));
  if (active.length > 0) throw new OldServerActive(active);
  const moved: StandbyMove[] = [];
  for (const { part, old, source, found } of inspected) {
    if ('why' in found) continue;
    const { id, config } = part;
    const ledger = { node: config, protocol: getProtocol(config.protocol) };
    const { state, result: reading } = await withStandbySnapshot(source, found.idle?.end, options, (query) =>
      readCurrentPosition(part, ledger, query),
    );
    const from = formatSourceWithoutCredentials(old);
    const to = formatSourceWithoutCredentials(source);
    const mistaken = found.idle && describeWrongStandby(found.idle.server, state.server);
    if (mistaken !== undefined) {
      throw new UsageError(`the standby of ${id}, ${to}, is ${mistaken} ${from}`, 'Correct `replication.standby`.');
    }
    if (state.isReceiving && found.gone.kind !== 'idle') {
      throw new OldServerActive([
        `${to} still receives from ${from}, or has not noticed its end, which takes a minute`,
      ]);
    }
    const known = { ...part, at: ctx.clock.now().getTime(), reading };
    const superuser = (await readConfiguredSuperuserName(ctx, part, source)) ?? state.superuser ?? 'postgres';
    const reader: StartingDatabase['reader'] = {
      withSnapshot: async (read) => (await withStandbySnapshot(source, undefined, options, read)).result,
    };
    const starting = { part, reading, isMoved: true, reader };
    moved.push({ ...known, starting, standby: state, source, superuser, from, to, gone: found.gone });
  }
  return moved;
}

/** The superuser in the config. A standby has the same roles as its primary. */
async function readConfiguredSuperuserName(
  ctx: LoadedConfig,
  part: ConfiguredPart,
  standby: PostgresSource,
): Promise<string | undefined> {
  const url = getComponentConfig(part)?.postgres?.superuser;
  return url === undefined
    ? undefined
    : parseConnection(await resolvePostgresSource(ctx, { url }, parseConnection(standby).database)).user;
}

/** Says why the configured standby is not a standby of the old primary. Undefined if it is or was one. */
function describeWrongStandby(oldPrimaryIdentity: string, standbyIdentity: string): string | undefined {
  if (oldPrimaryIdentity === standbyIdentity) return 'the old server itself:';
  return oldPrimaryIdentity.split(' ')[0] === standbyIdentity.split(' ')[0] ? undefined : 'no copy of the old server';
}

async function resolveFailoverPair(
  ctx: LoadedConfig,
  part: ConfiguredPart,
): Promise<{ readonly old: PostgresSource; readonly source: PostgresSource }> {
  const { postgres, replication: { standby } = {} } = getComponentConfig(part) ?? {};
  if (standby === undefined || postgres === undefined) {
    throw new UsageError(`the config has no standby for ${part.id}`, NAME_STANDBY);
  }
  const source = await resolvePostgresSource(ctx, standby);
  // Take the old database's name from the standby, which has the same databases: a lost node cannot be asked.
  return { source, old: await resolvePostgresSource(ctx, postgres, parseConnection(source).database) };
}

/** A component that is not lost, with its position now. */
export interface SurvivingComponent extends Successor {
  /** What the operator must do to make the position readable. */
  readonly remedy?: string;
}

export async function tryReadSurvivorPosition(ctx: Context, part: ConfiguredPart): Promise<SurvivingComponent> {
  const { id, node, role, reads, hasOwnRecords, config, component } = part;
  const known = { id, node, role, reads, hasOwnRecords, at: ctx.clock.now().getTime() };
  const toUnreadableSurvivor = (reason: string, remedy: string): SurvivingComponent => ({
    ...known,
    reading: { status: 'unknown', reason },
    remedy,
  });
  try {
    const prepared = await prepareSetNode(ctx, config);
    const direct = prepared.databases.get(component);
    if (direct === undefined && getComponentConfig(part)?.positions === undefined) {
      return toUnreadableSurvivor('it is in RDS, and the config does not say how to read it', POSITIONS_MISSING);
    }
    const database = openDatabase(ctx, prepared, component);
    const reading = await readCurrentPosition(part, prepared, database.readPositions);
    return { ...known, reading, starting: { part, reading, isMoved: false, reader: database } };
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return toUnreadableSurvivor(error.message, error.remedy);
  }
}

const POSITIONS_MISSING =
  'Write positions: { url: { env: NAME } } into this component, with a user who may read its tables, and run this again.';

/** An old primary may still accept writes, so promoting its standby would fork the history. */
export const OldServerActive = defineError('OldServerActive', 'refused', (found: readonly string[]) => [
  `the old servers may still be active: ${found.join('; ')}`,
  'Stop what is connected, or the servers themselves. If one cannot be reached, make sure that it is off and stays off, and repeat ' +
    'the command with --fenced --because REASON.',
]);

/** The state of an old primary. `why` is the reason that it may still write. */
export type OldPrimaryStatus =
  { readonly gone: NoWritesEvidence; readonly idle?: IdlePrimary } | { readonly why: string };

/**
 * Checks whether clients can still write to a database. The operator's statement only counts if the server is
 * unreachable.
 */
async function checkOldPrimaryCannotWrite(
  source: PostgresSource,
  statement: Statement | undefined,
  options: ToolOptions,
): Promise<OldPrimaryStatus> {
  const where = formatSourceWithoutCredentials(source);
  try {
    const connection = parseConnection(source);
    const clients = await withDatabaseServer(source, options, (server) => server.listClients(connection.database));
    if (clients.length > 0) return { why: `${where} is in use by ${clients.map(({ text }) => text).join(', ')}` };
    return { gone: { kind: 'idle' }, idle: await queryIdlePrimary(connection, options) };
  } catch (error) {
    if (!(error instanceof CaptureFailed)) throw error;
    const code = getErrorCode(error.cause) ?? '';
    if (code === 'ECONNREFUSED') return { gone: { kind: 'stopped' } };
    // A five-character SQLSTATE code comes from PostgreSQL itself, so the old server is still running. `psql` shows none.
    const hasRefused = error instanceof WrongPassword || error instanceof LoginRefused || isServerFullError(error);
    if (hasRefused || /^[0-9A-Z]{5}$/.test(code)) return { why: error.message };
    if (statement !== undefined) return { gone: { kind: 'said', by: statement } };
    return { why: `${where} does not answer, and may still run behind a cut network` };
  }
}
