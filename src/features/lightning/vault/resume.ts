import { sha256 } from '../../../io/digest.ts';
import { lightningKey } from '../../../vault/layout.ts';
import type { VaultCheck } from '../ports.ts';
import { decodeHeader, EntryDamaged, type Link } from './entry.ts';
import { isHarmed, type VaultUpkeep, warnOf } from './keep.ts';
import { type LogPlace, MOST, newestIn, readEntry } from './log.ts';
import { readVaultCheck, writeVaultCheck } from './report.ts';
import { OtherShipper } from './ship.ts';

/**
 * The newest entry in the vault, for `keepVault`. If it is damaged, that is noted, and `keepVault` ships the whole state again.
 * `signedBy`: rejects with `OtherShipper` if another key has signed it.
 */
export async function resume(upkeep: VaultUpkeep, signedBy?: string): Promise<Link | undefined> {
  const { vault, node, signer } = upkeep.writer;
  const place: LogPlace = { vault, node, signedBy };
  const n = await newestIn(place);
  if (n === 0) return undefined;
  try {
    return await readEntry(place, n);
  } catch (error) {
    if (!(error instanceof EntryDamaged)) throw error;
    if (signedBy !== undefined && (await isWhole({ vault, node }, n))) throw new OtherShipper(node);
    noteDamage(upkeep, n, error.message);
  }
  const damaged = await vault.get(lightningKey(node, n), MOST);
  const unknown = { kind: 'writes', version: null, replica: { log: 1, position: 0 } } as const;
  const header = (await newestHeader(place, n)) ?? { ...unknown, key: await signer.publicKeyPem() };
  return { header: { ...header, n, base: n }, sha256: sha256(damaged ?? Buffer.alloc(0)) };
}

async function isWhole(place: LogPlace, n: number): Promise<boolean> {
  try {
    return (await readEntry(place, n)) !== undefined;
  } catch (error) {
    if (error instanceof EntryDamaged) return false;
    throw error;
  }
}

/** Up to entry `n`. Tells which version the vault had, so that a replica that was set back is still found out. */
async function newestHeader({ vault, node, signedBy }: LogPlace, n: number): Promise<Link['header'] | undefined> {
  for (let at = n; at > 0; at -= 1) {
    const key = lightningKey(node, at);
    try {
      const { header } = decodeHeader(key, (await vault.get(key, MOST)) ?? Buffer.alloc(0), signedBy);
      if (header.node === node && header.n === at) return header;
    } catch (error) {
      if (!(error instanceof EntryDamaged)) throw error;
    }
  }
  return undefined;
}

function noteDamage(upkeep: VaultUpkeep, n: number, what: string): void {
  const { folder, writer } = upkeep;
  const { url } = writer.vault;
  const before = readVaultCheck(folder, url);
  if (isHarmed(before)) return;
  const now = writer.clock.now().toISOString();
  const check: VaultCheck = before ?? { url, checkedAt: now, newest: n, next: n };
  const damage = { entries: [what], foundAt: now };
  writeVaultCheck(folder, { ...check, damage });
  warnOf(damage, upkeep);
}
