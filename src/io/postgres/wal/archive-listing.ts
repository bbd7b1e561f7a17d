import { createSegmentTable, type SegmentTable } from './segment-table.ts';
import { parseSegmentPlace, parseTimelineId } from './timelines.ts';

/** The files of a WAL archive. */
export interface ArchiveListing extends SegmentTable {
  /** By timeline. */
  readonly histories: ReadonlyMap<number, HistoryFile>;
}

export interface HistoryFile {
  readonly path: string;
  /** In milliseconds since 1970. */
  readonly storedAt: number;
}

export interface ListingParser {
  /** Takes the next part of the output of `pgbackrest repo-ls --recurse --output=json`. Never throws. */
  write(text: string): void;
  /** The output that is not parsed yet. */
  getRest(): string;
  /** Throws if the output was not such a listing. */
  end(): ArchiveListing;
}

/** Matches a segment's path with its checksum and compression suffix. One still being pushed has a longer name. */
const SEGMENT = /^([\dA-F]{16})\\?\/(\1[\dA-F]{8})-([\da-f]+)(\.\w+)?$/;
const HISTORY = /^[\dA-F]{8}\.history$/;

const STRING = String.raw`[^"\\]*(?:\\.[^"\\]*)*`;
/** A time of eleven digits is later than any clock, and still fits the table. */
const FIELD = String.raw`"time":-?\d{1,11}(?:\.\d+)?|"(?!time")\w+":(?:"${STRING}"|[\w.-]+)`;
/** The character before a file, its path, and its fields. */
const ENTRY = new RegExp(String.raw`([{,])"(${STRING})":\{((?:(?:${FIELD}),?)*)\}`, 'y');
const TIME = /(?:^|,)"time":([^,]+)/;

/** A year's listing has 70 MB, and `JSON.parse` would keep a string for each path. So this reads one file at a time. */
export function createListingParser(): ListingParser {
  const table = createSegmentTable();
  const histories = new Map<number, HistoryFile>();
  let rest = '';
  let hasBegun = false;

  const addFile = (path: string, fields: string): void => {
    const storedAt = Math.round(Number(TIME.exec(fields)?.[1] ?? 0) * 1000);
    const [, , name, checksum = '', extension = ''] = SEGMENT.exec(path) ?? [];
    if (name !== undefined) {
      const { timeline, high, low } = parseSegmentPlace(name);
      table.add({ timeline, high, low, checksum, extension, storedAt });
    } else if (HISTORY.test(path)) histories.set(parseTimelineId(path), { path, storedAt });
  };

  return {
    write(text) {
      rest += text;
      let parsed = 0;
      ENTRY.lastIndex = 0;
      for (let entry = ENTRY.exec(rest); entry?.[1] === (hasBegun ? ',' : '{'); entry = ENTRY.exec(rest)) {
        addFile(entry[2] ?? '', entry[3] ?? '');
        hasBegun = true;
        parsed = ENTRY.lastIndex;
      }
      rest = rest.slice(parsed);
    },
    getRest: () => rest,
    end() {
      if (rest.trim() !== (hasBegun ? '}' : '{}'))
        throw new SyntaxError(`the listing is not valid at ${rest.slice(0, 80)}`);
      return { histories, ...table.close() };
    },
  };
}
