import type { StoredObject } from '#core/vault.ts';
import { MemoryVault } from './memory-vault.ts';

/** When each body was first seen. */
const times = new WeakMap<Uint8Array, Date>();
let now = Date.parse('2026-11-01T00:00:00Z');

/** A memory vault with a modification time per object. Replacing an object's bytes changes its time. */
export class TimedVault extends MemoryVault {
  /** A copy with the same times. */
  static of({ objects }: MemoryVault): TimedVault {
    const copy = new TimedVault();
    for (const [key, body] of objects) copy.objects.set(key, body);
    return copy;
  }

  override async stat(key: string): Promise<StoredObject | undefined> {
    const found = await super.stat(key);
    return found && this.#timed(found);
  }

  override async *list(prefix: string, startAfter?: string): AsyncIterable<StoredObject> {
    for await (const each of super.list(prefix, startAfter)) yield this.#timed(each);
  }

  #timed(found: StoredObject): StoredObject {
    const body = this.objects.get(found.key);
    if (body === undefined) return found;
    const time = times.get(body) ?? new Date((now += 1000));
    times.set(body, time);
    return { ...found, modifiedAt: time };
  }
}
