import { createHash, hash as hashOnce } from 'node:crypto';
import type { Digest } from '#core/canonical.ts';
import type { Sha256 } from '#core/names.ts';

export const sha256: Digest = (bytes) => hashOnce('sha256', bytes) as Sha256;

export async function computeStreamSha256(bytes: AsyncIterable<Uint8Array>): Promise<Sha256> {
  const hash = createHash('sha256');
  for await (const chunk of bytes) hash.update(chunk);
  return hash.digest('hex') as Sha256;
}
