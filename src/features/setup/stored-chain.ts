import type { Vault } from '#core/vault.ts';
import { readStoredGenesis } from '#vault/chain/genesis.ts';
import { readChainState } from '#vault/chain/state.ts';
import { isDeliveredCopy } from '#vault/members/delivered-copy.ts';

/** The part of a chain's config that its backups tell. Empty if `node` is no chain. */
export async function describeStoredChain(vault: Vault, node: string, publicKeys: readonly string[]): Promise<object> {
  const record = (await readChainState(vault, node)).last?.value;
  if (record === undefined) return {};
  const args = (await readStoredGenesis(vault, node, publicKeys))?.value.storageArgs;
  const names = record.evidence.answers.map(({ validator }) => validator).sort();
  return {
    client: record.client,
    validators: names.map((name) => ({ name, rpc: `https://put-the-host-of-${name}-here` })),
    compression: record.file.compression,
    restore: {
      ...(args && { args }),
      storeState: true,
      ...((await isDeliveredCopy(vault)) && { stateFolder: './state' }),
    },
  };
}
