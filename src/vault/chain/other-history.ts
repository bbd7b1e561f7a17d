import type { ChainManifest } from '../../core/chain/chain.ts';
import type { Finding } from '../../core/proof.ts';
import type { Seal, Trail } from '../../core/seen.ts';
import type { Vault } from '../../core/vault.ts';
import type { Document } from '../documents.ts';
import { ForeignVault } from '../format.ts';
import { headNumber } from '../links.ts';
import { nodesIn } from '../manifests.ts';
import { proveManifest, provePlace } from '../prove-links.ts';
import { sideBySide, upTo } from '../side-by-side.ts';
import type { Trust } from '../trust.ts';
import { HISTORY } from './history.ts';

/**
 * Reads the histories in another copy, such as an export, to compare them with ours. Reads only manifests and
 * signatures. `trails` has only what a trusted key has signed. All problems are `unknown`, never violations: whoever
 * keeps the copy can damage it. Rejects with `ForeignVault` if the copy is of another network.
 */
export async function readOther(
  vault: Vault,
  { network, trust, signal }: { network: string | undefined; trust: Trust; signal: AbortSignal },
): Promise<{ trails: Trail[]; findings: Finding[] }> {
  const trails: Trail[] = [];
  const findings: Finding[] = [];
  for (const node of await nodesIn(vault, 'chain')) {
    const context = { vault, node, network: undefined, trust, slots: new Map<string, number>() };
    const seals: Seal[] = [];
    const doubts: Finding[] = [];
    let before: Document<ChainManifest> | undefined;
    const last = await headNumber(vault, HISTORY, node);
    const entries = await sideBySide(upTo(last), (seq) => {
      signal.throwIfAborted();
      return proveManifest(context, HISTORY, seq);
    });
    for (const [index, { manifest, findings: own }] of entries.entries()) {
      const found = [...own, ...provePlace(context, manifest, index + 1, before)];
      before = manifest;
      if (before !== undefined) refuseForeign(vault, network, before.value.network);
      doubts.push(...found);
      if (before !== undefined && found.length === 0) seals.push({ seq: before.value.seq, sha256: before.sha256 });
    }
    if (last > 0) trails.push({ kind: 'chain', node, seals });
    findings.push(...asDoubt(vault, node, doubts));
  }
  return { trails, findings };
}

function refuseForeign({ url }: Vault, network: string | undefined, theirs: string): void {
  if (network === undefined || network === theirs) return;
  throw new ForeignVault(
    `${url} holds the history of network ${theirs}, not of ${network}`,
    'Compare copies of the same network.',
  );
}

function asDoubt({ url }: Vault, node: string, doubts: readonly Finding[]): Finding[] {
  const [first] = doubts;
  if (first === undefined) return [];
  const more = doubts.length > 1 ? ` (and ${doubts.length - 1} more)` : '';
  const text = `${node} at ${url} is not proven, so it was not compared: ${first.text}${more}`;
  return [{ level: 'unknown', code: 'OTHER_UNPROVEN', about: url, text }];
}
