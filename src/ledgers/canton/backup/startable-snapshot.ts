import { setTimeout as sleep } from 'node:timers/promises';
import { toInstant } from '#core/names.ts';
import type { Clock } from '#core/ports.ts';
import type { CaptureControl } from '#features/backup/capture/captures.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import type { OpenedSnapshot } from '#io/postgres/dumps/dump.ts';
import { openSnapshotSession, type SnapshotSession } from '#io/postgres/sessions/snapshot.ts';
import { chooseMoment, type MomentPorts, type SnapshotTaker } from '#protocols/canton/orderer/moment.ts';
import { SEQUENCER } from '#protocols/canton/orderer/pairs.ts';

export interface SnapshotPorts extends CaptureControl {
  readonly clock: Clock;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** A connection whose last snapshot can be handed to a dump. */
export interface DumpSession extends SnapshotTaker, Pick<SnapshotSession, 'close'> {
  handOver(): Promise<OpenedSnapshot>;
}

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

export const toMomentPorts = ({ signal, progress }: CaptureControl): MomentPorts => ({
  elapsed: () => performance.now(),
  pause: (milliseconds) => sleep(milliseconds, undefined, { signal }).catch(() => signal.throwIfAborted()),
  onWait: () => progress({ bytes: 0, message: 'waiting for a block from which the sequencer can start' }),
});

/**
 * Takes a session's snapshot for a dump, or closes the session. If a sequencer's database has its orderer too, waits for
 * rows from which both start.
 */
export async function takeDumpSnapshot(
  session: DumpSession,
  role: string,
  ports: SnapshotPorts,
): Promise<OpenedSnapshot> {
  try {
    if (role === SEQUENCER)
      await chooseMoment({ orderer: session, sequencer: session, hasPeer: false }, toMomentPorts(ports));
    else await session.begin();

    return await session.handOver();
  } catch (error) {
    await session.close();
    throw error;
  }
}
