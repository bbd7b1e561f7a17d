import { createHash } from 'node:crypto';
import {
  createTamperedFault,
  type Deliverable,
  type Destination,
  MemberRefused,
  MemberUnavailable,
  type Stored,
} from '#core/members/delivery.ts';
import type { MemberFault } from '#core/members/members.ts';

/** A failure mode that a test can set on a member's store. */
export type StoreFault = 'away' | 'refuses' | 'loses answers' | 'hangs' | 'stuck' | 'slow';

/**
 * An in-memory `Destination` with failure modes. `away`: unreachable. `refuses`: access denied. `loses answers`: stores
 * the object, but reports a broken connection. `hangs`: blocks until the caller aborts. `stuck`: blocks until
 * `release`, ignoring aborts. `slow`: delays each object.
 */
export class MemberStore implements Destination {
  readonly objects = new Map<string, Uint8Array>();
  url: string;
  fault: StoreFault | undefined;
  faults: MemberFault[] = [];
  /** Whether reads are allowed. As in a bucket without list permission, denied and missing objects look the same. */
  grantsReads = false;
  /** Keys that were read, in order. */
  readonly keysRead: string[] = [];
  /** Calls that are stuck. */
  readonly held: PromiseWithResolvers<void>[] = [];
  /** Called before each object, for tests that act in the middle. */
  onPut: (item: Deliverable) => void = () => {};

  constructor(member: string) {
    this.url = `file:///${member}/ledgerhold/acme/${member}`;
  }

  async put(item: Deliverable, body: () => AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<Stored> {
    const { key } = item;
    this.onPut(item);
    if (this.fault === 'away') throw new MemberUnavailable(`${this.url} is away`, 'Wait.');
    if (this.fault === 'refuses') throw new MemberRefused({ name: 'ACCESS_DENIED', message: 'no', remedy: 'Mend it.' });
    if (this.fault === 'hangs') await new Promise((_, reject) => signal.addEventListener('abort', reject));
    await this.#unlessStuck();
    if (this.fault === 'slow') await new Promise((done) => setTimeout(done, 20));
    const existing = this.objects.get(key);
    if (existing !== undefined) {
      if (createHash('sha256').update(existing).digest('hex') === item.sha256) return { outcome: 'same' };
      throw new MemberRefused(createTamperedFault(this.url, key));
    }
    const chunks: Uint8Array[] = [];
    for await (const chunk of body()) chunks.push(chunk);
    signal.throwIfAborted();
    // Another writer may have stored it since the check above.
    if (this.objects.has(key)) return { outcome: 'same' };
    this.objects.set(key, Buffer.concat(chunks));
    if (this.fault === 'loses answers') throw new MemberUnavailable('the line broke', 'Wait.');
    return { outcome: 'written' };
  }

  async read(key: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    if (this.fault === 'away') throw new MemberUnavailable(`${this.url} is away`, 'Wait.');
    await this.#unlessStuck();
    const bytes = this.grantsReads ? this.objects.get(key) : undefined;
    if (bytes === undefined) return undefined;
    this.keysRead.push(key);
    return (async function* () {
      yield bytes;
    })();
  }

  async readSize(key: string): Promise<number | undefined> {
    if (this.fault === 'away') throw new MemberUnavailable(`${this.url} is away`, 'Wait.');
    await this.#unlessStuck();
    return this.grantsReads ? this.objects.get(key)?.length : undefined;
  }

  async mayRead(): Promise<boolean> {
    await this.#unlessStuck();
    return this.grantsReads;
  }

  async check(): Promise<readonly MemberFault[]> {
    await this.#unlessStuck();
    return this.faults;
  }

  async #unlessStuck(): Promise<void> {
    if (this.fault !== 'stuck') return;
    const call = Promise.withResolvers<void>();
    this.held.push(call);
    await call.promise;
  }

  /** Unblocks the stuck calls, or rejects them with `error`. */
  release(error?: Error): void {
    this.fault = undefined;
    for (const { resolve, reject } of this.held.splice(0)) {
      if (error === undefined) resolve();
      else reject(error);
    }
  }
}
