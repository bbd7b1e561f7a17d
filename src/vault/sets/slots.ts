import { DAY_MS } from '#core/time/day.ts';
import type { StoredObject, Vault } from '#core/vault.ts';
import { getLeasesPrefix, parseKeyNumber } from '../layout/layout.ts';

/** A folder with at most this many objects is listed whole, because a second request would cost more. */
const MAX_OLD_OBJECTS = 100;

const DATED_SLOT = /^\d{4}-\d\d-\d\dT/;

/**
 * Lists a folder that has a subfolder for each slot. May skip the slots that are named by a time before the day of
 * `since`. If it did, `start` is the key from which on the listing is complete.
 */
export async function listSlotObjectsSince(vault: Vault, prefix: string, since: Date) {
  const start = prefix + since.toISOString().slice(0, 'YYYY-MM-DD'.length);
  const objects: StoredObject[] = [];
  for await (const object of vault.list(prefix, '', MAX_OLD_OBJECTS + 1)) {
    const slot = getSlot(prefix, object);
    if (objects.length >= MAX_OLD_OBJECTS && object.key < start && DATED_SLOT.test(slot)) {
      const whole = objects.filter((each) => getSlot(prefix, each) !== slot);
      return { objects: [...whole, ...(await Array.fromAsync(vault.list(prefix, start)))], start };
    }
    objects.push(object);
  }
  return { objects, start: undefined };
}

const getSlot = (prefix: string, { key }: StoredObject): string =>
  key.slice(prefix.length, key.indexOf('/', prefix.length));

/**
 * The keys of the current leases of a node's `count` newest slots, newest first. Slots are ranked by the vault's
 * modification times, because a slot may have any name.
 */
export async function listNewestLeaseKeys(vault: Vault, node: string, now: Date, count: number): Promise<string[]> {
  const prefix = getLeasesPrefix(node);
  for (let days = 2; ; days *= 8) {
    const since = new Date(Math.max(0, now.getTime() - days * DAY_MS));
    const { objects, start } = await listSlotObjectsSince(vault, prefix, since);
    const leases = objects.filter(({ key }) => parseKeyNumber(key) !== undefined);
    const current = [...new Map(leases.map((lease) => [getSlot(prefix, lease), lease])).values()];
    const isRecent = ({ key }: StoredObject) => key >= (start ?? '') && DATED_SLOT.test(key.slice(prefix.length));
    if (start !== undefined && since.getTime() > 0 && current.filter(isRecent).length < count) continue;
    const newestFirst = current.toReversed().sort((a, b) => b.modifiedAt.getTime() - a.modifiedAt.getTime());
    return newestFirst.slice(0, count).map(({ key }) => key);
  }
}
