import { DatabaseSync } from 'node:sqlite';
import { unpackStatements } from './statements.ts';

/** Values from the `vars` table of a lightningd database. */
export interface DatabaseVars {
  readonly version: number;
  /** The node's public key in hex. Undefined until lightningd's first start has written it. */
  readonly nodeId: string | undefined;
}

/** Undefined if the file is missing, is not a lightningd database, or has a journal that needs a rollback. */
export function tryReadDatabaseVars(file: string): DatabaseVars | undefined {
  try {
    using database = new DatabaseSync(file, { readOnly: true });
    const select = database.prepare('SELECT * FROM vars WHERE name = ?');
    const id = select.get('node_id')?.['blobval'];
    return {
      version: Number(select.get('data_version')?.['intval'] ?? 0) % 2 ** 32,
      nodeId: id instanceof Uint8Array ? Buffer.from(id).toString('hex') : undefined,
    };
  } catch {
    return undefined;
  }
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
