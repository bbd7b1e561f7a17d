import { CaptureFailed } from '#core/sets/receipts.ts';
import { PostgresToolFailed } from '#io/postgres/errors.ts';
import { isDatabaseDropped } from '#io/postgres/failures.ts';

/**
 * For `catch`, around a read of the database that a restore replaces. Gives undefined if it is missing, or if its server
 * has failed on its contents. Throws if the login or the connection has failed, which says nothing about the database.
 */
export function ignoreLostData(error: unknown): undefined {
  const isLost = error instanceof PostgresToolFailed || (error instanceof CaptureFailed && isDatabaseDropped(error));
  if (!isLost) throw error;
}
