import { hostname } from 'node:os';
import type { CliContext } from '../../cli/command.ts';
import { type Vault, VaultUnavailable } from '../../core/vault.ts';
import { readUserName } from '../../io/system/user.ts';
import { holdSet } from '../../vault/sets/holds.ts';

/** Longer than any restore. After a kill the hold ends by itself. */
const HOURS = 24;

export interface UsedSet {
  readonly node: string;
  readonly seq: number;
}

/**
 * Protects a set from retention during `work`. If this user may not write to the vault, only warns: a restore must not fail
 * because of that.
 */
export async function holding<T>(
  { clock, warn }: CliContext,
  vault: Vault,
  { node, seq }: UsedSet,
  what: 'restore' | 'drill',
  work: () => Promise<T>,
): Promise<T> {
  const by = `${what} by ${readUserName()} on ${hostname()}, process ${process.pid}`;
  const hold = async (hours: number): Promise<boolean> => {
    try {
      await holdSet({ node, seq, by, until: new Date(clock.now().getTime() + hours * 3_600_000) }, { vault, clock });
      return true;
    } catch (error) {
      if (!(error instanceof VaultUnavailable)) throw error;
      warn(`${node}/${seq} is not protected from retention: ${error.message}`);
      return false;
    }
  };
  const held = await hold(HOURS);
  try {
    return await work();
  } finally {
    if (held) await hold(0);
  }
}
