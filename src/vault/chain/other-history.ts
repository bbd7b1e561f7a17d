import type { ChainManifest } from '#core/chain/chain.ts';
import { ForeignVault } from '#core/storage/foreign-vault.ts';
import type { Vault } from '#core/vault.ts';
import { createUnknownFinding, type Finding } from '#core/verify/proof.ts';
import type { Seal, SeenLog } from '#core/verify/seen.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { createSeqRange } from '../access/concurrency.ts';
import type { Document } from '../logs/documents.ts';
import { findHeadSeq, HISTORY } from '../logs/manifest-log.ts';
import { listVaultSubfolderNames } from '../logs/manifests.ts';
import type { Trust } from '../logs/trust.ts';
import { verifyManifestLink, verifyManifestOrigin } from '../logs/verify-log.ts';

/**
 * Reads the histories in another copy, such as an export, to compare them with ours. Reads only manifests and
 * signatures. `trails` has only what a trusted key has signed. All problems are `unknown`, never violations: whoever
 * keeps the copy can damage it. Rejects with `ForeignVault` if the copy is of another network.
 */
export async function verifyChainManifestsOfOtherCopy(
  vault: Vault,
  { network, trust, signal }: { network: string | undefined; trust: Trust; signal: AbortSignal },
): Promise<{ trails: SeenLog[]; findings: Finding[] }> {
  const trails: SeenLog[] = [];
  const findings: Finding[] = [];
  for (const node of await listVaultSubfolderNames(vault, 'chain')) {
    const context = { vault, node, network: undefined, trust };
    const slots = new Map<string, number>();
    const seals: Seal[] = [];
    const warnings: Finding[] = [];
    let before: Document<ChainManifest> | undefined;
    const last = await findHeadSeq(vault, HISTORY, node);
    const entries = await mapConcurrent(createSeqRange(last), (seq) => {
      signal.throwIfAborted();
      return verifyManifestOrigin(context, HISTORY, seq);
    });
    for (const [index, { manifest, findings: own }] of entries.entries()) {
      const found = [...own, ...verifyManifestLink(slots, manifest, index + 1, before)];
      before = manifest;
      if (before !== undefined) assertSameNetwork(vault, network, before.value.network);
      warnings.push(...found);
      if (before !== undefined && found.length === 0) seals.push({ seq: before.value.seq, sha256: before.sha256 });
    }
    if (last > 0) trails.push({ kind: 'chain', node, seals });
    findings.push(...collapseIntoOneUnknownFinding(vault, node, warnings));
  }
  return { trails, findings };
}

function assertSameNetwork({ url }: Vault, network: string | undefined, actualNetwork: string): void {
  if (network === undefined || network === actualNetwork) return;
  throw new ForeignVault(
    `${url} holds the history of network ${actualNetwork}, not of ${network}`,
    'Compare copies of the same network.',
  );
}

function collapseIntoOneUnknownFinding({ url }: Vault, node: string, warnings: readonly Finding[]): Finding[] {
  const [first] = warnings;
  if (first === undefined) return [];
  const more = warnings.length > 1 ? ` (and ${warnings.length - 1} more)` : '';
  const text = `${node} at ${url} could not be verified, so it was not compared: ${first.text}${more}`;
  return [createUnknownFinding('OTHER_UNPROVEN', url, text)];
}
