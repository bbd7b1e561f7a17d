/** Reads every table and index of a restored database once, so that RDS loads their storage. */

import { quoteIdentifier } from '#io/postgres/quote.ts';
import type { Session } from '#io/postgres/sessions/session-port.ts';

/** 32 MiB, which takes seconds even from S3. */
const BLOCKS_PER_STATEMENT = 4096;

/** Only the test uses this copy, so it can remember the progress between two calls of the function. */
const PREPARE = `
  CREATE EXTENSION IF NOT EXISTS pg_prewarm;
  CREATE SCHEMA IF NOT EXISTS ledgerhold_test;
  CREATE TABLE IF NOT EXISTS ledgerhold_test.warmed (relation oid PRIMARY KEY, blocks bigint NOT NULL)`;

/** The catalogs belong to RDS's own superuser, and are small. */
const RELATIONS = `
  FROM pg_class c JOIN pg_roles r ON r.oid = c.relowner
  WHERE c.relkind IN ('r', 'm', 't', 'i') AND c.relpersistence = 'p' AND NOT r.rolsuper`;

const REMAINING = `
  SELECT oid, coalesce(blocks, 0), size
  FROM (SELECT c.oid, pg_relation_size(c.oid) / current_setting('block_size')::int AS size ${RELATIONS}
    AND c.relnamespace <> 'ledgerhold_test'::regnamespace) relations
  LEFT JOIN ledgerhold_test.warmed ON relation = oid
  WHERE coalesce(blocks, 0) < size ORDER BY oid`;

/** Continues where an earlier call has stopped. Resolves to false if time was up before the end. */
export async function warmDatabase(session: Session, hasTime: () => boolean): Promise<boolean> {
  const owners = await session.queryRows(`SELECT DISTINCT rolname ${RELATIONS} AND NOT pg_has_role(r.oid, 'USAGE')`);
  for (const [owner] of owners) await session.run(`GRANT ${quoteIdentifier(String(owner))} TO CURRENT_USER`);

  await session.run(PREPARE);
  const [[schema] = []] = await session.queryRows(
    "SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pg_prewarm'",
  );

  for (const row of await session.queryRows(REMAINING)) {
    const [oid = 0, done = 0, size = 0] = row.map(Number);

    for (let first = done; first < size; first += BLOCKS_PER_STATEMENT) {
      if (!hasTime()) return false;

      const end = Math.min(size, first + BLOCKS_PER_STATEMENT);
      await session.run(`
        INSERT INTO ledgerhold_test.warmed
        SELECT ${oid}, ${first} + ${schema}.pg_prewarm(${oid}::oid, 'read', 'main', ${first}, ${end - 1})
        ON CONFLICT (relation) DO UPDATE SET blocks = excluded.blocks`);
    }
  }

  return true;
}
