import type { LeftOut } from '#core/restore/left-out.ts';
import type { RowCounts } from '#core/sets/comparison.ts';
import type { TocEntry } from '../dumps/archive-toc.ts';
import { formatEntryTitle, formatQualifiedName } from '../dumps/entry-sql.ts';
import type { OpenedArchive } from '../dumps/open-archive.ts';
import { RowCountDiffers } from '../errors.ts';
import { quoteLiteral } from '../sessions/session.ts';
import type { StatementRunner } from '../sessions/statement-runner.ts';

/** A load whose last batch the server has answered. */
export interface FinishedLoad {
  /** For messages. */
  readonly database: string;
  readonly archive: OpenedArchive;
  /** The entries that were to be restored. */
  readonly entries: readonly TocEntry[];
  /** By entry: the sum of the counts with which the server has answered its COPY statements. */
  readonly acceptedRows: ReadonlyMap<TocEntry, number>;
  /** What the restore reports as missing. */
  readonly leftOut: readonly LeftOut[];
  readonly runner: StatementRunner;
}

/**
 * Compares each table's rows in the dump with those that the server has accepted, without reading a table. It follows
 * the table of contents, and so also notices a table that was never sent. Rejects with `RowCountDiffers`.
 */
export async function compareRowCounts(load: FinishedLoad): Promise<RowCounts> {
  const reported = new Set(load.leftOut.map(({ what }) => what));
  const withRows = load.entries.filter(({ kind, hasData }) => kind === 'TABLE DATA' && hasData);
  const uncounted: string[] = [];
  let tables = 0;
  let rows = 0;

  for (const entry of withRows) {
    if (reported.has(formatEntryTitle(entry))) continue;

    const table = `${entry.schema}.${entry.tag}`;
    const dumped = load.archive.getRowCount(entry);
    const accepted = load.acceptedRows.get(entry) ?? 0;
    if (dumped === undefined || (accepted < dumped && (await canSkipRows(entry, load)))) {
      uncounted.push(table);
      continue;
    }
    if (accepted !== dumped) throw new RowCountDiffers(load.database, table, { dumped, accepted });

    tables += 1;
    rows += dumped;
  }

  if (uncounted.length === 0) return { tables, rows };
  return tables === 0 ? {} : { tables, rows, uncounted };
}

/** The bits of `pg_trigger.tgtype` for BEFORE INSERT … FOR EACH ROW. */
const BEFORE_EACH_INSERT = 7;

/**
 * Whether a trigger may have skipped or redirected rows, which COPY then does not count. Only a table that an extension
 * has created can have one during the load: the dump's own triggers follow the rows.
 */
async function canSkipRows(entry: TocEntry, { archive, runner }: FinishedLoad): Promise<boolean> {
  const isCreatedByDump = archive.head.entries.some(({ kind, id }) => kind === 'TABLE' && entry.needs.includes(id));
  if (isCreatedByDump) return false;

  let hasTrigger = false;
  await runner.runInSession(async (session) => {
    const triggers = await session.queryRows(
      `SELECT 1 FROM pg_trigger WHERE tgrelid = ${quoteLiteral(formatQualifiedName(entry))}::regclass
       AND tgtype & ${BEFORE_EACH_INSERT} = ${BEFORE_EACH_INSERT} AND tgenabled <> 'D'`,
    );
    hasTrigger = triggers.length > 0;
  });
  return hasTrigger;
}
