import { DatabaseSync } from 'node:sqlite';
import { unpackStatements } from './statements.ts';

/** What a database of lightningd says about itself. */
export interface DatabaseVars {
  readonly version: number;
  /** The node's public key in hex. Undefined until lightningd's first start has written it. */
  readonly nodeId: string | undefined;
}

/** Undefined if the file is missing, is no database of lightningd, or has a journal that only a writer can roll back. */
export function readDatabaseVars(file: string): DatabaseVars | undefined {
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

/** The id that these packed statements give a new database. Undefined for every other change. */
export function findNodeId(packed: Buffer): string | undefined {
  if (!packed.includes("'node_id'")) return undefined;
  return unpackStatements(packed)
    .map((statement) => INSERTS_NODE_ID.exec(statement)?.[1]?.toLowerCase())
    .find((id) => id !== undefined);
}
