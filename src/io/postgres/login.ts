import { setTimeout } from 'node:timers/promises';
import type { Connection } from './connection.ts';
import { WrongPassword } from './errors.ts';

/** Returns the connection with the login that is valid at this moment. */
export async function readCurrentLogin(connection: Connection): Promise<Connection> {
  if (connection.readLogin === undefined) return connection;
  return { ...connection, ...(await connection.readLogin(connection)), readLogin: undefined };
}

/** A rotation changes the server and the secret one after the other. */
const ROTATION_MS = 1000;
const MAX_ATTEMPTS = 4;

/**
 * Calls `connect` with the current login. If the server refuses a password that can change, tries again, until the same
 * one was refused twice. Each attempt must clean up after itself.
 */
export async function connectWithCurrentLogin<T>(
  connection: Connection,
  connect: (current: Connection) => Promise<T>,
): Promise<T> {
  let refused: string | undefined;
  for (let attempt = 1; ; attempt += 1) {
    const current = await readCurrentLogin(connection);
    try {
      return await connect(current);
    } catch (error) {
      const mayChange = connection.readLogin !== undefined && current.password !== refused;
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the last attempt throws it
      if (!(error instanceof WrongPassword) || !mayChange || attempt === MAX_ATTEMPTS) throw error;
      refused = current.password;
      await setTimeout(ROTATION_MS);
    }
  }
}
