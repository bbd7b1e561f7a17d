import { buildReaderSourceLinks, describeStateConflict, type Part } from '../restore/fit.ts';
import { listIdsSourcesFirst, type PartRef } from '../restore/network-plan.ts';
import { formatStatement, type Statement } from '../restore/takeover.ts';
import type { Invariant, Reading } from '../sets/positions.ts';

/** The state that a PostgreSQL standby reports. */
export interface StandbyState {
  /** Identifies the server: the same for all its databases. */
  readonly server: string;
  /** Whether the standby has been promoted. */
  readonly isPrimary: boolean;
  readonly isPaused: boolean;
  /** Whether a primary is still streaming to the standby. */
  readonly isReceiving: boolean;
  /** Bytes of write-ahead log that the standby has not replayed yet. A promotion replays them. */
  readonly unreplayed: bigint;
  /** The value of `synchronous_standby_names`, which takes effect after promotion. */
  readonly waitsFor: string;
  /** A superuser who may log in, for the promotion. */
  readonly superuser?: string | undefined;
  /** The standby has all commits before this time (epoch milliseconds). Undefined if it cannot be determined. */
  readonly hasUntil?: number | undefined;
}

/** The evidence that nothing writes to a component's old server. */
export type NoWritesEvidence =
  | { readonly kind: 'stopped' }
  /** The server responds, and no client is connected. */
  | { readonly kind: 'idle' }
  /** The server does not respond, and an operator has stated why it cannot come back. */
  | { readonly kind: 'said'; readonly by: Statement };

export function describeNoWritesEvidence(evidence: NoWritesEvidence): string {
  if (evidence.kind === 'stopped') return 'the old server refuses connections';
  if (evidence.kind === 'idle') return 'nothing is connected to the old database';
  return `the old server is off, says ${formatStatement(evidence.by)}`;
}

/** A component after a failover: on its standby, or as it is now. */
export interface PostFailoverComponent extends PartRef {
  readonly reading: Reading;
  /** Milliseconds since 1970. */
  readonly at: number;
  /** Absent if the component stays on its current server. */
  readonly standby?: StandbyState;
}

export interface FailoverAssessment {
  /** Components that would have read more than their source has after the failover, each with an explanation. */
  readonly forks: readonly { readonly reader: string; readonly text: string }[];
  /** Components that cannot be assessed yet, each with a remedy. */
  readonly open: readonly { readonly id: string; readonly text: string; readonly remedy: string }[];
  readonly compared: number;
}

/** Checks the positions that components would have after a failover against the protocol's invariants. */
export function assessFailover(
  successors: readonly PostFailoverComponent[],
  invariants: readonly Invariant[],
): FailoverAssessment {
  const parts = successors.map(
    ({ reading, at, ...part }): Part => ({ ...part, states: [{ choice: { kind: 'stay' }, at, reading }] }),
  );
  const links = buildReaderSourceLinks(parts, invariants);
  const forks = links.flatMap(({ lower, upper, findConflict }) => {
    const reader = parts[lower]?.id ?? '';
    const source = parts[upper]?.id ?? '';
    const found = findConflict(0, 0);
    return found === undefined ? [] : [{ reader, text: `${reader}: ${describeStateConflict(found, 'lower', source)}` }];
  });
  return { forks, open: successors.flatMap(listAssessmentBlockers), compared: links.length };
}

function listAssessmentBlockers({ id, reading, standby }: PostFailoverComponent): FailoverAssessment['open'] {
  const unread =
    reading.status === 'known'
      ? []
      : [{ id, text: `its position cannot be read: ${reading.reason}`, remedy: 'Compare it yourself.' }];
  if (standby === undefined || standby.unreplayed === 0n) return unread;
  const text = `its standby has ${standby.unreplayed} bytes of the log still to replay`;
  const remedy = standby.isPaused
    ? 'Its replay is paused: run SELECT pg_wal_replay_resume() there, and then this again.'
    : 'Run this again when the replay has finished: recovery_min_apply_delay, or a long query there, can delay it.';
  return [...unread, { id, text, remedy }];
}

/** Sources first: the order in which databases are promoted, and components started. */
export const sortSourcesFirst = <T extends PartRef>(parts: readonly T[], invariants: readonly Invariant[]): T[] =>
  listIdsSourcesFirst(parts, invariants).flatMap((id) => parts.find((part) => part.id === id) ?? []);
