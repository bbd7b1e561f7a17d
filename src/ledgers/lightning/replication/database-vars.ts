import type { DatabaseSync } from 'node:sqlite';
import { tryOrUndefined } from '#core/errors.ts';
import { openWithoutLock, readWithoutLock } from './read-database.ts';
import { unpackStatements } from './statements.ts';

/** Values from the `vars` table of a lightningd database. */
export interface DatabaseVars {
  readonly version: number;
  /** The node's public key in hex. Undefined until lightningd's first start has written it. */
  readonly nodeId: string | undefined;
}

/** A commit takes milliseconds, and the caller's event loop is blocked meanwhile. */
const WAIT_MS = 200;

/** Takes no lock. Undefined if the file is missing, is not a lightningd database, or has an unfinished commit. */
export const tryReadDatabaseVars = (file: string): DatabaseVars | undefined =>
  tryOrUndefined(() => readWithoutLock(file, queryDatabaseVars, WAIT_MS));

/** For the hook, within lightningd's open transaction. No commit changes the id, so a journal must not hide it. */
export function tryReadNodeId(file: string): string | undefined {
  const inMainFile = tryOrUndefined(() => {
    using database = openWithoutLock(file);
    return queryDatabaseVars(database).nodeId;
  });

  return inMainFile ?? tryReadDatabaseVars(file)?.nodeId;
}

export function queryDatabaseVars(database: DatabaseSync): DatabaseVars {
  const select = database.prepare('SELECT * FROM vars WHERE name = ?');
  const id = select.get('node_id')?.['blobval'];
  return {
    version: Number(select.get('data_version')?.['intval'] ?? 0) % 2 ** 32,
    nodeId: id instanceof Uint8Array ? Buffer.from(id).toString('hex') : undefined,
  };
}

const INSERTS_NODE_ID = /^\s*INSERT INTO vars\b[^']*'node_id'[^']*x'([0-9a-f]+)'/i;

/** Returns the node id that these packed statements insert into a new database, or undefined for any other write. */
export function findInsertedNodeId(packedStatements: Buffer): string | undefined {
  if (!packedStatements.includes("'node_id'")) return undefined;
  for (const statement of unpackStatements(packedStatements)) {
    const id = INSERTS_NODE_ID.exec(statement)?.[1];
    if (id !== undefined) return id.toLowerCase();
  }
  return undefined;
}
