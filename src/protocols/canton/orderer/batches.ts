import { quoteLiteral } from '#io/postgres/sessions/session.ts';
import type { Session } from '#io/postgres/sessions/session-port.ts';
import { findTable } from './blocks.ts';

// A block only names its batches of requests. Outside a state transfer, an orderer asks for a batch only the sequencers
// that the block names, and waits for ever if their backups are older than the batch.

const BATCHES = 'ord_availability_batch';

/** No block can name a batch that is older (`OrderingRequestBatch.BatchValidityDurationEpochs`). */
export const BATCH_VALIDITY_EPOCHS = 500;

/** An orderer that starts delivers its last epochs again. */
const REPLAYED_EPOCHS = 10;

const PAGE_ROWS = 1000;

/** The batches of one statement. They are held in memory as hexadecimal text. */
const CHUNK_BYTES = 8 * 2 ** 20;

interface Table {
  readonly session: Session;
  readonly name: string;
}

interface Batch {
  /** `(epoch_number, id)` in SQL. */
  readonly key: string;
  readonly bytes: number;
}

export async function mayAddBatches(session: Session): Promise<boolean> {
  const table = await findTable(session, BATCHES);
  if (table === undefined) return true;

  const rows = await session.queryRows(`SELECT 1 WHERE has_table_privilege(${quoteLiteral(table)}, 'INSERT')`);
  return rows.length === 1;
}

/**
 * Adds the batches of `from` that `to` lacks and can still need, and resolves to their number. It changes no row, and is
 * safe to repeat. `epoch`: the newest one of `to`.
 */
export async function addMissingBatches(from: Session, to: Session, epoch: number): Promise<number> {
  const sourceName = await findTable(from, BATCHES);
  const targetName = await findTable(to, BATCHES);
  if (sourceName === undefined || targetName === undefined) return 0;

  const source = { session: from, name: sourceName };
  const target = { session: to, name: targetName };
  const wanted = `epoch_number >= ${epoch - BATCH_VALIDITY_EPOCHS - REPLAYED_EPOCHS} AND ${await queryPartitionRange(target)}`;

  let added = 0;
  for await (const page of listBatches(source, wanted))
    for (const chunk of splitBySize(await selectMissing(target, page))) {
      await copyBatches(source, target, chunk);
      added += chunk.length;
    }
  return added;
}

/** The epochs for which the table has a partition, as a condition. Canton adds later ones while it catches up. */
async function queryPartitionRange({ session, name }: Table): Promise<string> {
  const rows = await session.queryRows(
    `SELECT pg_get_expr(relpartbound, oid) FROM pg_class JOIN pg_inherits ON inhrelid = oid WHERE inhparent = ${quoteLiteral(name)}::regclass`,
  );
  const bounds = rows.flatMap(([bound]) => bound?.match(/-?\d+/g) ?? []).map(Number);
  return bounds.length === 0
    ? 'true'
    : `epoch_number >= ${Math.min(...bounds)} AND epoch_number < ${Math.max(...bounds)}`;
}

const formatKey = (epoch: unknown, id: unknown): string => `(${Number(epoch)}, ${quoteLiteral(String(id))})`;

const formatKeys = (batches: readonly Batch[]): string =>
  `(epoch_number, id) IN (VALUES ${batches.map(({ key }) => key).join(', ')})`;

async function* listBatches({ session, name }: Table, wanted: string): AsyncGenerator<Batch[]> {
  for (let after = 'true'; ;) {
    const rows = await session.queryRows(
      `SELECT epoch_number, id, octet_length(batch) FROM ${name} WHERE ${wanted} AND ${after} ORDER BY epoch_number, id LIMIT ${PAGE_ROWS}`,
    );
    const page = rows.map(([epoch, id, bytes]) => ({ key: formatKey(epoch, id), bytes: Number(bytes) }));
    const last = page.at(-1);
    if (last === undefined) return;

    yield page;
    after = `(epoch_number, id) > ${last.key}`;
  }
}

async function selectMissing({ session, name }: Table, batches: readonly Batch[]): Promise<Batch[]> {
  const rows = await session.queryRows(`SELECT epoch_number, id FROM ${name} WHERE ${formatKeys(batches)}`);
  const present = new Set(rows.map(([epoch, id]) => formatKey(epoch, id)));
  return batches.filter(({ key }) => !present.has(key));
}

function* splitBySize(batches: readonly Batch[]): Generator<Batch[]> {
  let chunk: Batch[] = [];
  let bytes = 0;

  for (const batch of batches) {
    if (chunk.length > 0 && bytes + batch.bytes > CHUNK_BYTES) {
      yield chunk;
      [chunk, bytes] = [[], 0];
    }
    chunk.push(batch);
    bytes += batch.bytes;
  }
  if (chunk.length > 0) yield chunk;
}

async function copyBatches(source: Table, target: Table, batches: readonly Batch[]): Promise<void> {
  const rows = await source.session.queryRows(
    `SELECT epoch_number, id, encode(batch, 'hex') FROM ${source.name} WHERE ${formatKeys(batches)}`,
  );
  // A running source may have pruned them meanwhile.
  if (rows.length === 0) return;

  const values = rows.map(
    ([epoch, id, hex]) => `(${Number(epoch)}, ${quoteLiteral(id ?? '')}, decode(${quoteLiteral(hex ?? '')}, 'hex'))`,
  );
  await target.session.run(
    `INSERT INTO ${target.name} (epoch_number, id, batch) VALUES ${values.join(', ')} ON CONFLICT DO NOTHING`,
  );
}

/** The same by hand. `SOURCE` and `TARGET` stand for the addresses of two orderers' databases. */
export const BATCH_COMMANDS = {
  export: `psql SOURCE -c "\\copy (SELECT id, batch, epoch_number FROM ${BATCHES} WHERE epoch_number >= (SELECT max(epoch_number) - ${2 * BATCH_VALIDITY_EPOCHS} FROM ord_epochs)) TO 'batches.copy'"`,
  import: `psql TARGET -v ON_ERROR_STOP=1 -c "CREATE TEMP TABLE given (LIKE ${BATCHES})" -c "\\copy given (id, batch, epoch_number) FROM 'batches.copy'" -c "INSERT INTO ${BATCHES} SELECT * FROM given WHERE epoch_number < (SELECT max(epoch_number) + ${BATCH_VALIDITY_EPOCHS} FROM ord_epochs) ON CONFLICT DO NOTHING"`,
} as const;
