import { formatIsoSeconds } from '../names.ts';
import { OutsideLog, ServersCrossed, SOURCE_MARGIN_SECONDS } from './points.ts';

/** Milliseconds since 1970. `to` is exclusive. */
export interface TimeRange {
  readonly from: number;
  readonly to: number;
}

/** One server's log. Its databases share a point: a reader's commits follow those that it read, so every prefix fits. */
export interface RestorableLog {
  readonly id: string;
  readonly spans: readonly TimeRange[];
  /** The ids of the other restored logs that it reads from. */
  readonly sources: readonly string[];
  /** Times at which its databases had a history that a restore has given up. */
  readonly discarded?: readonly TimeRange[] | undefined;
  /** A restore has ended this log, so its end is the state at all times until then. */
  readonly isClosed?: boolean | undefined;
}

export interface ChosenPoint {
  readonly at: number;
  /** A longer log would give a later point. */
  readonly isLogEnd: boolean;
}

/**
 * Chooses each log's point. A source goes to `at` or to its own end, whatever its readers have: they catch up. A reader
 * goes to its last time that is `apartSeconds` before its sources. With `latest`, a reader without such a time is left
 * out. Throws `OutsideLog` or `ServersCrossed`.
 */
export function chooseRestorePoints(
  at: number | 'latest',
  logs: readonly RestorableLog[],
  apartSeconds?: number,
): ReadonlyMap<string, ChosenPoint> {
  const time = at === 'latest' ? Number.POSITIVE_INFINITY : floorToSecond(at);
  const ordered = orderSourcesFirst(logs);
  const roots = logs.filter(({ sources }) => sources.length === 0);
  const isReached = roots.some(({ spans, isClosed }) => isClosed === true || findLastSecond(spans, time) === time);
  if (at !== 'latest' && roots.length > 0 && !isReached) throw createOutsideLogError(time, roots);
  const points = new Map<string, ChosenPoint>();
  for (const log of ordered) {
    const source = Math.min(time, ...log.sources.map((id) => points.get(id)?.at ?? Number.NEGATIVE_INFINITY));
    const isRoot = roots.includes(log);
    const margin = isRoot ? 0 : (apartSeconds ?? SOURCE_MARGIN_SECONDS) * 1000;
    const spans = isRoot ? log.spans : (log.discarded ?? []).reduce(subtractRange, log.spans);
    // The default margin gives way to a log that begins within it. Positions are compared before any node starts.
    const fallback = apartSeconds === undefined ? listSeconds(spans)[0]?.first : undefined;
    const point = findLastSecond(spans, source - margin) ?? fallback;
    if (point !== undefined && point <= source) {
      const isLogEnd = point < source - margin && point === findLastSecond(spans, Number.POSITIVE_INFINITY);
      points.set(log.id, { at: point, isLogEnd });
    } else if (at !== 'latest') throw createOutsideLogError(time, [{ ...log, spans }], time - source + margin);
  }
  return points;
}

function orderSourcesFirst(logs: readonly RestorableLog[]): RestorableLog[] {
  const ordered = new Set<RestorableLog>();
  const visit = (log: RestorableLog, readers: readonly RestorableLog[]): void => {
    if (readers.includes(log)) throw new ServersCrossed(log.id);
    for (const source of logs.filter(({ id }) => log.sources.includes(id))) visit(source, [...readers, log]);
    ordered.add(log);
  };
  for (const log of logs) visit(log, []);
  return [...ordered];
}

const floorToSecond = (time: number): number => Math.floor(time / 1000) * 1000;

/** RDS takes only whole seconds. Oldest first. */
const listSeconds = (spans: readonly TimeRange[]): { first: number; last: number }[] =>
  spans
    .map(({ from, to }) => ({ first: floorToSecond(from + 999), last: floorToSecond(to - 1) }))
    .filter(({ first, last }) => first <= last)
    .toSorted((a, b) => a.first - b.first);

export function findLastSecond(spans: readonly TimeRange[], limit: number): number | undefined {
  const ends = listSeconds(spans).flatMap(({ first, last }) => (first <= limit ? last : []));
  return ends.length === 0 ? undefined : Math.min(Math.max(...ends), floorToSecond(limit));
}

const subtractRange = (spans: readonly TimeRange[], cut: TimeRange): TimeRange[] =>
  spans
    .flatMap(({ from, to }) => [
      { from, to: Math.min(to, cut.from) },
      { from: Math.max(from, cut.to), to },
    ])
    .filter(({ from, to }) => from < to);

/** `behindMs`: how far these logs must stay before the requested time. */
function createOutsideLogError(time: number, logs: readonly RestorableLog[], behindMs = 0): Error {
  const format = ({ spans }: RestorableLog, shift: number) =>
    listSeconds(spans).map(
      ({ first, last }) => `from ${formatIsoSeconds(first + shift)} to ${formatIsoSeconds(last + shift)}`,
    );
  const windows = logs.map((log) => `${log.id} ${format(log, 0).join(', after a gap ') || 'has no usable time'}`);
  const times = [...new Set(logs.flatMap((log) => format(log, behindMs)))];
  const isLater = logs.some(({ spans }) => spans.every(({ to }) => to <= time - behindMs));
  const caution = isLater
    ? ' If the database still runs, latest also brings back what came after your time: repeat this once its log is archived.'
    : '';
  return new OutsideLog(
    `${formatIsoSeconds(time)} is outside the logs: ${windows.join(', ')}`,
    times.length === 0 ? 'Give --at latest.' : `Give a time ${times.join(' or ')}, or --at latest.${caution}`,
  );
}
