import { statSync } from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { BadPostgresSource } from '#core/parsing/postgres-source.ts';
import type { Environment } from '#features/shared/context.ts';
import { type Connection, parseConnection } from '#io/postgres/connection.ts';
import { NoSuchDatabase } from '#io/postgres/errors.ts';
import { openSession, queryRequiredValue, quoteLiteral } from '#io/postgres/sessions/session.ts';
import type { Session } from '#io/postgres/sessions/session-port.ts';
import { assertNotReplica } from '#io/postgres/sessions/snapshot.ts';
import { CommitUnfinished, readWithoutLock } from '../read-database.ts';
import type { PostgresWallet } from './address.ts';
import type { ChannelStates, WalletState } from './witness.ts';

/** Runs `work` on the first host that is a primary, with the wallet's own login. Rejects with the first host's error. */
export async function withWalletSession<T>(
  { urls, searchPath }: PostgresWallet,
  environment: Environment,
  work: (session: Session, connection: Connection) => Promise<T>,
): Promise<T> {
  const errors: LedgerholdError[] = [];
  for (const url of urls) {
    try {
      const connection = parseConnection({ url });
      await using session = await openSession(connection, { environment });
      await assertNotReplica(session, connection);
      if (searchPath !== undefined)
        await session.queryRows(`SELECT set_config('search_path', ${quoteLiteral(searchPath)}, false)`);
      return await work(session, connection);
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;
      errors.push(error);
    }
  }
  throw errors[0] ?? new BadPostgresSource('Ledgerhold reads no service file', 'Write the address into `wallet=`.');
}

/** lightningd keeps the row of a closed channel. */
const CHANNELS_SQL = 'SELECT id, next_index_local, next_index_remote FROM channels ORDER BY id';

const toChannelStates = (rows: readonly (readonly unknown[])[]): ChannelStates =>
  new Map(rows.map(([id, local, remote]) => [String(id), [Number(local), Number(remote)]]));

export async function queryWalletState(session: Session): Promise<WalletState> {
  const hasTables = `SELECT to_regclass('vars') IS NOT NULL AND to_regclass('channels') IS NOT NULL`;
  if ((await queryRequiredValue(session, hasTables)) === 'f') return { kind: 'empty' };
  const [id] = await session.queryRows(`SELECT encode(blobval, 'hex') FROM vars WHERE name = 'node_id'`);
  const channels = toChannelStates(await session.queryRows(CHANNELS_SQL));
  return { kind: 'read', nodeId: id?.[0] ?? undefined, channels };
}

export const readPostgresState = (wallet: PostgresWallet, environment: Environment): Promise<WalletState> =>
  withWalletSession(wallet, environment, queryWalletState).catch((error: unknown) => {
    if (!(error instanceof LedgerholdError)) throw error;
    return error instanceof NoSuchDatabase ? { kind: 'empty' } : { kind: 'unread', why: error.message };
  });

/** How long a read looks for a moment between the commits of a running lightningd. */
const WAIT_MS = 2000;

/** Locks and changes nothing, so it cannot read a file that needs a rollback. */
export function readSqliteState(file: string): WalletState {
  try {
    if ((statSync(file, { throwIfNoEntry: false })?.size ?? 0) === 0) return { kind: 'empty' };
    return readWithoutLock(file, querySqliteState, WAIT_MS);
  } catch (error) {
    return { kind: 'unread', why: getErrorMessage(error), isInCommit: error instanceof CommitUnfinished };
  }
}

function querySqliteState(database: DatabaseSync): WalletState {
  if (database.prepare('SELECT 1 FROM sqlite_schema').get() === undefined) return { kind: 'empty' };

  const channels = toChannelStates(database.prepare(CHANNELS_SQL).all().map(Object.values));
  const id = database.prepare(`SELECT lower(hex(blobval)) AS id FROM vars WHERE name = 'node_id'`).get()?.['id'];
  return { kind: 'read', nodeId: id?.toString(), channels };
}
