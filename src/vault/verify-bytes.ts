import { createHash } from 'node:crypto';
import { createViolation, type Finding } from '../core/proof.ts';
import type { Artifact } from '../core/sets/receipts.ts';
import type { Vault } from '../core/vault.ts';

export interface BytesOptions {
  readonly vault: Vault;
  readonly signal?: AbortSignal;
  readonly onBytes?: (count: number, about: string) => void;
}

/** Reads a stored artifact as a stream and compares its digest. */
export async function verifyStoredSha256(
  { key, sha256 }: Pick<Artifact, 'key' | 'sha256'>,
  options: BytesOptions,
): Promise<Finding[]> {
  const hash = createHash('sha256');
  for await (const chunk of options.vault.read(key, undefined, { reuseBuffer: true })) {
    options.signal?.throwIfAborted();
    hash.update(chunk);
    options.onBytes?.(chunk.length, key);
  }
  const text = `the bytes of ${key} have changed since they were stored`;
  const isWhole = hash.digest('hex') === sha256;
  options.vault.onFileCheck?.(isWhole ? { file: key, outcome: 'whole' } : { file: key, outcome: 'damaged', text });
  return isWhole ? [] : [createViolation('BYTES_CHANGED', key, text)];
}
