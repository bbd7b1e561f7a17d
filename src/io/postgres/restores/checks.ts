import type { LeftOut } from '#core/restore/left-out.ts';
import { quoteLiteral } from '../sessions/session.ts';
import type { SqlRow } from '../sessions/session-port.ts';
import type { StatementRunner } from '../sessions/statement-runner.ts';

const DEADLOCK = '40P01';

/** The checks that a table's rows must pass. An inherited check can only be dropped where it is defined. */
const listTableChecks = (table: string) => `
  WITH RECURSIVE tables (id) AS (
    SELECT ${table}::oid UNION SELECT inhparent FROM pg_inherits JOIN tables ON id = inhrelid)
  SELECT 'TABLE', conrelid::regclass, quote_ident(conname), pg_get_constraintdef(oid) FROM pg_constraint
  WHERE contype = 'c' AND coninhcount = 0 AND conrelid IN (TABLE tables)`;

const listDomainChecks = (table: string) => `
  WITH RECURSIVE types (id) AS (
    SELECT atttypid FROM pg_attribute WHERE attrelid = ${table}
    UNION SELECT greatest(typbasetype, typelem) FROM pg_type JOIN types ON id = oid)
  SELECT 'DOMAIN', contypid::regtype, quote_ident(conname), pg_get_constraintdef(oid) FROM pg_constraint
  WHERE contype = 'c' AND contypid <> 0 AND contypid IN (TABLE types)`;

/**
 * Check constraints are created with their table, so one that a row breaks would keep out all rows. This drops them
 * until the rows are in.
 */
export class SuspendedChecks {
  private readonly runner: StatementRunner;
  private readonly dropped: Omit<LeftOut, 'why'>[] = [];

  constructor(runner: StatementRunner) {
    this.runner = runner;
  }

  /** Drops the checks of a table, or if it has none, those of its columns' domains. False if nothing is left to try. */
  async drop(quotedTable: string): Promise<boolean> {
    const before = this.dropped.length;
    const rejection = await this.runner.runInSession(async (session) => {
      const table = `${quoteLiteral(quotedTable)}::regclass`;
      let checks: SqlRow[] = await session.queryRows(listTableChecks(table));
      if (checks.length === 0) checks = await session.queryRows(listDomainChecks(table));
      for (const [kind, owner, name, definition] of checks) {
        await session.run(`ALTER ${kind} ${owner} DROP CONSTRAINT ${name}`);
        const make = `ALTER ${kind} ${owner} ADD CONSTRAINT ${name} ${definition};`;
        this.dropped.push({ what: `CHECK CONSTRAINT ${owner} ${name}`, make });
      }
    });
    // A job that loads a partition locks it and its parent in the opposite order.
    return this.dropped.length > before || rejection?.code === DEADLOCK;
  }

  /** Adds the dropped checks again, and resolves to those that the server refuses. `setPath` is for their functions. */
  async restore(setPath: string, resetPath: string): Promise<LeftOut[]> {
    const refused: LeftOut[] = [];
    for (const { what, make } of this.dropped) {
      const rejection = await this.runner.run(`${setPath}${make}${resetPath}`);
      if (rejection !== undefined)
        refused.push({ what, why: rejection.why, make: `${CORRECT_ROWS}\n${make}`, required: true });
    }
    return refused;
  }
}

export const CORRECT_ROWS = '-- first correct the rows that break it';

/** The mark of a restored database has this fact only as that first line of the SQL. */
export const hasBrokenRows = ({ make }: LeftOut): boolean => make.startsWith(CORRECT_ROWS);
