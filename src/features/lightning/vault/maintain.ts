import type { VaultCheck, VaultDamage } from '../ports.ts';
import { checkVault } from './check.ts';
import type { Link } from './entry.ts';
import type { LogWriter } from './log.ts';
import { readVaultCheck, writeVaultCheck } from './report.ts';
import { shipNext } from './ship.ts';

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
  newest: Link | undefined,
): Promise<Link | undefined> {
  const end = await shipAll(options, await repairDamage(options, newest));
  if (end === undefined || !isCheckDue(options)) return end;
  const { folder, signedBy, signal } = options;
  const { vault, node, clock } = options.writer;
  const before = readVaultCheck(folder, vault.url);
  const found = await checkVault({ vault, node, signedBy, newest: end, before, now: clock.now(), signal });
  writeVaultCheck(folder, found);
  if (!hasUnrepairedDamage(found)) return end;
  warnAboutDamage(found.damage, options);
  return maintainVault(options, end);
}

export function warnAboutDamage({ entries }: VaultDamage, { writer, warn }: VaultMaintenanceOptions): void {
  for (const each of entries) warn(`${writer.vault.url}: ${each}`);
  warn(`The whole database of ${writer.node} is shipped again. Find out who can write to this vault.`);
}

/** If damage was found, starts shipping the entire state again. Resolves to the newest entry. */
async function repairDamage(
  { folder, writer }: VaultMaintenanceOptions,
  newest: Link | undefined,
): Promise<Link | undefined> {
  const check = readVaultCheck(folder, writer.vault.url);
  if (!hasUnrepairedDamage(check)) return newest;
  const first = await shipNext(folder, writer, newest, true);
  writeVaultCheck(folder, { ...check, damage: { ...check.damage, mendedAt: writer.clock.now().toISOString() } });
  return first ?? newest;
}

async function shipAll(options: VaultMaintenanceOptions, newest: Link | undefined): Promise<Link | undefined> {
  const next = await shipNext(options.folder, options.writer, newest);
  return next === undefined ? newest : shipAll(options, next);
}

function isCheckDue({ folder, writer, checkEvery }: VaultMaintenanceOptions): boolean {
  const last = readVaultCheck(folder, writer.vault.url);
  return last === undefined || Math.abs(writer.clock.now().getTime() - Date.parse(last.checkedAt)) >= checkEvery;
}

/** Whether the newest state has damage, and was not shipped again yet. */
export const hasUnrepairedDamage = (
  check: VaultCheck | undefined,
): check is VaultCheck & { readonly damage: VaultDamage } =>
  check?.damage !== undefined && check.damage.mendedAt === undefined;
