import { createHash } from 'node:crypto';
import type { ChainRecord, FileCompression } from '#core/chain/chain.ts';
import type { Sha256 } from '#core/names.ts';
import type { Vault, WrittenObject } from '#core/vault.ts';
import { getChainFileKey } from '../layout/layout.ts';
import { ArtifactDamaged } from '../transfer/artifact.ts';
import { createDecompressor } from '../transfer/compression.ts';

/** The remedy points to copies of the file: a chain has only one history, so no other set can replace it. */
export const createDamagedChainFileError = (key: string, why: string, options?: ErrorOptions) =>
  new ArtifactDamaged(key, why, {
    ...options,
    remedy:
      'Put the original file back: the second vault and each member that takes chain files have it under the same name. If no copy is left, export the chain again under another node name. See docs/restore-chain.md.',
  });

/** Size and digest of a stored chain file. */
export type StoredDigest = Omit<WrittenObject, 'key'>;

interface OpenChainFile {
  readonly blocks: AsyncIterable<Uint8Array>;
  /** Valid only after `blocks` has been read to its end. */
  getStoredDigest(): StoredDigest;
}

/** Hashes the stored bytes while the blocks are read. Fails with `ArtifactDamaged` if they cannot be decompressed. */
export function openChainFile(
  vault: Vault,
  node: string,
  { name, compression }: Pick<ChainRecord['file'], 'name' | 'compression'>,
): OpenChainFile {
  const key = getChainFileKey(node, name);
  const hash = createHash('sha256');
  let size = 0;
  async function* readMeasuredBytes(): AsyncGenerator<Uint8Array> {
    for await (const bytes of vault.read(key)) {
      hash.update(bytes);
      size += bytes.length;
      yield bytes;
    }
  }
  return {
    blocks: decompressFile(readMeasuredBytes(), compression, key),
    getStoredDigest: () => ({ size, sha256: hash.digest('hex') as Sha256 }),
  };
}

function decompressFile(source: AsyncIterable<Uint8Array>, compression: FileCompression, key: string) {
  if (compression === 'none') return source;
  const createDamagedError = (cause: unknown) =>
    createDamagedChainFileError(key, `it is not complete ${compression} data`, { cause });
  return createDecompressor(compression, createDamagedError)(source);
}
