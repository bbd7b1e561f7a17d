import type { ByteRange, StoredObject, Vault } from '#core/vault.ts';
import { VaultUnavailable } from '#core/vault.ts';
import type { MemoryVault } from './memory-vault.ts';

/** A failure injected at the n-th vault call of a process. */
export interface PlannedFailure {
  readonly at: number;
  /** `dies`: this call and all later ones fail. `fails`: only this call fails. */
  readonly what: 'dies' | 'fails';
  /** The call takes effect, and only its response is lost. */
  readonly after: boolean;
}

/** A vault as one process sees it, which may die between any two calls. */
export class CrashableVault implements Vault {
  readonly url = 'memory:';
  readonly #vault: MemoryVault;
  readonly #failure: PlannedFailure | undefined;
  #calls = 0;
  dead = false;
  failed = false;

  constructor(vault: MemoryVault, failure?: PlannedFailure) {
    this.#vault = vault;
    this.#failure = failure;
  }

  /** Throws once the process is dead. */
  live(): void {
    if (this.dead) throw new VaultUnavailable('the process is gone', 'Start another.');
  }

  async #call<T>(work: () => Promise<T>): Promise<T> {
    this.live();
    this.#calls += 1;
    if (this.#calls !== this.#failure?.at) return work();
    if (this.#failure.after) await work();
    this.failed = true;
    this.dead = this.#failure.what === 'dies';
    this.live();
    throw new VaultUnavailable('the line to the vault broke', 'Try again.');
  }

  putOnce(key: string, body: Uint8Array): Promise<boolean> {
    return this.#call(() => this.#vault.putOnce(key, body));
  }

  writeOnce(...args: Parameters<Vault['writeOnce']>) {
    return this.#call(() => this.#vault.writeOnce(...args));
  }

  get(key: string, limit?: number): Promise<Uint8Array | undefined> {
    return this.#call(() => this.#vault.get(key, limit));
  }

  stat(key: string): Promise<StoredObject | undefined> {
    return this.#call(() => this.#vault.stat(key));
  }

  async *read(key: string, range?: ByteRange): AsyncIterable<Uint8Array> {
    await this.#call(async () => {});
    yield* this.#vault.read(key, range);
  }

  async *list(prefix: string, startAfter?: string): AsyncIterable<StoredObject> {
    await this.#call(async () => {});
    yield* this.#vault.list(prefix, startAfter);
  }
}
