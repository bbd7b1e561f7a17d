import { setId } from '../../core/names.ts';
import type { Clock } from '../../core/ports.ts';
import { kmsKeysOfSet } from '../../core/rotation/node-keys.ts';
import type { Vault } from '../../core/vault.ts';
import { manifestKey, numberOf, tombstonesPrefix } from '../layout.ts';
import { manifestSeqs, nodesIn, readManifest } from '../manifests.ts';
import { orFinding } from '../prove-links.ts';
import { sideBySide } from '../side-by-side.ts';

/** The sets that retention keeps, oldest first for each node, as `<node>/<seq>`. */
export interface KeptSets {
  readonly all: readonly string[];
  /** By KMS key: the sets that are lost without it, as far as they name it. */
  readonly byKey: ReadonlyMap<string, readonly string[]>;
}

/** KMS waits 7 days at least before it deletes a key. */
const READ_AGAIN_MS = 3_600_000;

/**
 * Reads which KMS keys the kept sets need. Reads a manifest only once, and looks for new ones once an hour. Sets whose
 * manifest is damaged are in `all` only.
 */
export function keptSetsIn(vault: Vault, clock: Clock): () => Promise<KeptSets> {
  const keysOf = new Map<string, readonly string[]>();
  let last: { readonly at: number; readonly kept: KeptSets } | undefined;
  return async () => {
    const now = clock.now().getTime();
    if (last === undefined || now - last.at >= READ_AGAIN_MS) last = { at: now, kept: await read(vault, keysOf) };
    return last.kept;
  };
}

async function read(vault: Vault, keysOf: Map<string, readonly string[]>): Promise<KeptSets> {
  const all: string[] = [];
  const byKey = new Map<string, string[]>();
  for (const node of await nodesIn(vault)) {
    const expired = new Set<number | undefined>();
    for await (const { key } of vault.list(tombstonesPrefix(node))) expired.add(numberOf(key));
    const kept = (await manifestSeqs(vault, node)).filter((seq) => !expired.has(seq));
    await sideBySide(kept, async (seq) => {
      const id = setId(node, seq);
      if (keysOf.has(id)) return;
      const manifest = await orFinding([], manifestKey(node, seq), () => readManifest(vault, node, seq));
      if (manifest !== undefined) keysOf.set(id, kmsKeysOfSet(manifest.value.facts));
    });
    for (const id of kept.map((seq) => setId(node, seq))) {
      all.push(id);
      for (const key of keysOf.get(id) ?? []) {
        const sets = byKey.get(key) ?? [];
        sets.push(id);
        byKey.set(key, sets);
      }
    }
  }
  return { all, byKey };
}
