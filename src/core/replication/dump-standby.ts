import { defineError } from '../errors.ts';
import { defineCaptureFailure } from '../sets/receipts.ts';

/** The standby in `dumpFrom` cannot give this dump. The message is a clause that starts with "the standby". */
export const StandbyUnusable = defineCaptureFailure('StandbyUnusable', 'external');
export type StandbyUnusable = InstanceType<typeof StandbyUnusable>;

/** The standby is usable, but has not caught up in time. */
export const StandbyLagging = defineError('StandbyLagging', 'external', undefined, StandbyUnusable);

/** The standby has ended a query, because it had to replay a change that conflicts with it. */
export const StandbyConflict = defineCaptureFailure('StandbyConflict', 'external');

/** How long a dump waits for its standby. */
export const STANDBY_WAIT_SECONDS = 300;

/** The receipt of a dump with `dumpFrom` has one of these notes, unless a recovery took it. */
export interface StandbyNotes {
  /** The standby's host and port. */
  readonly dumpedFrom?: string;
  /** Why the dump came from the primary. */
  readonly standbyUnused?: string;
}

/** A place in a cluster's write-ahead log. */
export interface LogPosition {
  readonly systemId: string;
  readonly timeline: number;
  readonly lsn: bigint;
}

/** What the server in `dumpFrom` has replayed. Its `timeline` may be shown late, but never early. */
export interface ReplayState extends Omit<LogPosition, 'lsn'> {
  readonly isInRecovery: boolean;
  /** Undefined if the server does not tell. */
  readonly lsn: bigint | undefined;
}

export type StandbyVerdict =
  | { readonly kind: 'ready' }
  | { readonly kind: 'behind'; readonly bytes: bigint }
  | { readonly kind: 'unusable'; readonly reason: string; readonly remedy: string };

const NAME_ANOTHER = 'Name a current standby of this primary in `dumpFrom`, or remove `dumpFrom`.';

/**
 * Decides whether a standby has everything up to `barrier`, and nothing that the primary lacks. `primary` must be read
 * after `standby`: a standby gets its log from the primary, so it can be ahead only if it has another history.
 */
export function judgeStandby(standby: ReplayState, barrier: LogPosition, primary: LogPosition): StandbyVerdict {
  const refuse = (reason: string, remedy = NAME_ANOTHER): StandbyVerdict => ({ kind: 'unusable', reason, remedy });
  const timelines = `is on timeline ${standby.timeline}, and the primary on ${primary.timeline}`;

  if (standby.systemId !== primary.systemId) return refuse('is not a copy of the primary');
  if (!standby.isInRecovery) return refuse('accepts writes: it was promoted, or is the primary itself');
  if (standby.lsn === undefined) return refuse('does not tell how far it has replayed');
  if (standby.timeline > primary.timeline)
    return refuse(timelines, 'A failover has happened. Check that `postgres` names the server that the node uses.');

  if (standby.lsn < barrier.lsn) return { kind: 'behind', bytes: barrier.lsn - standby.lsn };

  if (standby.timeline < primary.timeline) {
    return refuse(
      timelines,
      'Let the standby follow the new primary. If it does, run CHECKPOINT on both, or grant its user pg_read_all_stats.',
    );
  }
  return standby.lsn > primary.lsn ? refuse('has replayed changes that the primary does not have') : { kind: 'ready' };
}

/** Warns of each dump in a manifest's facts that could not use `dumpFrom`. */
export const listUnusedStandbys = (facts: Readonly<Record<string, string>>): string[] =>
  Object.entries(facts).flatMap(([name, why]) => {
    const [component, note] = name.split('.');
    return note === 'standbyUnused' ? `${component} was dumped from the primary, despite \`dumpFrom\`: ${why}` : [];
  });
