import type { Shell } from '../../cli/shell.ts';
import type { AnyNode } from '../../config/nodes.ts';
import { isChainNode } from '../../config/order.ts';
import { setId } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { setLedgerNamed } from '../../protocols/registry.ts';
import { readManifest } from '../../vault/manifests.ts';
import { orFinding } from '../../vault/prove-links.ts';
import type { VerifyReport } from '../../vault/verify/verify.ts';
import { loadedIfThere } from '../shared/context.ts';
import { callsWithin } from '../shared/ledger-ports.ts';

/** Short time limits, so that `status` does not wait long for the network. */
const LIMITS = { connectMs: 3_000, totalMs: 5_000 };

/** An upgrade of the network since a set was captured, in words. Undefined: there was none, or it is unknown. */
export async function upgradeSinceSet(
  node: AnyNode | undefined,
  set: Pick<Manifest, 'facts'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (node === undefined || isChainNode(node)) return undefined;
  return setLedgerNamed(node.protocol).upgradedSince?.(node, set, callsWithin(signal, LIMITS));
}

/** Notes about upgrades since the newest sets of a verified vault. They do not change the verdict. */
export async function upgradeNotes(
  shell: Shell,
  { vault: named }: { readonly vault?: string },
  vault: Vault,
  heads: VerifyReport['heads'],
): Promise<Finding[]> {
  // A vault from `--vault` may belong to another network.
  const loaded = named === undefined ? await loadedIfThere(shell) : undefined;
  const notes: Finding[] = [];
  for (const node of loaded?.config.nodes ?? []) {
    const seq = heads.find((each) => each.node === node.name)?.seq;
    if (seq === undefined || isChainNode(node)) continue;
    // An unreadable manifest is a finding already.
    const manifest = await orFinding([], node.name, () => readManifest(vault, node.name, seq));
    const upgraded = manifest && (await upgradeSinceSet(node, manifest.value, shell.signal));
    const set = setId(node.name, seq);
    if (upgraded === undefined) continue;
    notes.push({ level: 'note', code: 'SYNCHRONIZER_UPGRADED', about: set, text: `${set}: ${upgraded}` });
  }
  return notes;
}
