import type { Backup } from '#core/decision/facts.ts';
import { toInstant } from '#core/names.ts';
import type { MachineSchedule } from '#core/retention/machine-schedule.ts';
import { createSchedule } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { getManifestKey } from '../layout/layout.ts';

interface Source {
  readonly vault: Vault;
  readonly node: string;
  readonly now: Date;
  readonly machine?: MachineSchedule | undefined;
}

/** Dates the backups of a machine's node by the store's clock. Makes no request for any other node. */
export async function addReceivedSlots<B extends Backup>(
  backups: readonly B[],
  { vault, node, now, machine }: Source,
): Promise<readonly B[]> {
  if (machine === undefined) return backups;

  const { everySeconds, timeZone, at, until } = machine;
  const schedule = createSchedule(everySeconds, timeZone, at);

  return mapConcurrent(backups, async (backup) => {
    // In the second account, a manifest may not have arrived yet.
    const receivedAt = (await vault.stat(getManifestKey(node, backup.seq)))?.modifiedAt ?? now;
    const isOfMachine = until === undefined || receivedAt <= new Date(until);

    return { ...backup, receivedInSlot: toInstant(schedule.last(receivedAt)), isOfMachine };
  });
}
