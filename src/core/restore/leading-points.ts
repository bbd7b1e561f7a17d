import { type ChosenPoint, chooseRestorePoints, findLastSecond, type RestorableLog } from './choose-points.ts';

/** A log with nothing but an orderer, and the log of its only sequencer. */
export interface LeadingLog {
  readonly id: string;
  readonly sequencer: string;
}

/** Covers the difference between two servers' clocks. A topology change within it would keep the orderer from starting. */
const LEAD_MS = 2_000;

/**
 * The logs of a stopped node end this far apart at most, because an idle orderer commits every 5 seconds. The
 * sequencer then keeps its last commits.
 */
const SAME_END_MS = 10_000;

/** A sequencer gives up at most this much of its log for its orderer's. Beyond that, the plan warns of the gap. */
const MAX_GIVEN_UP_MS = 600_000;

/**
 * Like `chooseRestorePoints`, but each leading log goes to just after its sequencer's point instead of before it. An
 * orderer replays the blocks that its sequencer lacks, but cannot recover those that it lacks itself.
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

    const endsTogether = at === 'latest' && getEnd(log) - ofSequencer.at <= SAME_END_MS;
    const limit = ofSequencer.at + (endsTogether ? SAME_END_MS : LEAD_MS);
    const point = findLastSecond(log.spans, limit);
    // This throws `OutsideLog` for a requested time, and leaves the log out for `latest`.
    if (point === undefined) chooseRestorePoints(at, [{ ...log, sources: [] }]);
    else points.set(id, { at: point, isLogEnd: point === getEnd(log) && point < limit });
  }
  return points;
}

const getEnd = ({ spans }: RestorableLog): number => findLastSecond(spans, Number.POSITIVE_INFINITY) ?? 0;

/** Shortens a sequencer's log to what its orderer's covers. */
function endWith(sequencer: RestorableLog, orderer: RestorableLog): RestorableLog {
  const excess = getEnd(sequencer) - getEnd(orderer);
  if (excess <= SAME_END_MS || excess > MAX_GIVEN_UP_MS) return sequencer;

  const to = getEnd(orderer) - LEAD_MS + 1;
  const spans = sequencer.spans.filter(({ from }) => from < to).map((span) => ({ ...span, to: Math.min(span.to, to) }));
  return spans.length === 0 ? sequencer : { ...sequencer, spans };
}
