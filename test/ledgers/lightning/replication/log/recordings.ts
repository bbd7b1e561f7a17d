import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { gunzipSync } from 'node:zlib';
import type { Write } from '#ledgers/lightning/replication/ports.ts';

/** Recordings of a real lightningd. Undefined if this machine has none. */
export const RECORDINGS =
  process.env['LEDGERHOLD_FIXTURES'] === undefined ? undefined : join(process.env['LEDGERHOLD_FIXTURES'], 'lightning');

/** What the hook received, in order. */
export function recordedWrites(name: string): Write[] {
  const lines = unpacked(`${name}.jsonl.gz`).toString().trim().split('\n');
  return lines.flatMap((line) => {
    const { raw } = JSON.parse(line) as { raw?: string };
    if (raw === undefined) return [];
    const { method, params } = JSON.parse(raw) as {
      method: string;
      params: { data_version: number; writes: string[] };
    };
    return method === 'db_write' ? { version: params.data_version, statements: params.writes } : [];
  });
}

/** Without the writes that a killed node never committed: it was recorded without `check`, which would bring them in. */
export function committedWrites(name: string): Write[] {
  const isChange = ({ statements }: Write) => !statements.every((each) => each.startsWith('PRAGMA'));
  const writes = recordedWrites(name);
  const last = new Map(writes.filter(isChange).map((write) => [write.version, write]));
  return writes.filter((write) => !isChange(write) || last.get(write.version) === write);
}

/** The node's own database afterwards. */
export function recordedDatabase(name: string, file: string): string {
  writeFileSync(file, unpacked(`${name}.sqlite3.gz`));
  return file;
}

/** Everything in a database: its schema, and each row with its rowid if it has one. */
export function contentOf(file: string): string[] {
  const database = new DatabaseSync(file, { readOnly: true });
  const schema = database.prepare('SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY type, name').all();
  const rows = schema
    .filter(({ type }) => type === 'table')
    .flatMap(({ name, sql }) => {
      const rowid = /WITHOUT ROWID\s*$/i.test(String(sql)) ? '' : 'rowid AS "the rowid",';
      const statement = database.prepare(`SELECT ${rowid} * FROM "${String(name)}" ORDER BY 1, 2`);
      statement.setReadBigInts(true);
      return statement.all().map((row) => `${String(name)} ${Object.values(row).map(literal).join(',')}`);
    });
  database.close();
  return [...schema.map((each) => Object.values(each).join(' ')), ...rows];
}

const literal = (value: unknown): string =>
  value instanceof Uint8Array ? `x'${Buffer.from(value).toString('hex')}'` : `${typeof value} ${String(value)}`;

const unpacked = (name: string): Buffer => gunzipSync(readFileSync(join(RECORDINGS ?? '', name)));
