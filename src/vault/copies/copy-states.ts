import { STATES_KEPT } from '#core/chain/stored-state.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import { listStates, removeStates } from '../chain/stored-states.ts';
import { type CopyContext, copyObjectOrMarkDamaged, copyWithSignature } from './copy-object.ts';

/** Copies the states of a chain's finished tests. A damaged or cold one fails no copy: it is not a backup. */
export async function copyStates(context: CopyContext, node: string): Promise<void> {
  const { from, to } = context;
  for (const { key, document } of await listStates(from, node)) {
    if (document === undefined || document.value.isPartial) continue;
    const { archive } = document.value;
    const own = { ...context, damaged: new Set<string>(), cold: [] };
    const isThere =
      (await to.stat(archive.key)) !== undefined || (await copyObjectOrMarkDamaged(own, archive, archive.sha256));
    if (isThere && own.damaged.size + own.cold.length === 0 && (await to.stat(key)) === undefined)
      await copyWithSignature(own, document);
  }
}

/** Keeps those of a second vault's states that the first still has, and else its newest ones. */
export async function expireCopiedStates(
  { from, to }: { readonly from?: Vault; readonly to: Vault },
  janitor: Pick<VaultJanitor, 'remove'>,
  node: string,
): Promise<void> {
  const copies = await listStates(to, node);
  if (copies.length <= STATES_KEPT) return;
  const current = from === undefined ? [] : (await listStates(from, node)).map(({ key }) => key);
  const others = copies
    .filter(({ key }) => !current.includes(key))
    .toSorted((a, b) => (b.document?.value.storedAt ?? '').localeCompare(a.document?.value.storedAt ?? ''));
  const expired = others.slice(STATES_KEPT - copies.length).map(({ key }) => key);
  await removeStates(to, janitor, node, expired);
}
