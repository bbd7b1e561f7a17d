import { ChainManifest } from '../../core/chain/chain.ts';
import { formatSetId } from '../../core/names.ts';
import { createNote, createUnknownFinding, createViolation, type Finding, type ReceiptPair } from '../../core/proof.ts';
import { type ChainCoverage, parseChainCoverageNotes } from '../../core/sets/following.ts';
import type { Vault } from '../../core/vault.ts';
import { readDocument } from '../documents.ts';
import { getChainManifestKey } from '../layout.ts';
import { readOrAddFinding } from '../verify-log.ts';

/**
 * A receipt may claim that its capture was taken after certain blocks of a chain were backed up. Checks each such claim
 * against the chain manifest that it names. Does not verify the chain's history itself.
 */
export async function verifyChainManifestsCitedByReceipts(
  vault: Vault,
  receipts: ReadonlyMap<string, Pick<ReceiptPair, 'end'>>,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const [component, { end }] of receipts) {
    const chainCoverage = parseChainCoverageNotes(end?.value.notes ?? {});
    if (chainCoverage === undefined) continue;
    if (chainCoverage !== 'unreadable')
      findings.push(...(await verifyChainManifestCitedByComponent(vault, component, chainCoverage)));
    else
      findings.push(
        createViolation('CHAIN_NOT_FOLLOWED', component, `${component} does not say which blocks it was taken after`),
      );
  }
  return findings;
}

async function verifyChainManifestCitedByComponent(
  vault: Vault,
  component: string,
  chainCoverage: ChainCoverage,
): Promise<Finding[]> {
  const { chain, seq, manifest, block, hash } = chainCoverage;
  const key = getChainManifestKey(chain, seq);
  const findings: Finding[] = [];
  const stored = await readOrAddFinding(findings, key, () => readDocument(vault, key, ChainManifest));
  if (findings.length > 0) return findings;
  if (stored === undefined) {
    const text = `${component} was taken after ${formatSetId(chain, seq)}, which is not in this vault`;
    return [createUnknownFinding('CHAIN_ABSENT', key, text)];
  }
  const { head } = stored.value;
  if (stored.sha256 !== manifest || head?.number !== block || head.hash !== hash) {
    const text = `${component} says that it was taken after ${formatSetId(chain, seq)}, up to block ${block}, but that manifest is different`;
    return [createViolation('CHAIN_NOT_FOLLOWED', key, text)];
  }
  const text = `${component} was taken after ${formatSetId(chain, seq)} had finished: it covers blocks 0 to ${block} (${hash}) of ${chain}`;
  return [createNote('PAYLOADS_COVERED', component, text)];
}
