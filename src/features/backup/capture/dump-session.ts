import { toInstant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import type { OpenedSnapshot } from '#io/postgres/dumps/dump.ts';
import { openSnapshotSession, type SnapshotSession } from '#io/postgres/sessions/snapshot.ts';
import type { CaptureControl } from './captures.ts';

export interface SnapshotPorts extends CaptureControl {
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** A connection whose last snapshot can be handed to a dump. */
export interface DumpSession extends Pick<SnapshotSession, 'begin' | 'queryFacts' | 'close'> {
  handOver(): Promise<OpenedSnapshot>;
}

/** Takes snapshots in a session until one is fit for a dump. That one stays open. */
export type SnapshotChooser = (session: DumpSession, control: CaptureControl) => Promise<unknown>;

export async function openDumpSession(source: PostgresSource, { clock, env }: SnapshotPorts): Promise<DumpSession> {
  const session = await openSnapshotSession(parseConnection(source), { environment: env });
  let at = toInstant(clock.now());

  return {
    queryFacts: session.queryFacts,
    close: session.close,
    begin: () => {
      at = toInstant(clock.now());
      return session.begin();
    },
    handOver: async () => ({ snapshot: await session.exportSnapshot(), at }),
  };
}

/** Takes a session's snapshot for a dump, or closes the session. Without `choose`, the first snapshot is taken. */
export async function takeDumpSnapshot(
  session: DumpSession,
  choose: SnapshotChooser | undefined,
  ports: SnapshotPorts,
): Promise<OpenedSnapshot> {
  try {
    if (choose === undefined) await session.begin();
    else await choose(session, ports);

    return await session.handOver();
  } catch (error) {
    await session.close();
    throw error;
  }
}
