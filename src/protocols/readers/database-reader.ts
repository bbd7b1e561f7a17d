import type { DatabaseReader } from '#core/aws/probe.ts';
import type { QueryFacts } from '#core/ports.ts';
import { repeatIfDropped } from '#io/postgres/absence.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { withDatabaseServer } from '#io/postgres/servers/database-server.ts';
import { listUnprotectStatements } from '#io/postgres/servers/write-protection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import type { Session } from '#io/postgres/sessions/session-port.ts';
import { openSnapshotWithoutNotes } from '#io/postgres/sessions/snapshot.ts';
import { queryCommitments } from '../canton/commitments.ts';
import { queryIngestion } from '../canton/ingestion.ts';
import { queryInventory, queryInventoryNotes } from '../canton/inventory.ts';
import { queryRecordTimes, queryUpdatesAround } from '../canton/record-times.ts';
import { querySynchronizers } from '../canton/synchronizers.ts';
import { queryUsers } from '../canton/users.ts';
import type { Protocol } from '../protocol.ts';
import { listServerDatabases } from './server-databases.ts';

/** Answers the fixed questions over a connection from this process. Each question opens and closes its own. */
export function createDirectReader(
  source: PostgresSource,
  { positions, restore }: Pick<Protocol, 'positions' | 'restore'>,
  environment: Readonly<Record<string, string | undefined>>,
): DatabaseReader {
  const read = <T>(work: (query: QueryFacts) => Promise<T>): Promise<T> =>
    repeatIfDropped(async () => {
      await using snapshot = await openSnapshotWithoutNotes(parseConnection(source), { environment });
      return await work(snapshot.queryFacts);
    });
  const inSession = async <T>(work: (session: Session) => Promise<T>): Promise<T> => {
    await using session = await openSession(parseConnection(source), { environment });
    return await work(session);
  };
  return {
    readPositions: () => read((query) => query(positions.queries.concat(positions.processed?.query ?? []))),
    readWaitProgress: (waitId) => read((query) => query(restore.waits?.find(({ id }) => id === waitId)?.queries ?? [])),
    readInventory: () => read(queryInventory),
    readSynchronizers: () => read(querySynchronizers),
    readNotes: () => read(queryInventoryNotes),
    readUsers: () => read(queryUsers),
    readIngestion: () => read(queryIngestion),
    readRecordTimes: (column) => inSession((session) => queryRecordTimes(session, column)),
    readUpdatesAround: (times) => inSession((session) => queryUpdatesAround(session, times)),
    readCommitments: () => inSession(queryCommitments),
    countChangedRows: async () => {
      const { database } = parseConnection(source);
      const rows = await withDatabaseServer(source, { environment }, (server) => server.countChangedRows(database));
      if (rows !== undefined) return rows;
      throw new DatabaseUnavailable(`the statistics of ${database} cannot be read`, 'Check that it accepts logins.');
    },
    listServerDatabases: () => repeatIfDropped(() => listServerDatabases(source, { environment })),
    listUnprotectStatements: () => repeatIfDropped(() => listUnprotectStatements(source, { environment })),
    listClients: () =>
      repeatIfDropped(() =>
        withDatabaseServer(source, { environment }, (server) => server.listClients(parseConnection(source).database)),
      ),
  };
}
