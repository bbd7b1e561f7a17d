import type { Vault } from '#core/vault.ts';
import { parseKeyNumber } from '#vault/layout/layout.ts';
import { HISTORY } from '#vault/logs/manifest-log.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { CHAIN_NODE, createHistoryFixture, createHistoryRunner, type HistoryFixture } from '../chain/toy-history.ts';
import { buildBranch, extendChain } from '../chain/toy-network.ts';

/** The only parts of a vault that members receive. */
const MEMBER_PREFIXES = ['format.json', 'keys/', 'chain/'];

/** Copies what a member would hold: all chain files, and the manifests up to number `upTo`. */
export async function copyMemberFiles(from: Vault, to: Vault, upTo = Number.POSITIVE_INFINITY): Promise<void> {
  for (const prefix of MEMBER_PREFIXES) {
    for await (const { key } of from.list(prefix)) {
      const number = key.startsWith(HISTORY.getPrefix(CHAIN_NODE)) ? parseKeyNumber(key) : undefined;
      if ((number ?? 0) <= upTo) await to.putOnce(key, (await from.get(key)) ?? new Uint8Array());
    }
  }
}

export async function createMemberCopy(from: Vault, upTo?: number): Promise<MemoryVault> {
  const to = new MemoryVault();
  await copyMemberFiles(from, to, upTo);
  return to;
}

/** Three runs over a chain that grows. */
export async function createThreeRunHistory(): Promise<HistoryFixture> {
  const fixture = await createHistoryFixture(6);
  for (const [slot, more] of [
    ['one', 0],
    ['two', 4],
    ['three', 4],
  ] as const) {
    const { chain } = fixture.node;
    fixture.node.chain = await extendChain(chain, chain.blocks.length, buildBranch(more, 1));
    await fixture.run(slot);
  }
  return fixture;
}

/** Builds a second, validly signed history that shares the first manifest and differs from the second on. */
export async function forkHistory({ vault, keys, node }: HistoryFixture): Promise<Vault> {
  const first = new MemoryVault();
  for (const [key, bytes] of vault.objects) {
    if (/\/(one|manifests\/00000001|[^/]*one-block)/.test(key) || /^(format|keys)/.test(key))
      first.objects.set(key, bytes);
  }
  const other = await createHistoryRunner(
    { vault: first, keys, network: 'acme', now: () => new Date('2026-11-01T00:00:00Z') },
    6,
  );
  for (const slot of ['two', 'three'] as const) {
    other.node.chain = await extendChain(node.chain, 6, buildBranch(slot === 'two' ? 4 : 8, 2));
    await other.run(slot);
  }
  return first;
}
