import { parseLsn } from '#core/restore/lsn.ts';

// WAL segment names and positions. A segment's name is its timeline and its number, in 24 hexadecimal digits.

/** A timeline, and the LSN at which it branched off its parent. */
export interface WalTimeline {
  readonly id: number;
  readonly lsn: number;
}

/** Consecutive WAL segments without a gap. */
export interface SegmentRun {
  /** The indexes of the segments. */
  readonly segments: readonly number[];
  /** The missing segment that ends the run, if the archive has later ones. */
  readonly missing?: string;
}

const HIGH = 2 ** 32;
const toHex = (value: number, digits: number): string => value.toString(16).toUpperCase().padStart(digits, '0');

export const parseTimelineId = (walFileName: string): number => Number.parseInt(walFileName.slice(0, 8), 16);

/** The three numbers of a segment's name. */
export interface SegmentPlace {
  readonly timeline: number;
  readonly high: number;
  readonly low: number;
}

export const parseSegmentPlace = (name: string): SegmentPlace => ({
  timeline: parseTimelineId(name),
  high: Number.parseInt(name.slice(8, 16), 16),
  low: Number.parseInt(name.slice(16), 16),
});

export const formatSegmentName = ({ timeline, high, low }: SegmentPlace): string =>
  [timeline, high, low].map((part) => toHex(part, 8)).join('');

/** The position of a segment's first byte. */
export const parseSegmentStart = (name: string, segmentBytes: number): number =>
  Number.parseInt(name.slice(8, 16), 16) * HIGH + Number.parseInt(name.slice(16), 16) * segmentBytes;

/** Returns timeline `id` and its ancestors, oldest first. Each history line has an ancestor and its branch LSN. */
export function parseTimelineHistory(id: number, historyFileText: string): WalTimeline[] {
  const lines = [...historyFileText.matchAll(/^(\d+)\s+([\dA-F]+\/[\dA-F]+)/gm)];
  const starts = [0, ...lines.map(([, , lsn = '']) => parseLsn(lsn))];
  return [...lines.map(([, parent]) => Number(parent)), id].map((each, at) => ({ id: each, lsn: starts[at] ?? 0 }));
}

/** Segments by their indexes, sorted by name. */
interface SortedSegments {
  readonly segments: readonly number[];
  getPlace(segment: number): SegmentPlace;
}

/** The files that a recovery along `timelines` reads, oldest first. Those of abandoned branches are left out. */
export function findContiguousSegmentRuns(
  { segments, getPlace }: SortedSegments,
  timelines: readonly WalTimeline[],
  segmentBytes: number,
): SegmentRun[] {
  const perFolder = HIGH / segmentBytes;
  // A timeline's first segment also contains what its parent wrote before the branch.
  const findTimeline = (segmentNumber: number): number =>
    timelines.findLast(({ lsn }) => Math.floor(lsn / segmentBytes) <= segmentNumber)?.id ?? 0;
  const formatName = (segmentNumber: number): string =>
    formatSegmentName({
      timeline: findTimeline(segmentNumber),
      high: Math.floor(segmentNumber / perFolder),
      low: segmentNumber % perFolder,
    });

  const runs: { segments: number[]; missing?: string }[] = [];
  let expected = 0;
  for (const segment of segments) {
    const { timeline, high, low } = getPlace(segment);
    const segmentNumber = high * perFolder + low;
    if (low >= perFolder || timeline !== findTimeline(segmentNumber)) continue;

    const last = runs.at(-1);
    if (last !== undefined && segmentNumber === expected) last.segments.push(segment);
    else {
      if (last !== undefined) last.missing = formatName(expected);
      runs.push({ segments: [segment] });
    }
    expected = segmentNumber + 1;
  }
  return runs;
}
