import type { CliContext } from '../../cli/command.ts';
import type { AnyNode } from '../../config/nodes.ts';
import { isChainNode } from '../../config/order.ts';
import { formatSetId } from '../../core/names.ts';
import type { Finding } from '../../core/proof.ts';
import type { Manifest } from '../../core/sets/manifest.ts';
import type { Vault } from '../../core/vault.ts';
import { getSetLedger } from '../../protocols/registry.ts';
import { readManifest } from '../../vault/manifests.ts';
import type { VerifyReport } from '../../vault/verify/verify.ts';
import { readOrAddFinding } from '../../vault/verify-log.ts';
import { loadedIfThere } from '../shared/config.ts';
import { createHttpCalls } from '../shared/ledger-ports.ts';

/** Short time limits, so that `status` does not wait long for the network. */
const LIMITS = { connectMs: 3_000, totalMs: 5_000 };

/** An upgrade of the network since a set was captured, in words. Undefined: there was none, or it is unknown. */
export async function upgradeSinceSet(
  node: AnyNode | undefined,
  set: Pick<Manifest, 'facts'>,
  signal: AbortSignal,
): Promise<string | undefined> {
  if (node === undefined || isChainNode(node)) return undefined;
  return getSetLedger(node.protocol).describeNetworkUpgrade?.(node, set, createHttpCalls(signal, LIMITS));
}

/** Notes about upgrades since the newest sets of a verified vault. They do not change the verdict. */
export async function upgradeNotes(
  shell: CliContext,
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
    const manifest = await readOrAddFinding([], node.name, () => readManifest(vault, node.name, seq));
    const upgraded = manifest && (await upgradeSinceSet(node, manifest.value, shell.signal));
    const set = formatSetId(node.name, seq);
    if (upgraded === undefined) continue;
    notes.push({ level: 'note', code: 'SYNCHRONIZER_UPGRADED', about: set, text: `${set}: ${upgraded}` });
  }
  return notes;
}
