import { ChainRecord } from '#core/chain/chain.ts';
import { dropFailure } from '#core/errors.ts';
import { toInstant } from '#core/names.ts';
import { KeyTaken, type Vault } from '#core/vault.ts';
import { noEncryption } from '#io/crypto/no-encryption.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import {
  type ExpectedRange,
  type VerifiedRange,
  verifyBlockStream,
  verifyRangeFile,
} from '#protocols/ethereum/export-range.ts';
import { getChainFileKey } from '../layout/layout.ts';
import { storeArtifact } from '../transfer/artifact.ts';
import { openChainFile } from './file.ts';
import type { FileSeals } from './validator-states.ts';

/** Where a chain file belongs, and which blocks it must contain. */
export interface FileTarget {
  readonly vault: Vault;
  readonly node: string;
  readonly expected: ExpectedRange;
  /** Who must have signed the blocks, if that is known. */
  readonly seals: FileSeals | undefined;
  readonly signal?: AbortSignal;
}

type NamedFile = Pick<ChainRecord['file'], 'name' | 'compression'>;

export type VerifiedFile = Pick<ChainRecord, 'file'> & Omit<VerifiedRange, 'blockBytes'>;

/** Stores the blocks while verifying them. Returns undefined if the file's name is taken. */
export async function storeChainFile(
  file: NamedFile,
  blocks: AsyncIterable<Uint8Array>,
  { vault, node, expected, seals, signal }: FileTarget,
): Promise<VerifiedFile | undefined> {
  const check = seals?.createCheck();
  const { bytes, getVerifiedRange } = verifyBlockStream(blocks, expected, await createKeccak256(), check);
  const options = { content: 'rlp', compress: file.compression, encryption: noEncryption, context: {} };
  const key = getChainFileKey(node, file.name);
  const storing = storeArtifact(vault, key, bytes, { ...options, ...(signal && { signal }) });
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- undefined tells the caller that the file exists
  const stored = await storing.catch(dropFailure(KeyTaken));
  if (stored === undefined) return undefined;
  if (check !== undefined) await seals?.finish(check);
  const { blockBytes, ...range } = getVerifiedRange();
  return { ...range, file: { ...file, size: stored.size, sha256: stored.sha256, blockBytes } };
}

/** Reads a stored file to its end. A violation means different blocks or wrong seals. Other errors are inconclusive. */
export async function verifyStoredChainFile(file: NamedFile, target: FileTarget): Promise<VerifiedFile> {
  const { vault, node, expected, seals } = target;
  const { blocks, getStoredDigest } = openChainFile(vault, node, file);
  const check = seals?.createCheck();
  const { blockBytes, ...range } = await verifyRangeFile(blocks, expected, await createKeccak256(), check?.onHeader);
  if (check !== undefined) await seals?.finish(check);
  return { ...range, file: { ...file, ...getStoredDigest(), blockBytes } };
}

export function buildChainRecord(
  verified: VerifiedFile,
  { network, node, slot, client, evidence }: Pick<ChainRecord, 'network' | 'node' | 'slot' | 'client' | 'evidence'>,
  now: Date,
): ChainRecord {
  const origin = { network, node, slot, client, evidence, exportedAt: toInstant(now) };
  return ChainRecord.parse({ format: 'ledgerhold/chain-record/1', ...origin, ...verified });
}
