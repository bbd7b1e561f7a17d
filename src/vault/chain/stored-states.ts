import { randomBytes } from 'node:crypto';
import { StoredState } from '#core/chain/stored-state.ts';
import type { Vault, VaultJanitor } from '#core/vault.ts';
import { removeObject } from '../files/remove.ts';
import { type Document, readIfIntact } from '../logs/documents.ts';
import { isSignedByTrustedKey, resolveTrustedKeys } from '../logs/trust.ts';

/** Outside `chain/`, which members get. */
const getStatesPrefix = (node: string): string => `states/${node}/`;

/** A state's document, signature and archive have keys that start with its stem. Stems sort by block. */
export const createStateStem = (node: string, block: number): string =>
  `${getStatesPrefix(node)}${String(block).padStart(12, '0')}_${randomBytes(8).toString('hex')}`;

const getStem = (key: string): string | undefined => /^states\/[^/]+\/\d{12}_[0-9a-f]{16}/.exec(key)?.[0];

export interface ListedState {
  readonly key: string;
  /** Undefined if it is damaged, or its archive is missing or has another size. */
  readonly document: Document<StoredState> | undefined;
}

/** Highest block first. Checks neither signatures nor the bytes of archives. */
export async function listStates(vault: Vault, node: string): Promise<ListedState[]> {
  const sizes = new Map(
    await Array.fromAsync(vault.list(getStatesPrefix(node)), ({ key, size }) => [key, size] as const),
  );
  const states: ListedState[] = [];
  for (const key of [...sizes.keys()].filter((each) => each === `${getStem(each)}.json`).toReversed()) {
    const document = await readIfIntact(vault, key, StoredState);
    const archive = document?.value.archive;
    const isWhole = archive && getStem(archive.key) === getStem(key) && sizes.get(archive.key) === archive.size;
    states.push({ key, document: isWhole === true ? document : undefined });
  }
  return states;
}

/** Like `listStates`, but a state that none of the keys vouches for has no document either. */
export async function listTrustedStates(
  vault: Vault,
  node: string,
  publicKeys: readonly string[],
): Promise<ListedState[]> {
  const states = await listStates(vault, node);
  if (states.length === 0) return [];
  const trust = await resolveTrustedKeys(vault, publicKeys);
  return Array.fromAsync(states, async ({ key, document }) => ({
    key,
    document: document && (await isSignedByTrustedKey(vault, trust, document)) ? document : undefined,
  }));
}

/** An archive is written before its document, so a younger one without a document may be that of a running test. */
const ORPHAN_AGE_MS = 3_600_000;

/** Removes the states with these documents, and what interrupted writers have left. No backup depends on a state. */
export async function removeStates(
  vault: Vault,
  janitor: Pick<VaultJanitor, 'remove'>,
  node: string,
  keys: readonly string[],
): Promise<void> {
  for (const key of keys) await removeObject(janitor, key, { code: 'stored-state' });
  const objects = await Array.fromAsync(vault.list(getStatesPrefix(node)));
  const newest = Math.max(...objects.map(({ modifiedAt }) => modifiedAt.getTime()));
  for (const { key, modifiedAt } of objects) {
    const document = `${getStem(key)}.json`;
    if (getStem(key) === undefined || objects.some((each) => each.key === document)) continue;
    if (keys.includes(document) || newest - modifiedAt.getTime() > ORPHAN_AGE_MS)
      await removeObject(janitor, key, { code: 'stored-state' });
  }
}
