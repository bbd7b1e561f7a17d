import { setTimeout as sleep } from 'node:timers/promises';
import type { CaptureControl } from '#features/backup/capture/captures.ts';
import type { SnapshotChooser } from '#features/backup/capture/dump-session.ts';
import { chooseMoment, type MomentPorts } from '#protocols/canton/orderer/moment.ts';

export const toMomentPorts = ({ signal, progress }: CaptureControl): MomentPorts => ({
  elapsed: () => performance.now(),
  pause: (milliseconds) => sleep(milliseconds, undefined, { signal }).catch(() => signal.throwIfAborted()),
  onWait: () => progress({ bytes: 0, message: 'waiting for a block from which the sequencer can start' }),
});

/** If a sequencer's database has its orderer too, waits for rows from which both start. */
export const chooseStartableSnapshot: SnapshotChooser = (session, control) =>
  chooseMoment({ orderer: session, sequencer: session, hasPeer: false }, toMomentPorts(control));
