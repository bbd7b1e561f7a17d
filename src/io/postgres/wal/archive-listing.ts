import * as z from 'zod';
import { formatSegmentName, parseSegmentPlace, parseTimelineId, type SegmentPlace } from './timelines.ts';

// A server that archives a segment each minute has half a million files after a year. So their listing is parsed in
// pieces, and no object or string is kept for each file.

/** The files of a WAL archive. Segments are identified by an index. Times are in milliseconds since 1970. */
export interface ArchiveListing {
  /** By timeline. */
  readonly histories: ReadonlyMap<number, HistoryFile>;
  /** The indexes of all segments, sorted by name. */
  readonly segments: readonly number[];
  getPlace(segment: number): SegmentPlace;
  getName(segment: number): string;
  /** Within the archive's folder. */
  getPath(segment: number): string;
  getStoredAt(segment: number): number;
}

export interface HistoryFile {
  readonly path: string;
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
const SEGMENT = /^([\dA-F]{16})\/(\1[\dA-F]{8})(-[\da-f]+(?:\.\w+)?)$/;
const HISTORY = /^[\dA-F]{8}\.history$/;

const Entries = z.record(z.string(), z.object({ time: z.number().optional() }));

/** Between two entries, unless a colon follows: then it is the end of a file's name. */
const SEPARATOR = '},"';

const SUFFIXES_PER_BLOCK = 1024;

/** `isWanted` gets the name of each segment. */
export function createListingParser(isWanted: (name: string) => boolean = () => true): ListingParser {
  const table = createSegmentTable();
  const histories = new Map<number, HistoryFile>();
  let rest = '';
  let failure: Error | undefined;

  const addEntries = (json: string): void => {
    for (const [path, { time = 0 }] of Object.entries(Entries.parse(JSON.parse(json)))) {
      const [, , name, suffix = ''] = SEGMENT.exec(path) ?? [];
      if (name !== undefined && isWanted(name)) table.add(parseSegmentPlace(name), suffix, time * 1000);
      if (HISTORY.test(path)) histories.set(parseTimelineId(path), { path, storedAt: time * 1000 });
    }
  };

  return {
    write(text) {
      rest += text;
      const end = rest.lastIndexOf(SEPARATOR, rest.length - SEPARATOR.length - 1);
      if (failure !== undefined || end < 0 || rest[end + SEPARATOR.length] === ':') return;

      try {
        addEntries(`${rest.slice(0, end)}}}`);
        rest = `{${rest.slice(end + '},'.length)}`;
      } catch (cause) {
        failure = new Error('the listing is not valid', { cause });
      }
    },
    getRest: () => rest,
    end() {
      if (failure !== undefined) throw failure;
      addEntries(rest);
      return { histories, ...table.close() };
    },
  };
}

function createSegmentTable() {
  const timelines: number[] = [];
  const highs: number[] = [];
  const lows: number[] = [];
  const times: number[] = [];
  const blocks: string[] = [];
  let suffixes: string[] = [];

  const getPlace = (index: number): SegmentPlace => ({
    timeline: timelines[index] ?? 0,
    high: highs[index] ?? 0,
    low: lows[index] ?? 0,
  });
  const getName = (index: number): string => formatSegmentName(getPlace(index));
  const getSuffix = (index: number): string =>
    blocks[Math.floor(index / SUFFIXES_PER_BLOCK)]?.split('/')[index % SUFFIXES_PER_BLOCK] ?? '';
  const compareNames = (a: number, b: number): number => {
    const one = getPlace(a);
    const other = getPlace(b);
    return one.timeline - other.timeline || one.high - other.high || one.low - other.low;
  };
  const endBlock = (): void => {
    blocks.push(suffixes.join('/'));
    suffixes = [];
  };

  return {
    add({ timeline, high, low }: SegmentPlace, suffix: string, storedAt: number): void {
      timelines.push(timeline);
      highs.push(high);
      lows.push(low);
      times.push(storedAt);
      suffixes.push(suffix);
      if (suffixes.length === SUFFIXES_PER_BLOCK) endBlock();
    },
    close(): Omit<ArchiveListing, 'histories'> {
      endBlock();
      const sorted = times.map((_, index) => index).sort(compareNames);
      return {
        // Of two files with the same name, the last one counts.
        segments: sorted.filter(
          (index, at) => at + 1 === sorted.length || compareNames(index, sorted[at + 1] ?? 0) !== 0,
        ),
        getPlace,
        getName,
        getPath: (index) => `${getName(index).slice(0, 16)}/${getName(index)}${getSuffix(index)}`,
        getStoredAt: (index) => times[index] ?? 0,
      };
    },
  };
}
