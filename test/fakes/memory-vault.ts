import { createHash } from 'node:crypto';
import type { Sha256 } from '#core/names.ts';
import { type ByteRange, KeyTaken, NoSuchKey, type StoredObject, type Vault, type VaultJanitor } from '#core/vault.ts';
import { clampToHalfOpenRange, readSmallObject } from '#vault/access/get-small.ts';
import { assertValidKey, assertValidPrefix } from '#vault/layout/keys.ts';
import { splitIntoBlocks } from '#vault/transfer/blocks.ts';

/** An in-memory `Vault`. Tests can corrupt its contents through `objects`. */
export class MemoryVault implements Vault, VaultJanitor {
  readonly url = 'memory:';
  readonly objects = new Map<string, Uint8Array>();
  /** One modification time for all objects, because tests also insert into `objects` directly. */
  readonly modifiedAt = new Date();

  async putOnce(key: string, body: Uint8Array): Promise<boolean> {
    assertValidKey(key);
    if (this.objects.has(key)) return false;
    this.objects.set(key, Uint8Array.from(body));
    return true;
  }

  async writeOnce(key: string, body: AsyncIterable<Uint8Array>, signal: AbortSignal = AbortSignal.any([])) {
    const parts: Uint8Array[] = [];
    for await (const part of splitIntoBlocks(body, () => Buffer.alloc(64 * 1024), signal)) parts.push(part);
    signal.throwIfAborted();
    const whole = Buffer.concat(parts);
    if (!(await this.putOnce(key, whole))) throw new KeyTaken(key);
    return { key, size: whole.length, sha256: createHash('sha256').update(whole).digest('hex') as Sha256 };
  }

  get(key: string, limit?: number): Promise<Uint8Array | undefined> {
    return readSmallObject((at) => this.read(at), key, limit);
  }

  async *read(key: string, range?: ByteRange): AsyncIterable<Uint8Array> {
    assertValidKey(key);
    const body = this.objects.get(key);
    if (body === undefined) throw new NoSuchKey(key);
    const { from, to } = clampToHalfOpenRange(body.length, range);
    if (from < to) yield body.subarray(from, to);
  }

  async stat(key: string): Promise<StoredObject | undefined> {
    assertValidKey(key);
    const body = this.objects.get(key);
    return body === undefined ? undefined : this.stored(key, body);
  }

  async *list(prefix: string, startAfter = '', _expected?: number): AsyncIterable<StoredObject> {
    assertValidPrefix(prefix);
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key > startAfter);
    for (const key of keys.sort()) {
      const body = this.objects.get(key);
      if (body !== undefined) yield this.stored(key, body);
    }
  }

  async remove(key: string): Promise<boolean> {
    assertValidKey(key);
    return this.objects.delete(key);
  }

  async sweepUnfinished(): Promise<number> {
    return 0;
  }

  private stored(key: string, body: Uint8Array): StoredObject {
    return { key, size: body.length, modifiedAt: this.modifiedAt };
  }
}
