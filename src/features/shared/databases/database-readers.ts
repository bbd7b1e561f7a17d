import { hasRequestedProbe } from '#config/aws/probes.ts';
import { type DatabaseReader, ProbeRefused, ProbeUnavailable } from '#core/aws/probe.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { DatabaseNotReadable, DatabaseUnavailable, NoSuchDatabase } from '#io/postgres/errors.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { LoadedConfig } from '../config.ts';
import { type BaseContext, getCurrentName } from '../context.ts';
import { DatabaseSilent, DatabaseUnseen } from '../logins/database-access.ts';
import type { PreparedNode } from '../nodes.ts';
import {
  findRdsTarget,
  locateRdsDatabaseOrReason,
  type RdsComponent,
  type RdsDatabase,
  type RdsSelector,
  resolveRdsSourceOrReason,
  toRdsComponent,
} from './rds-database.ts';

export interface ReaderContext extends LoadedConfig, Pick<BaseContext, 'childEnv' | 'databaseAccess' | 'currentNames'> {
  /** Called before a direct connection stands in for the probe. */
  readonly onProbeFailure?: (error: LedgerholdError) => void;
}
type Question<T> = (reader: DatabaseReader) => Promise<T>;
type Databases = Pick<PreparedNode, 'node' | 'databases'>;

/** Reads a component's database. In RDS, that is the copy that `plan` restored, or else the one in the config. */
export function openDatabase(
  ctx: ReaderContext,
  { node, databases }: Databases,
  component: string,
  plan?: RestorePlan,
): DatabaseReader {
  const source = databases.get(component);
  return source === undefined
    ? openRdsDatabase(ctx, toRdsComponent(node, component), { plan })
    : createDirectReader(source, getProtocol(node.protocol), ctx.childEnv);
}

/** By component: the databases that are read routinely. Those in RDS need a probe, because few machines reach them. */
export function openLiveDatabases(ctx: ReaderContext, prepared: Databases): Map<string, DatabaseReader> {
  const { components, probe } = prepared.node;
  const live = Object.entries(components).filter(
    ([name, { positions }]) => prepared.databases.has(name) || (probe !== undefined && positions !== undefined),
  );
  return new Map(live.map(([name]) => [name, openDatabase(ctx, prepared, name)]));
}

/**
 * Looks the database up for each question, because a recovery renames it. Rejects with `DatabaseUnseen` if it has no
 * address or credentials. In a recovery, every failure to read it is `DatabaseUnseen` or `DatabaseSilent`.
 */
export function openRdsDatabase(ctx: ReaderContext, part: RdsComponent, selector: RdsSelector = {}): DatabaseReader {
  const access = ctx.databaseAccess;
  const key = `${part.id} ${findRdsTarget(selector.plan, part.component)?.beside ?? selector.identifier ?? ''}`;
  const ask = async <T>(question: Question<T>): Promise<T> => {
    const database = await locateRdsDatabaseOrReason(ctx, part, selector);
    try {
      if (typeof database === 'string') throw new DatabaseUnseen(database, UNSEEN_REMEDY);
      return await askProbeOrDatabase(ctx, part, database, question);
    } catch (cause) {
      if (access === undefined || !(cause instanceof LedgerholdError)) throw cause;
      const { message, remedy } = cause;
      // A person may confirm what a probe cannot read, unless somebody has asked for that probe.
      const isProbed = hasRequestedProbe(part.config) && typeof database !== 'string';
      if (isProbed && !(cause instanceof NoSuchDatabase)) access.probeFailure = cause;
      if (access.readable.has(key) && !(cause instanceof DatabaseNotReadable))
        throw new DatabaseSilent(`${part.id} could be read earlier, but not now: ${message}`, remedy, { cause });
      if (cause instanceof DatabaseUnseen) throw cause;
      throw new DatabaseUnseen(`${part.id} cannot be read from here: ${message}`, remedy, { cause });
    }
  };
  return {
    readPositions: async () => {
      const facts = await ask((reader) => reader.readPositions());
      access?.markReadable(key);
      return facts;
    },
    readWaitProgress: (waitId) => ask((reader) => reader.readWaitProgress(waitId)),
    readInventory: () => ask((reader) => reader.readInventory()),
    readSynchronizers: () => ask((reader) => reader.readSynchronizers()),
    readNotes: () => ask((reader) => reader.readNotes()),
    readUsers: () => ask((reader) => reader.readUsers()),
    readIngestion: () => ask((reader) => reader.readIngestion()),
    readRecordTimes: (column) => ask((reader) => reader.readRecordTimes(column)),
    readUpdatesAround: (times) => ask((reader) => reader.readUpdatesAround(times)),
    readCommitments: () => ask((reader) => reader.readCommitments()),
    countChangedRows: () => ask((reader) => reader.countChangedRows()),
    listClients: () => ask((reader) => reader.listClients()),
    listServerDatabases: () => ask((reader) => reader.listServerDatabases()),
    listUnprotectStatements: () => ask((reader) => reader.listUnprotectStatements()),
  };
}

const UNSEEN_REMEDY = 'Check the component’s name and `positions`, and that RDS shows its database as available.';

async function askProbeOrDatabase<T>(
  ctx: ReaderContext,
  part: RdsComponent,
  database: RdsDatabase,
  question: Question<T>,
): Promise<T> {
  const { config: node, component } = part;
  const askDatabase = async (): Promise<T> => {
    const source = await resolveRdsSourceOrReason(ctx, part, database);
    if (typeof source === 'string') throw new DatabaseUnseen(source, UNSEEN_REMEDY);
    ctx.databaseAccess?.askedDirectly.add(part.id);
    return askRdsAddress(ctx, part, source, question);
  };
  // The probe has only the secret with which it was deployed, and `--use secret` may have chosen another.
  const hasOtherLogin = database.login !== node.components[component]?.positions;
  if (node.probe === undefined || hasOtherLogin || ctx.config.rehearsal === true) return askDatabase();
  const { openProbe } = await import('#aws/deployment/probe.ts');
  const probe = openProbe({
    network: ctx.config.network,
    node: getCurrentName(ctx, node.name),
    region: database.region,
  });
  try {
    return await question(probe.openDatabase(component, database.identifier));
  } catch (error) {
    if (!(error instanceof ProbeUnavailable || error instanceof ProbeRefused)) throw error;
    ctx.onProbeFailure?.(error);
    // The probe may have been lost with its stack, and a machine in the VPC does not need it.
    return askDatabase().catch(() => Promise.reject(error));
  }
}

/** Asks over a direct connection. A recovery that has read no database tries each address only once. */
export async function askRdsAddress<T>(
  { childEnv, databaseAccess: access }: ReaderContext,
  { config }: RdsComponent,
  source: PostgresSource,
  question: Question<T>,
): Promise<T> {
  const { host, port } = parseConnection(source);
  const failure = access?.unreachable.get(`${host}:${port}`);
  if (failure !== undefined && access?.readable.size === 0) throw failure;
  try {
    return await question(createDirectReader(source, getProtocol(config.protocol), childEnv));
  } catch (error) {
    if (error instanceof DatabaseUnavailable) access?.unreachable.set(`${host}:${port}`, error);
    throw error;
  }
}
