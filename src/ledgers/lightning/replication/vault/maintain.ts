import type { ColdObject } from '#core/vault.ts';
import type { LightningVaultCheck, VaultDamage } from '../ports.ts';
import { verifyDueEntries } from './check.ts';
import type { EntryLink } from './entry.ts';
import type { LogWriter } from './log.ts';
import { readLastVaultCheckResult, saveVaultCheckResult } from './report.ts';
import { uploadNextEntry } from './ship.ts';
import { assertStreamNotVanished } from './used-streams.ts';

export interface VaultMaintenanceOptions {
  /** The node's folder on the replica. */
  readonly folder: string;
  readonly writer: LogWriter;
  /** Fingerprint of the replica’s key. */
  readonly signedBy: string;
  /** Milliseconds between two checks of what is in the vault. */
  readonly checkEvery: number;
  warn(line: string): void;
  readonly signal: AbortSignal;
}

/**
 * Ships all acknowledged writes to the vault, and periodically checks the stored entries. If one is damaged or missing,
 * ships the entire state again. Resolves to the newest entry.
 */
export async function maintainVault(
  options: VaultMaintenanceOptions,
  newestShippedEntry: EntryLink | undefined,
): Promise<EntryLink | undefined> {
  const end = await shipAllPendingEntries(options, await restartShippingIfDamaged(options, newestShippedEntry));
  assertStreamNotVanished(options.folder, options.writer, end !== undefined);
  if (end === undefined || !isVaultCheckDue(options)) return end;
  const { folder, signedBy, signal } = options;
  const { vault, node, clock } = options.writer;
  const before = readLastVaultCheckResult(folder, vault.url);
  let cold: ColdObject | undefined;
  const found = await verifyDueEntries({
    vault,
    node,
    signedBy,
    newest: end,
    before,
    now: clock.now(),
    signal,
    onCold: (error) => {
      cold ??= error;
    },
  });
  saveVaultCheckResult(folder, found);
  if (!hasUnrepairedDamage(found)) return cold === undefined ? end : replaceColdState(options, end, cold);
  warnAboutDamage(found.damage, options);
  return maintainVault(options, end);
}

/** A node must not wait hours for a thaw while its channels are unwatched, so the vault gets a readable state. */
async function replaceColdState(
  options: VaultMaintenanceOptions,
  newest: EntryLink,
  cold: ColdObject,
): Promise<EntryLink | undefined> {
  const { folder, writer, warn } = options;
  warn(`${cold.message}, so the whole database of ${writer.node} is shipped again.`);

  return shipAllPendingEntries(options, (await uploadNextEntry(folder, writer, newest, true)) ?? newest);
}

export function warnAboutDamage({ entries }: VaultDamage, { writer, warn }: VaultMaintenanceOptions): void {
  for (const each of entries) warn(`${writer.vault.url}: ${each}`);
  warn(`The whole database of ${writer.node} is shipped again. Find out who can write to this vault.`);
}

/** If damage was found, starts shipping the entire state again. Resolves to the newest entry. */
async function restartShippingIfDamaged(
  { folder, writer }: VaultMaintenanceOptions,
  newestShippedEntry: EntryLink | undefined,
): Promise<EntryLink | undefined> {
  const check = readLastVaultCheckResult(folder, writer.vault.url);
  if (!hasUnrepairedDamage(check)) return newestShippedEntry;
  const first = await uploadNextEntry(folder, writer, newestShippedEntry, true);
  saveVaultCheckResult(folder, { ...check, damage: { ...check.damage, mendedAt: writer.clock.now().toISOString() } });
  return first ?? newestShippedEntry;
}

async function shipAllPendingEntries(
  options: VaultMaintenanceOptions,
  newestShippedEntry: EntryLink | undefined,
): Promise<EntryLink | undefined> {
  const next = await uploadNextEntry(options.folder, options.writer, newestShippedEntry);
  return next === undefined ? newestShippedEntry : shipAllPendingEntries(options, next);
}

function isVaultCheckDue({ folder, writer, checkEvery }: VaultMaintenanceOptions): boolean {
  const last = readLastVaultCheckResult(folder, writer.vault.url);
  return last === undefined || Math.abs(writer.clock.now().getTime() - Date.parse(last.checkedAt)) >= checkEvery;
}

/** Whether the newest state has damage, and was not shipped again yet. */
export const hasUnrepairedDamage = (
  check: LightningVaultCheck | undefined,
): check is LightningVaultCheck & { readonly damage: VaultDamage } =>
  check?.damage !== undefined && check.damage.mendedAt === undefined;
