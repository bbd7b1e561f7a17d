import { findOwnGeneration, isOutOfService } from './generations.ts';
import { getReadingIfKnown } from './positions.ts';
import { getObservedReading, type ObservedCapture } from './probed.ts';

/**
 * An idle Canton node still asks for the synchronizer's time once a day (`minObservationDuration`), and stores the answer
 * as an event. Six hours more leave room for a restart and for a slow clock.
 */
const MAX_QUIET_MS = 30 * 3_600_000;

/** A Splice validator, whose reading has `eventTime`, asks every 30 minutes (`timeTrackerMinObservationDuration`). */
const MAX_VALIDATOR_QUIET_MS = 2 * 3_600_000;

/** A node with a simulated clock counts from 1970. */
const EARLIEST_REAL_TIME_MS = Date.UTC(2020, 0);

/**
 * The time of a database's newest event, if it was older at the capture than a running node lets it get. `ofBackup`: all
 * captures of the backup, which show whether the database's generation is in service.
 */
export function findStandstill(capture: ObservedCapture, ofBackup: Iterable<ObservedCapture> = []): Date | undefined {
  const { counters = [], eventTime } = getReadingIfKnown(getObservedReading(capture)) ?? {};
  const times = counters.filter(({ unit }) => unit === 'microseconds').map(({ value }) => value);
  // A synchronizer that was upgraded or left stays behind, so only the newest counts.
  const newest = Math.max(...times.concat(eventTime ?? []).map((microseconds) => Number(microseconds) / 1000));
  const limit = eventTime === undefined ? MAX_QUIET_MS : MAX_VALIDATOR_QUIET_MS;
  const isStill = newest >= EARLIEST_REAL_TIME_MS && Date.parse(capture.startedAt) - newest > limit;
  if (!isStill) return undefined;

  const isExpected = isOutOfService(getObservedReading(capture), Array.from(ofBackup, getObservedReading));
  return isExpected ? undefined : new Date(newest);
}

/** The time from which a capture ages: its start, or the newest event of a source that stands still. ISO 8601, UTC. */
export const getStateTime = (capture: ObservedCapture, ofBackup: Iterable<ObservedCapture>): string =>
  findStandstill(capture, ofBackup)?.toISOString() ?? capture.startedAt;

/** The mediators and sequencers that stand still by their own backup. Another node may serve in their place. */
export const listStillGenerations = (ofBackup: readonly ObservedCapture[]): ObservedCapture[] =>
  ofBackup.filter(
    (each) => findOwnGeneration(getObservedReading(each)) !== undefined && findStandstill(each, ofBackup) !== undefined,
  );

/** The captures of other nodes that show whether `still` are in service: participants, and those with their identity. */
export function selectRelatedCaptures(
  still: readonly ObservedCapture[],
  ofOtherNodes: readonly ObservedCapture[],
): ObservedCapture[] {
  const identities = still.flatMap((each) => getReadingIfKnown(getObservedReading(each))?.identity ?? []);

  return ofOtherNodes.filter((each) => {
    const reading = getReadingIfKnown(getObservedReading(each));
    return reading?.role === 'participant' || identities.includes(reading?.identity ?? '');
  });
}
