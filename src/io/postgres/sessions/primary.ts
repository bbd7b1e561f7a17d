import { CaptureFailed } from '../../../core/sets/receipts.ts';
import { type Connection, formatHosts, type Server } from '../connection.ts';
import { DatabaseUnavailable } from '../errors.ts';
import type { Session } from './session-port.ts';

/** A session, and the connection that leads to the same server. */
export interface Connected {
  readonly session: Session;
  readonly connection: Connection;
}

/** By list of hosts. The last primary is tried first, because each dead host before it costs a timeout. */
const lastPrimaries = new Map<string, Server>();

/** Connects to the only host, or to the first of several that is not a standby. */
export async function connectToPrimary(
  given: Connection,
  connect: (connection: Connection) => Promise<Session>,
): Promise<Connected> {
  if (given.hosts === undefined) return { session: await connect(given), connection: given };
  const list = formatHosts(given);
  const last = lastPrimaries.get(list);
  const isLast = ({ host, port }: Server) => Number(host === last?.host && port === last.port);
  const failures: CaptureFailed[] = [];
  const reasons: string[] = [];
  for (const server of given.hosts.toSorted((a, b) => isLast(b) - isLast(a))) {
    const connection = { ...given, ...server, hosts: undefined };
    let session: Session | undefined;
    try {
      session = await connect(connection);
      if ((await session.queryRows('SELECT pg_is_in_recovery()'))[0]?.[0] === 'f') {
        lastPrimaries.set(list, server);
        return { session, connection };
      }
      reasons.push(`${formatHosts(connection)} is a standby`);
    } catch (error) {
      if (!(error instanceof CaptureFailed)) throw error;
      failures.push(error);
      reasons.push(error.message);
    }
    await session?.close();
  }
  throw (
    failures.find((failure) => !(failure instanceof DatabaseUnavailable)) ??
    new DatabaseUnavailable(
      `database ${given.database}: none of its hosts answers as the primary: ${reasons.join('; ')}`,
      'If a failover is under way, run again when it has ended. Otherwise start the primary, or add it to the URL.',
    )
  );
}
