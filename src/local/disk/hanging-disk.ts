import { statfs } from 'node:fs/promises';
import { VaultUnavailable } from '#core/vault.ts';
import { getStuckCalls } from '#io/threads/stuck-calls.ts';
import { IDLE_TIMEOUT_MINUTES } from '#vault/members/idle-timeout.ts';
import { pause } from '../timers.ts';

const PROBE_SECONDS = 60;

interface GuardPorts {
  readonly pause: typeof pause;
  /** A call that the disk itself must answer. */
  readonly probe: (folder: string) => Promise<unknown>;
}

/**
 * Runs `work`, which may take any time while the folder's disk answers. If the disk stops answering, as a mount whose server
 * is gone does, rejects with `VaultUnavailable`. Its calls cannot be aborted, so no new work starts until they have returned.
 */
export async function withHangingDiskGuard<T>(
  folder: string,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
  ports: GuardPorts = { pause, probe: statfs },
): Promise<T> {
  const stuck = getStuckCalls(folder);
  const error = new VaultUnavailable(
    `${folder} has not answered for ${IDLE_TIMEOUT_MINUTES} minutes`,
    'Check that the server of the mount is running, and that `ls` answers there.',
  );
  if (stuck.size > 0) throw error;
  const ended = new AbortController();
  const working = work(AbortSignal.any([signal, ended.signal]));
  const rejectWhenDiskHangs = async (): Promise<never> => {
    let isWaiting = false;
    for (let silentSeconds = 0; silentSeconds < IDLE_TIMEOUT_MINUTES * 60;) {
      await ports.pause(PROBE_SECONDS, ended.signal);
      silentSeconds = isWaiting ? silentSeconds + PROBE_SECONDS : 0;
      if (isWaiting) continue;
      isWaiting = true;
      void Promise.allSettled([ports.probe(folder)]).then(() => (isWaiting = false));
    }
    const call: Promise<unknown> = Promise.allSettled([working]).then(() => stuck.delete(call));
    stuck.add(call);
    throw error;
  };
  try {
    return await Promise.race([working, rejectWhenDiskHangs()]);
  } finally {
    ended.abort(error);
  }
}
