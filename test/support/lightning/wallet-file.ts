import { rmSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';

export const CHANNELS = 'CREATE TABLE channels (id bigint, next_index_local bigint, next_index_remote bigint)';

/** The SQLite database of the node `id`, with one channel in the state `index`. */
export function writeWalletFile(file: string, index: number, id: string): void {
  rmSync(file, { force: true });
  using database = new DatabaseSync(file);
  database.exec(`${CHANNELS}; INSERT INTO channels VALUES (1, ${index}, ${index});
    CREATE TABLE vars (name, intval, blobval); INSERT INTO vars VALUES ('node_id', NULL, x'${id}')`);
}
