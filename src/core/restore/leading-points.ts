import { type ChosenPoint, chooseRestorePoints, findLastSecond, type RestorableLog } from './choose-points.ts';

/** A log with nothing but an orderer, and the log of its only sequencer. */
export interface LeadingLog {
  readonly id: string;
  readonly sequencer: string;
}

/**
 * The logs of a stopped node end this far apart at most, because an idle orderer commits every 5 seconds. The
 * sequencer then keeps its last commits.
 */
const SAME_END_MS = 10_000;

/** A sequencer gives up at most this much of its log for its orderer's. Beyond that, the plan warns of the gap. */
const MAX_GIVEN_UP_MS = 600_000;

/**
 * Like `chooseRestorePoints`, but each leading log goes to its sequencer's point instead of before it. That equals a
 * crash, in which an orderer leads by a few blocks. An earlier point leaves a gap. A later one brings back unwanted
 * transactions, and a topology change among them keeps the orderer from starting.
 */
export function choosePointsWithLeaders(
  at: number | 'latest',
  logs: readonly RestorableLog[],
  leaders: readonly LeadingLog[],
  apartSeconds?: number,
): ReadonlyMap<string, ChosenPoint> {
  const findLog = (id: string) => logs.find((log) => log.id === id);
  const others = logs
    .filter(({ id }) => !leaders.some((leader) => leader.id === id))
    .map((log) => {
      const orderer = findLog(leaders.find(({ sequencer }) => sequencer === log.id)?.id ?? '');
      return orderer === undefined || at !== 'latest' ? log : endWith(log, orderer);
    });
  const points = new Map(chooseRestorePoints(at, others, apartSeconds));

  for (const { id, sequencer } of leaders) {
    const log = findLog(id);
    const ofSequencer = points.get(sequencer);
    if (log === undefined || ofSequencer === undefined) continue;

    const point = findLastSecond(log.spans, ofSequencer.at);
    const couldBeLater = point !== ofSequencer.at || ofSequencer.isLogEnd;
    // This throws `OutsideLog` for a requested time, and leaves the log out for `latest`.
    if (point === undefined) chooseRestorePoints(at, [{ ...log, sources: [] }]);
    else points.set(id, { at: point, isLogEnd: point === getEnd(log) && couldBeLater });
  }
  return points;
}

const getEnd = ({ spans }: RestorableLog): number => findLastSecond(spans, Number.POSITIVE_INFINITY) ?? 0;

/** Shortens a sequencer's log to what its orderer's covers. */
function endWith(sequencer: RestorableLog, orderer: RestorableLog): RestorableLog {
  const excess = getEnd(sequencer) - getEnd(orderer);
  if (excess <= SAME_END_MS || excess > MAX_GIVEN_UP_MS) return sequencer;

  // The end of a log is rounded up, so its last second is incomplete.
  const to = getEnd(orderer);
  const spans = sequencer.spans.filter(({ from }) => from < to).map((span) => ({ ...span, to: Math.min(span.to, to) }));
  return spans.length === 0 ? sequencer : { ...sequencer, spans };
}
