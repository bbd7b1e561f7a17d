import { Slot } from '../../core/names.ts';
import type { Signer } from '../../core/ports.ts';
import { SeenKeys } from '../../core/rotation/seen-keys.ts';
import type { Vault } from '../../core/vault.ts';
import { putSigned, readDocument } from '../documents.ts';
import { claimVaultFormat } from '../format.ts';
import { ledgerKey, signatureKey } from '../layout.ts';
import { orFinding } from '../prove-links.ts';
import { checkSigned, publishKey, type Trust } from '../trust.ts';

type Of = Pick<SeenKeys, 'node' | 'slot'>;

const prefixOf = (node: string): string => ledgerKey('canton', `rotations/${node}/`);
const keyOf = ({ node, slot }: Of): string => `${prefixOf(node)}${slot}.json`;

/** Signs and stores what was seen. Does nothing if the slot has a record: its run may have begun since then. */
export async function recordSeenKeys(vault: Vault, signer: Signer, seen: Omit<SeenKeys, 'signer'>): Promise<void> {
  await claimVaultFormat(vault, seen.network);
  const record: SeenKeys = { ...seen, signer: await publishKey(vault, signer) };
  await putSigned(vault, signer, keyOf(seen), record);
}

/** Undefined if there is no record, or no trusted key has signed it. */
export async function readSeenKeys(vault: Vault, trust: Trust, of: Of): Promise<SeenKeys | undefined> {
  const key = keyOf(of);
  const found = await orFinding([], key, () => readDocument(vault, key, SeenKeys));
  if (found === undefined || found.value.node !== of.node || found.value.slot !== of.slot) return undefined;
  const { value, bytes } = found;
  const checked = await checkSigned(vault, trust, value.signer, bytes, (digest) => signatureKey(key, digest));
  return checked === 'good' ? value : undefined;
}

/** The newest trusted record of an earlier slot. */
export async function lastSeenKeys(vault: Vault, trust: Trust, { node, slot }: Of): Promise<SeenKeys | undefined> {
  const earlier: Slot[] = [];
  for await (const { key } of vault.list(prefixOf(node))) {
    const found = Slot.safeParse(/\/([^/]+)\.json$/.exec(key)?.[1]);
    if (found.success && found.data < slot) earlier.push(found.data);
  }
  for (const each of earlier.sort().reverse()) {
    const seen = await readSeenKeys(vault, trust, { node, slot: each });
    if (seen !== undefined) return seen;
  }
  return undefined;
}
