import type { BlockFile } from '#core/chain/chain.ts';
import { explainStateUnfit, type StateNeeds, type StoredState } from '#core/chain/stored-state.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { Decryption } from '#core/ports.ts';
import type { Vault } from '#core/vault.ts';
import type { VaultContext } from '#features/shared/context.ts';
import { readConfigPublicKeys } from '#features/shared/signing-keys.ts';
import { openVault } from '#features/shared/vaults.ts';
import { findColdKeys, toColdError } from '#vault/access/cold.ts';
import { findStoredBlockHash } from '#vault/chain/replaced-blocks.ts';
import { listTrustedStates } from '#vault/chain/stored-states.ts';
import { findChainNode } from './settings.ts';

export interface FoundState {
  readonly vault: Vault;
  readonly key: string;
  readonly state: StoredState;
}

/** The stored states that a restore may start from. */
export interface StateSource {
  /** Those with a trusted signature, highest block first. */
  readonly found: readonly FoundState[];
  readonly decrypt?: Decryption | undefined;
  /** `unusable`: no later restore of the chain's newest backup can use it either. */
  readonly onTried?: (state: FoundState, outcome: 'used' | 'unusable') => void;
}

/** Looks in the vault and in the config's `stateFolder`, unless `storeState` is false. What cannot be read is only a warning. */
export async function findStates(ctx: VaultContext, vault: Vault, node: string): Promise<FoundState[]> {
  const found: FoundState[] = [];
  const warn = (message: string) => ctx.report({ type: 'warning', message });
  const search = async (place: Vault, publicKeys: readonly string[]) => {
    for (const { key, document } of await listTrustedStates(place, node, publicKeys)) {
      const cold = document && toColdError(place, await findColdKeys(place, [document.value.archive.key]));
      if (document === undefined)
        warn(`the stored state ${key} is passed over: it is damaged, or no trusted key has signed it`);
      else if (cold !== undefined) warn(`the stored state ${key} is passed over: ${cold.message}. ${cold.remedy}`);
      else found.push({ vault: place, key, state: document.value });
    }
  };
  try {
    const loaded = ctx.findConfig();
    const { storeState, stateFolder: folder } = findChainNode(loaded?.config, node)?.restore ?? {};
    if (storeState === false) return [];
    await search(vault, await ctx.readTrustedKeys());
    if (loaded !== undefined && folder !== undefined)
      await search(await openVault({ folder }, loaded), await readConfigPublicKeys(loaded));
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    ctx.signal.throwIfAborted();
    warn(`stored state is passed over: ${error.message}`);
  }
  return found.toSorted(
    ({ state: a }, { state: b }) => b.head.number - a.head.number || b.storedAt.localeCompare(a.storedAt),
  );
}

/** Why a stored state cannot be used. */
export interface StateObstacle {
  readonly why: string;
  /** Its head is not in the history, so no client can use it. */
  readonly isOfOtherBranch: boolean;
}

/** Like `explainStateUnfit`, and also compares the state's head with the verified history. */
export async function findStateObstacle(
  state: StoredState,
  { vault, records }: { readonly vault: Vault; readonly records: readonly BlockFile[] },
  needs: Omit<StateNeeds, 'lastBlock'>,
): Promise<StateObstacle | undefined> {
  const why = explainStateUnfit(state, { ...needs, lastBlock: records.at(-1)?.end.number ?? 0 });
  if (why !== undefined) return { why, isOfOtherBranch: false };

  const isInHistory = (await findStoredBlockHash(vault, records, state.head.number)) === state.head.hash;
  return isInHistory ? undefined : { why: 'it is of another branch', isOfOtherBranch: true };
}

export const explainPassingOver = async (...args: Parameters<typeof findStateObstacle>): Promise<string | undefined> =>
  (await findStateObstacle(...args))?.why;

/** The block of the highest state that is not passed over. */
export async function findFittingBlock(
  found: readonly FoundState[],
  history: { readonly vault: Vault; readonly records: readonly BlockFile[] },
  needs: Omit<StateNeeds, 'lastBlock'>,
): Promise<number | undefined> {
  for (const { state } of found)
    if ((await explainPassingOver(state, history, needs)) === undefined) return state.head.number;
  return undefined;
}
