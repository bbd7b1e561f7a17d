import type { Session } from '#io/postgres/sessions/session-port.ts';

// Sequencers that have forked reach equal heights. Only the times of their blocks differ.

/** The table with this name in any schema, as SQL. Undefined if there is none. Canton's views are left out. */
export async function findTable(session: Session, name: string): Promise<string | undefined> {
  const rows = await session.queryRows(
    `SELECT oid::regclass::text FROM pg_class WHERE relname = '${name}' AND relkind IN ('r', 'p') ORDER BY 1`,
  );
  return rows[0]?.[0] ?? undefined;
}

/** Microseconds since 1970, by block number. */
export type BlockTimes = ReadonlyMap<number, string>;

/** The times of an orderer's blocks in this range, with both ends. */
export async function queryBlockTimes(session: Session, from: number, to: number): Promise<BlockTimes> {
  const table = await findTable(session, 'ord_metadata_output_blocks');
  if (table === undefined) return new Map();

  const rows = await session.queryRows(
    `SELECT block_number, bft_ts FROM ${table} WHERE block_number BETWEEN ${from} AND ${to}`,
  );
  return new Map(rows.map(([block, time]) => [Number(block), time ?? '']));
}

export interface BlockDifference {
  readonly block: number;
  /** The names of those that have the block, in groups that agree on its time. */
  readonly sides: readonly (readonly string[])[];
}

/** The first block that has different times. `histories`: by name. */
export function findBlockDifference(histories: ReadonlyMap<string, BlockTimes>): BlockDifference | undefined {
  const blocks = new Set([...histories.values()].flatMap((times) => [...times.keys()]));

  for (const block of [...blocks].toSorted((a, b) => a - b)) {
    const holders = [...histories].filter(([, times]) => times.has(block));
    const byTime = Map.groupBy(holders, ([, times]) => times.get(block));
    if (byTime.size > 1) return { block, sides: [...byTime.values()].map((side) => side.map(([name]) => name)) };
  }
  return undefined;
}

export const BLOCK_TIMES_QUERY =
  "SELECT count(*), md5(string_agg(bft_ts::text, ',' ORDER BY block_number)) FROM ord_metadata_output_blocks WHERE block_number BETWEEN FIRST AND LAST";
