import { areAddressesKnownToDiffer } from '#core/restore/backup-guard.ts';
import type { BackupFacts } from '#core/restore/faults.ts';
import { listLackingComponents } from '#core/sets/generations.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import { StartReceipt } from '#core/sets/receipts.ts';
import type { Vault } from '#core/vault.ts';
import { readIfIntact } from '../logs/documents.ts';
import { buildBackupGuardFromRestoreLog } from './backup-guard.ts';
import { readOpenReplacements } from './rollbacks.ts';
import type { SetStatus } from './status.ts';

/** By component, in the form that receipts record. */
type Addresses = ReadonlyMap<string, string>;

/** The facts that compare a backup with the databases and addresses that the config names now. */
export async function compareWithConfig(
  vault: Vault,
  { manifest: { value }, proof }: NonNullable<SetStatus['documents']>,
  databases: readonly string[],
  configured: Addresses,
): Promise<Pick<BackupFacts, 'lacking' | 'moved'>> {
  const lacking = listLackingComponents(value, databases);
  const captured = [...proof.receipts].flatMap(([name, { start }]) =>
    start === undefined ? [] : [[name, start.value.source.at] as const],
  );
  const moved = describeMoves(new Map(captured), configured);
  // A replacement often has a new name, and the backups from before it are then the ones to restore.
  const isExpected =
    moved.length === 0 ||
    (await readOpenReplacements(vault, value.node)).some(({ seq }) => seq >= value.seq) ||
    (await buildBackupGuardFromRestoreLog(vault, value.node)).awaitsRestore === true;
  return { lacking, moved: isExpected ? [] : moved };
}

/** Describes each component that was captured from another address than the configured one. */
export const describeMoves = (captured: Addresses, configured: Addresses): string[] =>
  [...captured].flatMap(([component, address]) => {
    const named = configured.get(component);
    if (named === undefined || !areAddressesKnownToDiffer(address, named)) return [];
    return [`${component} was taken from ${address}, but the config names ${named}`];
  });

/** Reads the addresses from which a set was captured. Skips damaged receipts, which `verify` reports. */
export async function readSourceAddressesFromReceipts(vault: Vault, { components }: Manifest): Promise<Addresses> {
  const addresses = new Map<string, string>();
  for (const { component, start } of components) {
    const receipt = await readIfIntact(vault, start.key, StartReceipt);
    if (receipt !== undefined) addresses.set(component, receipt.value.source.at);
  }
  return addresses;
}
