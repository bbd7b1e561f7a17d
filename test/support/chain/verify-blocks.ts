import type { RuleChoice } from '#protocols/ethereum/blocks/hash-rules.ts';
import type { Keccak } from '#protocols/ethereum/blocks/keccak.ts';
import { createBlockSplitter } from '#protocols/ethereum/blocks/splitter.ts';
import { type BlockFindings, createBlockVerifier } from '#protocols/ethereum/blocks/verify-blocks.ts';
import { ChainFileDamaged } from '#protocols/ethereum/errors.ts';

/** Verifies bytes as a chain file, fed in chunks of `piece` bytes. */
export function verifyBytes(
  bytes: Uint8Array,
  keccak: Keccak,
  rule: RuleChoice = 'auto',
  piece = 1 << 20,
): BlockFindings {
  const verifier = createBlockVerifier(keccak, rule);
  const splitter = createBlockSplitter(verifier.block);
  try {
    for (let at = 0; at < bytes.length; at += piece) splitter.push(Uint8Array.from(bytes.subarray(at, at + piece)));
    splitter.end();
  } catch (error) {
    if (!(error instanceof ChainFileDamaged)) throw error;
    verifier.problem(error);
  }
  return verifier.report();
}
