import { ComponentName, NodeName } from '../../core/names.ts';
import type { LackingSnapshot } from '../../core/snapshots/copies.ts';
import { isReference, madeFor } from '../../core/snapshots/janitor.ts';
import type { Vault } from '../../core/vault.ts';
import { copyKey } from '../layout.ts';
import { manifestSeqs, nodesIn, readManifest } from '../manifests.ts';

/**
 * Snapshots of sets in `from` that have no copy in `to`: newest first for each node, at most `most`. Expired snapshots
 * have no reference any more, so they are not in the list.
 */
export async function lackingCopies(from: Vault, to: Vault, most: number): Promise<LackingSnapshot[]> {
  const lacking: LackingSnapshot[] = [];
  for (const node of await nodesIn(from)) lacking.push(...(await lackingOf(from, to, node, most - lacking.length)));
  return lacking;
}

async function lackingOf(from: Vault, to: Vault, node: string, most: number): Promise<LackingSnapshot[]> {
  const lacking: LackingSnapshot[] = [];
  const open = await uncopied(from, to, node);
  // Uncopied snapshots are usually new, so few manifests are read. Only leftovers of failed runs make this read them
  // all.
  for (const seq of (await manifestSeqs(from, node)).toReversed()) {
    if (open.size === 0) break;
    const { components = [] } = (await readManifest(from, node, seq))?.value ?? {};
    for (const { key } of components.flatMap(({ artifacts }) => artifacts.filter(isReference))) {
      if (lacking.length >= most) return lacking;
      if (open.delete(key)) lacking.push(lackingSnapshot(node, seq, madeFor(key)));
    }
  }
  return lacking;
}

const lackingSnapshot = (node: string, seq: number, component: string): LackingSnapshot => ({
  node: NodeName.parse(node),
  seq: seq as LackingSnapshot['seq'],
  component: ComponentName.parse(component),
});

/** Keys of snapshot references in `from` that have no copy in `to`. */
async function uncopied(from: Vault, to: Vault, node: string): Promise<Set<string>> {
  const open = new Map<string, string>();
  const runs = `sets/${node}/runs/`;
  for await (const { key } of from.list(runs)) {
    const [, , , slot = '', fence = '', name = '', further] = key.split('/');
    if (further !== undefined || !isReference({ key })) continue;
    open.set(copyKey({ node, slot, fence: Number(fence) }, name.replace(/\.snapshot\.json$/, '')), key);
  }
  if (open.size === 0) return new Set();
  for await (const { key } of to.list(runs)) open.delete(key);
  return new Set(open.values());
}
