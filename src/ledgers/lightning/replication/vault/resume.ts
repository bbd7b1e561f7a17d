import { ignoreError } from '#core/errors.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { getLightningKey } from '#vault/layout/layout.ts';
import type { LightningVaultCheck } from '../ports.ts';
import { decodeSignedHeader, EntryDamaged, type EntryLink } from './entry.ts';
import { findNewestEntryNumber, type LogLocation, MAX_ENTRY_BYTES, readVerifiedEntry } from './log.ts';
import { hasUnrepairedDamage, type VaultMaintenanceOptions, warnAboutDamage } from './maintain.ts';
import { readLastVaultCheckResult, saveVaultCheckResult } from './report.ts';
import { OtherShipper } from './ship.ts';
import { assertStreamNotVanished } from './used-streams.ts';

/**
 * Finds the newest entry in the vault, where `maintainVault` continues. If it is damaged, records that, so that the
 * entire state is shipped again. With `expectedSignerFingerprint`, rejects with `OtherShipper` if another key has signed the entry.
 */
export async function findShippingResumePoint(
  options: VaultMaintenanceOptions,
  expectedSignerFingerprint?: string,
): Promise<EntryLink | undefined> {
  const { vault, node, signer } = options.writer;
  const location: LogLocation = { vault, node, signedBy: expectedSignerFingerprint };
  const n = await findNewestEntryNumber(location);
  assertStreamNotVanished(options.folder, location, n > 0);
  if (n === 0) return undefined;
  try {
    return await readVerifiedEntry(location, n);
  } catch (error) {
    if (!(error instanceof EntryDamaged)) throw error;
    if (expectedSignerFingerprint !== undefined && (await isEntryValid({ vault, node }, n)))
      throw new OtherShipper(node);
    reportDamage(options, n, error.message);
  }
  const damaged = await vault.get(getLightningKey(node, n), MAX_ENTRY_BYTES);
  const unknown = { kind: 'writes', version: null, replica: { log: 1, position: 0 } } as const;
  const header = (await findNewestValidHeader(location, n)) ?? { ...unknown, key: await signer.publicKeyPem() };
  return { header: { ...header, n, base: n }, sha256: sha256(damaged ?? Buffer.alloc(0)) };
}

const isEntryValid = async (location: LogLocation, entryNumber: number): Promise<boolean> =>
  (await readVerifiedEntry(location, entryNumber).catch(ignoreError(EntryDamaged))) !== undefined;

/** Searches backwards for an intact entry header. Its version is needed to detect a replica that was rolled back. */
async function findNewestValidHeader(
  { vault, node, signedBy }: LogLocation,
  highestEntryNumber: number,
): Promise<EntryLink['header'] | undefined> {
  for (let at = highestEntryNumber; at > 0; at -= 1) {
    const key = getLightningKey(node, at);
    try {
      const { header } = decodeSignedHeader(key, (await vault.get(key, MAX_ENTRY_BYTES)) ?? Buffer.alloc(0), signedBy);
      if (header.node === node && header.n === at) return header;
    } catch (error) {
      if (!(error instanceof EntryDamaged)) throw error;
    }
  }
  return undefined;
}

function reportDamage(options: VaultMaintenanceOptions, damagedEntryNumber: number, message: string): void {
  const { folder, writer } = options;
  const { url } = writer.vault;
  const before = readLastVaultCheckResult(folder, url);
  if (hasUnrepairedDamage(before)) return;
  const now = writer.clock.now().toISOString();
  const check: LightningVaultCheck = before ?? {
    url,
    checkedAt: now,
    newest: damagedEntryNumber,
    next: damagedEntryNumber,
  };
  const damage = { entries: [message], foundAt: now };
  saveVaultCheckResult(folder, { ...check, damage });
  warnAboutDamage(damage, options);
}
