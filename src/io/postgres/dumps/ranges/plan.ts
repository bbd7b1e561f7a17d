import type { LargeTable, PageRange } from './tables.ts';

export interface PlannedRange extends PageRange {
  readonly table: LargeTable;
  /** Takes the size of the range's text, by which the table's later ranges are sized. */
  reportBytes(bytes: number): void;
}

/** Binary values, which fill most of a ledger's tables, are dumped as hexadecimal text. */
const TEXT_BYTES_PER_DISK_BYTE = 2;

/**
 * Divides the tables into ranges of about `rangeBytes` of text, without gaps. A page does not show how large its TOASTed
 * values are, so ranges shrink after one that was too large. They never grow beyond what the table's average suggests,
 * because after pages with small values, the large ones are still to come.
 */
export function* planRanges(tables: readonly LargeTable[], rangeBytes: number): Generator<PlannedRange, undefined> {
  for (const table of tables) {
    const averageBytesPerPage = (TEXT_BYTES_PER_DISK_BYTE * table.bytes) / Math.max(1, table.pages);
    let latest = { first: -1, bytesPerPage: 0 };

    for (let next: number | undefined = 0; next !== undefined;) {
      const first: number = next;
      const pages = Math.ceil(rangeBytes / Math.max(averageBytesPerPage, latest.bytesPerPage));
      next = first + pages < table.pages ? first + pages : undefined;

      const reportBytes = (bytes: number) => {
        if (first > latest.first) latest = { first, bytesPerPage: bytes / pages };
      };
      yield { table, first, end: next, reportBytes };
    }
  }
}
