import { linksOf, type Part, troubleText } from '../restore/fit.ts';
import { concerned } from '../restore/network-plan.ts';
import { type Statement, statementText } from '../restore/takeover.ts';
import type { Law, Reading } from '../sets/positions.ts';

/** What a standby says of itself. */
export interface StandbyState {
  /** The same for all databases of a server. */
  readonly server: string;
  /** It has been promoted. */
  readonly isPrimary: boolean;
  readonly isPaused: boolean;
  /** A primary still sends to it. */
  readonly isReceiving: boolean;
  /** Bytes of the write-ahead log that it must still replay. A promotion replays them. */
  readonly unreplayed: bigint;
  /** `synchronous_standby_names`, which counts after its promotion. */
  readonly waitsFor: string;
  /** A superuser who may log in, for the promotion. */
  readonly superuser?: string | undefined;
  /** It has everything from before this time, in milliseconds since 1970. Undefined if nothing shows it any more. */
  readonly hasUntil?: number | undefined;
}

/** Why nothing writes to the old server of a component. */
export type Gone =
  | { readonly kind: 'stopped' }
  /** It answers, and no program is connected. */
  | { readonly kind: 'idle' }
  /** It does not answer, and a person says why it cannot come back. */
  | { readonly kind: 'said'; readonly by: Statement };

export function goneText(gone: Gone): string {
  if (gone.kind === 'stopped') return 'the old server refuses connections';
  if (gone.kind === 'idle') return 'nothing is connected to the old database';
  return `the old server is off, says ${statementText(gone.by)}`;
}

/** A component after a failover: on its standby, or as it is now. */
export interface Successor {
  /** `<node>/<component>`. */
  readonly id: string;
  readonly node: string;
  readonly role: string;
  /** See `Part`. */
  readonly reads?: string | undefined;
  readonly reading: Reading;
  /** Milliseconds since 1970. */
  readonly at: number;
  /** Absent: it stays where it is. */
  readonly standby?: StandbyState;
}

export interface Judged {
  /** Readers that would be ahead of what they read from. */
  readonly forks: readonly { readonly reader: string; readonly text: string }[];
  /** What cannot be judged yet, with the remedy. */
  readonly open: readonly { readonly id: string; readonly text: string; readonly remedy: string }[];
  readonly compared: number;
}

/** Holds the positions after a failover against the laws. */
export function judgeFailover(successors: readonly Successor[], laws: readonly Law[]): Judged {
  const parts = successors.map(
    ({ id, node, role, reads, reading, at }): Part => ({
      id,
      node,
      role,
      reads,
      states: [{ choice: { kind: 'stay' }, at, reading }],
    }),
  );
  const links = linksOf(parts, laws);
  const forks = links.flatMap(({ lower, upper, trouble }) => {
    const [reader = '', source = ''] = [parts[lower]?.id, parts[upper]?.id];
    const found = trouble(0, 0);
    return found === undefined ? [] : [{ reader, text: `${reader}: ${troubleText(found, 'lower', source)}` }];
  });
  return { forks, open: successors.flatMap(openIn), compared: links.length };
}

function openIn({ id, reading, standby }: Successor): Judged['open'] {
  const unread =
    reading.status === 'known'
      ? []
      : [{ id, text: `its position cannot be read: ${reading.reason}`, remedy: 'Compare it yourself.' }];
  if (standby === undefined || standby.unreplayed === 0n) return unread;
  const text = `its standby has ${standby.unreplayed} bytes of the log still to replay`;
  const remedy = standby.isPaused
    ? 'Its replay is paused: run SELECT pg_wal_replay_resume() there, and then this again.'
    : 'Run this again when it has: recovery_min_apply_delay, or a long query there, can delay it.';
  return [...unread, { id, text, remedy }];
}

/** Sources first: the order in which databases are promoted, and components started. */
export const sourcesFirst = <T extends Pick<Successor, 'id' | 'node' | 'role'>>(
  parts: readonly T[],
  laws: readonly Law[],
): T[] =>
  concerned(parts, laws, new Set(parts.map(({ id }) => id)))
    .toReversed()
    .flatMap((id) => parts.find((part) => part.id === id) ?? []);
