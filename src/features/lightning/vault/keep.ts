import type { VaultCheck, VaultDamage } from '../ports.ts';
import { checkVault } from './check.ts';
import type { Link } from './entry.ts';
import type { LogWriter } from './log.ts';
import { readVaultCheck, writeVaultCheck } from './report.ts';
import { shipNext } from './ship.ts';

export interface VaultUpkeep {
  /** What the replica keeps of the node. */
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
 * Brings everything that was acknowledged to the vault, and checks now and then what is there. If an entry is damaged or
 * missing, the whole state is shipped again. Resolves to the newest entry.
 */
export async function keepVault(upkeep: VaultUpkeep, newest: Link | undefined): Promise<Link | undefined> {
  const end = await shipAll(upkeep, await mend(upkeep, newest));
  if (end === undefined || !isCheckDue(upkeep)) return end;
  const { folder, signedBy, signal } = upkeep;
  const { vault, node, clock } = upkeep.writer;
  const before = readVaultCheck(folder, vault.url);
  const found = await checkVault({ vault, node, signedBy, newest: end, before, now: clock.now(), signal });
  writeVaultCheck(folder, found);
  if (!isHarmed(found)) return end;
  warnOf(found.damage, upkeep);
  return keepVault(upkeep, end);
}

export function warnOf({ entries }: VaultDamage, { writer, warn }: VaultUpkeep): void {
  for (const each of entries) warn(`${writer.vault.url}: ${each}`);
  warn(`The whole database of ${writer.node} is shipped again. Find out who can write to this vault.`);
}

/** After damage, begins to ship the whole state again. Resolves to the newest entry. */
async function mend({ folder, writer }: VaultUpkeep, newest: Link | undefined): Promise<Link | undefined> {
  const check = readVaultCheck(folder, writer.vault.url);
  if (!isHarmed(check)) return newest;
  const first = await shipNext(folder, writer, newest, true);
  writeVaultCheck(folder, { ...check, damage: { ...check.damage, mendedAt: writer.clock.now().toISOString() } });
  return first ?? newest;
}

async function shipAll(upkeep: VaultUpkeep, newest: Link | undefined): Promise<Link | undefined> {
  const next = await shipNext(upkeep.folder, upkeep.writer, newest);
  return next === undefined ? newest : shipAll(upkeep, next);
}

function isCheckDue({ folder, writer, checkEvery }: VaultUpkeep): boolean {
  const last = readVaultCheck(folder, writer.vault.url);
  return last === undefined || Math.abs(writer.clock.now().getTime() - Date.parse(last.checkedAt)) >= checkEvery;
}

/** Whether the newest state has damage, and was not shipped again yet. */
export const isHarmed = (check: VaultCheck | undefined): check is VaultCheck & { readonly damage: VaultDamage } =>
  check?.damage !== undefined && check.damage.mendedAt === undefined;
