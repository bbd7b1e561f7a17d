import { Slot } from '#core/names.ts';
import type { Signer } from '#core/ports.ts';
import { SeenKeys } from '#core/rotation/seen-keys.ts';
import type { Vault } from '#core/vault.ts';
import { getLedgerRecordKey } from '../layout/layout.ts';
import { putSigned } from '../logs/documents.ts';
import { initOrAssertVaultNetwork } from '../logs/format.ts';
import { readIfTrusted, storeSignerPublicKey, type Trust } from '../logs/trust.ts';

type SlotRef = Pick<SeenKeys, 'node' | 'slot'>;

const getSeenKeysPrefix = (node: string): string => getLedgerRecordKey('canton', `rotations/${node}/`);
const getSeenKeysRecordKey = ({ node, slot }: SlotRef): string => `${getSeenKeysPrefix(node)}${slot}.json`;

/** Signs and stores the observed keys. Keeps an existing record for the slot, whose run may have started since. */
export async function recordSeenKeys(vault: Vault, signer: Signer, seen: Omit<SeenKeys, 'signer'>): Promise<void> {
  await initOrAssertVaultNetwork(vault, seen.network);
  const record: SeenKeys = { ...seen, signer: await storeSignerPublicKey(vault, signer) };
  await putSigned(vault, signer, getSeenKeysRecordKey(seen), record);
}

/** Undefined if there is no record, or no trusted key has signed it. */
export function readSeenKeysIfTrusted(vault: Vault, trust: Trust, slotRef: SlotRef): Promise<SeenKeys | undefined> {
  const isInPlace = ({ node, slot }: SeenKeys) => node === slotRef.node && slot === slotRef.slot;
  return readIfTrusted({ vault, trust }, getSeenKeysRecordKey(slotRef), SeenKeys, isInPlace);
}

/** The newest trusted record of an earlier slot. */
export async function findPreviousSeenKeys(
  vault: Vault,
  trust: Trust,
  { node, slot }: SlotRef,
): Promise<SeenKeys | undefined> {
  const earlier: Slot[] = [];
  for await (const { key } of vault.list(getSeenKeysPrefix(node))) {
    const found = Slot.safeParse(/\/([^/]+)\.json$/.exec(key)?.[1]);
    if (found.success && found.data < slot) earlier.push(found.data);
  }
  for (const each of earlier.sort().reverse()) {
    const seen = await readSeenKeysIfTrusted(vault, trust, { node, slot: each });
    if (seen !== undefined) return seen;
  }
  return undefined;
}
